import { HoldfastError } from "./errors.js";
import { pastedAddresses } from "./pasted.js";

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

  /** Records the duration of an attempt that has just ended. Slow attempts that overlap count as one. */
  timed(node: string, began: number, timedOut: boolean): void {
    const now = performance.now();
    if (now - began < slowAnswer) {
      return;
    }
    const gap = began - (this.#slow.get(node) ?? -Infinity);
    if (timedOut || (gap >= 0 && gap < slowMemory)) {
      this.#left.set(node, now);
    }
    this.#slow.set(node, now);
  }

  next(): string {
    this.#checkFailed();
    const forgotten = performance.now() - slowMemory;
    const left = (node: string): number => Math.max(this.#left.get(node) ?? forgotten, forgotten);
    const working = this.#order.filter((node) => !this.#failed.has(node)).sort((a, b) => left(a) - left(b));
    return working[0] ?? this.#failed.keys().next().value!;
  }

  failed(node: string): void {
    this.#failed.delete(node); // so that the next line puts the node at the end of the map
    this.#failed.set(node, performance.now());
  }

  answered(node: string): void {
    this.fault = undefined;
    this.#failed.delete(node);
  }

  /** Checks failed nodes in the background. Only calls trigger this, so an idle process sends nothing. */
  #checkFailed(): void {
    for (const [node, since] of this.#failed) {
      if (this.count > 1 && performance.now() - since >= restTime) {
        this.#failed.set(node, Infinity); // prevents a second check while this one runs
        void this.#ready(node).then((ready) => (ready ? this.answered(node) : this.#failed.set(node, performance.now())));
      }
    }
  }
}
