import { HoldfastError } from "../errors.js";
import { pastedAddresses } from "../pasted.js";

const defaultAddress = "http://127.0.0.1:8080";

/** Parses addresses in the same forms as the command line: HOST:PORT, http://HOST:PORT or https://HOST. */
export function parseAddresses(from: string | readonly string[] | undefined): string[] {
  const texts = typeof from === "string" ? pastedAddresses(from) : (from ?? []).map((text) => text.trim()).filter(Boolean);
  return texts.length === 0 ? [defaultAddress] : [...new Set(texts.map(parseAddress))];
}

function parseAddress(text: string): string {
  let url: URL | undefined;
  try {
    url = new URL(text.includes("://") ? text : `http://${text}`);
  } catch {
    // The error below does not quote the invalid address, which may contain a password or a key.
  }
  if (!url && /\[[^\]]+%/.test(text)) {
    throw new HoldfastError({
      code: "invalid_address",
      detail: "a URL in JavaScript cannot contain the zone of an IPv6 address, as in fe80::1%eth0: use a host name or another address",
    });
  }
  if (!url || !/^https?:$/.test(url.protocol) || url.pathname !== "/" || url.search || url.username || url.password) {
    throw new HoldfastError({
      code: "invalid_address",
      detail: "a Holdfast address has the form HOST:PORT, http://HOST:PORT or https://HOST, without a path or a password",
    });
  }
  return url.origin;
}

/** Milliseconds between a node's failure and the next check whether it is ready. */
const restTime = 1000;

/** A process leaves a node whose responses take `slowAnswer` twice within `slowMemory`. One slow response may be an election. */
const slowAnswer = 250;
const slowMemory = 300_000;

/** An attempt is overdue after this many milliseconds. */
const overdueTime = 1000;
/** A node that has sent nothing for this long gets a probe. It's silent if it then sends nothing for as long again. */
const probeTime = 500;

/** While all nodes are busy, a process retries one save per `turnTime`. Each quick save earns `quickTurns` more retries. */
const turnTime = 500;
const quickTurns = 4;

/** Once every attempt has failed for `outageTime`, a process makes one retry per `outageTurn`, until a node responds. */
const outageTime = 3000;
const outageTurn = 100;

/** Requests of one kind take about equally long. Saves are the writes that wait their turn on a busy node. */
export type Kind = "read" | "save" | "other";

/**
 * Chooses the node for each request. A process keeps using one node, drawn at random, because that node already has the
 * process's own writes. A node that failed is skipped until it reports that it is ready. A slow node may well be ready,
 * so it becomes the last choice for `slowMemory` instead. Times come from the monotonic clock,
 * because Next.js refuses to prerender a page that reads the time of day.
 */
export class Nodes {
  readonly #order: readonly string[];
  /** When the process left a node for being slow. */
  readonly #left = new Map<string, number>();
  /** When the last slow attempt on each node ended. */
  readonly #slow = new Map<string, number>();
  /** The nodes that failed, oldest failure first, with the time of the failure. */
  readonly #failed = new Map<string, number>();
  /** When each node last responded to anything. */
  readonly #heard = new Map<string, number>();
  /** When each node got a probe, unless it has responded since. */
  readonly #probed = new Map<string, number>();
  /** When the last quick success of each kind ended. */
  readonly #quick = { read: -Infinity, save: -Infinity, other: -Infinity };
  /** Whether an attempt of each kind has been overdue since then. */
  readonly #scouted = { read: false, save: false, other: false };
  /** The retries that successful saves have earned since a save was last overdue. */
  #earned = 0;
  /** When a retry last took a turn. */
  #turn = -Infinity;
  /** When the current series of failures began. A success ends the series, and so does `outageTime` without a failure. */
  #failingSince = Infinity;
  /** When an attempt or a readiness check last failed, on any node. */
  #lastFailure = -Infinity;
  /** When `mayRetry` last allowed a retry. */
  #retried = -Infinity;
  readonly #ready: (node: string) => Promise<boolean>;
  /** Why the last attempt failed, for the log. Undefined after an answer. */
  fault: HoldfastError | undefined;

  /** `ready` checks whether a node is ready. It never rejects. */
  constructor(addresses: readonly string[], ready: (node: string) => Promise<boolean>) {
    const home = Math.floor(Math.random() * addresses.length);
    this.#order = [...addresses.slice(home), ...addresses.slice(0, home)];
    this.#ready = ready;
  }

  get count(): number {
    return this.#order.length;
  }

  /** Whether at least two nodes are not known to have failed. */
  get haveSpare(): boolean {
    return this.count - this.#failed.size > 1;
  }

  /** Records an attempt that has just ended. */
  record(node: string, kind: Kind, began: number, succeeded: boolean): void {
    const now = performance.now();
    if (kind === "save" && now - began >= overdueTime) {
      this.#earned = 0;
    } else if (kind === "save" && succeeded) {
      this.#earned += now - began < slowAnswer ? quickTurns : 1;
    }
    if (now - began >= slowAnswer) {
      this.timed(node, began, now - began >= overdueTime);
    } else if (succeeded) {
      this.#quick[kind] = now;
      this.#scouted[kind] = false;
    }
  }

  /** Records a slow attempt that has just ended. Attempts that overlap count as one. */
  timed(node: string, began: number, timedOut: boolean): void {
    const now = performance.now();
    const gap = began - (this.#slow.get(node) ?? -Infinity);
    if (timedOut || (gap >= 0 && gap < slowMemory)) {
      this.#left.set(node, now);
    }
    this.#slow.set(node, now);
  }

  /**
   * Reports whether a waiting attempt should be abandoned for another node. An abandoned write may still be executed, so
   * abandoning every overdue attempt would multiply the load of a busy cluster. An overdue attempt leaves only if its
   * node is silent, or if a later request of its kind was quick. Without such evidence, only the first leaves, as a scout.
   */
  shouldLeave(node: string, kind: Kind, waited: number): boolean {
    const now = performance.now();
    const silent = this.isSilent(node);
    if (waited < overdueTime) {
      return false;
    }
    this.#left.set(node, now); // new calls try another node, and so provide evidence
    const overtaken = this.#quick[kind] - (now - waited) >= 2 * slowAnswer;
    const scout = !this.#scouted[kind];
    this.#scouted[kind] = true;
    return silent || overtaken || scout;
  }

  /** Reports whether a node has ignored a probe. Sends one if necessary. */
  isSilent(node: string): boolean {
    const now = performance.now();
    if (!this.#probed.has(node) && now - (this.#heard.get(node) ?? -Infinity) >= probeTime) {
      this.#probed.set(node, now);
      this.#check(node);
    }
    return now - (this.#probed.get(node) ?? now) >= probeTime;
  }

  /**
   * Reports whether a save may be retried now, after its node seemed busy. Retries take turns, so that they neither
   * prolong an overload nor start the next one. After an election, each success earns more turns, which soon frees them all.
   */
  takeTurn(): boolean {
    const now = performance.now();
    if (this.#earned === 0 && now - this.#turn < turnTime) {
      return false;
    }
    this.#earned = Math.max(0, this.#earned - 1);
    this.#turn = now;
    return true;
  }

  /**
   * Reports whether an attempt may be repeated now. During an outage, the retries of thousands of calls and streams would
   * use up the app's CPU time. These turns are separate from `takeTurn`, so that waiting saves can't starve a logout.
   */
  mayRetry(): boolean {
    const now = performance.now();
    if (now - this.#failingSince >= outageTime && now - this.#retried < outageTurn) {
      return false;
    }
    this.#retried = now;
    return true;
  }

  /** Records that a node has sent a response, whatever its status. */
  heard(node: string): void {
    this.#heard.set(node, performance.now());
    this.#probed.delete(node);
  }

  next(): string {
    if (this.#failed.size === 0 && this.#left.size === 0) {
      return this.#order[0]!;
    }
    this.#checkFailed();
    const forgotten = performance.now() - slowMemory;
    const left = (node: string): number => Math.max(this.#left.get(node) ?? forgotten, forgotten);
    const working = this.#order.filter((node) => !this.#failed.has(node)).sort((a, b) => left(a) - left(b));
    return working[0] ?? this.#failed.keys().next().value!;
  }

  failed(node: string): void {
    const now = performance.now();
    this.#failingSince = now - this.#lastFailure >= outageTime ? now : Math.min(this.#failingSince, now);
    this.#lastFailure = now;
    this.#failed.delete(node); // so that the next line puts the node at the end of the map
    this.#failed.set(node, now);
  }

  answered(node: string): void {
    this.fault = undefined;
    this.#failingSince = Infinity;
    this.#failed.delete(node);
  }

  /** Checks failed nodes in the background. Only calls trigger this, so an idle process sends nothing. */
  #checkFailed(): void {
    for (const [node, since] of this.#failed) {
      if (this.count > 1 && performance.now() - since >= restTime) {
        this.#failed.set(node, Infinity); // prevents a second check while this one runs
        this.#check(node);
      }
    }
  }

  #check(node: string): void {
    void this.#ready(node).then((ready) => (ready ? this.answered(node) : this.failed(node)));
  }
}
