import { Answer } from "./answer.js";
import { Batches, canShareRequests } from "./batches.js";
import { HoldfastError, UnavailableError } from "../errors.js";
import { type Kind, Nodes, parseAddresses } from "./nodes.js";
import type { Exchange, HoldfastOptions } from "../options.js";
import { AttemptTimeout, type Patience, pause } from "./attempt-timeout.js";
import { pastedKey } from "../pasted.js";
import { Wait, Warnings } from "../warnings.js";
import type { Request } from "./request.js";
import { Written } from "./written.js";

/** The longest pause between attempts, in milliseconds. */
const longestPause = 1000;

/** Calls that may share a batch also share one timer if they begin within this many milliseconds. */
const groupTime = 20;

/** The default of the option `timeout`, in milliseconds. */
export const defaultTimeout = 10_000;

/** The first attempts of a call may end early if another node seems to work. Later ones get the whole timeout. */
const hastyAttempts = 2;

/**
 * A node seems busy if it rejects a save as overloaded, or fails it after `busyTime` for a reason other than an election.
 * The retry then waits for its turn, which it checks every `turnInterval`.
 */
const busyTime = 2000;
const turnInterval = 100;

/** Matches the requests that wait their turn on a busy node. Logouts and rotations don't. */
const saves = /^(PATCH \/api\/|PUT \/api\/items\/|POST \/api\/.*\/(create|increment)\/(\?|$))/;

/** A node without a leader saves these requests for later, and no others. So their retries never wait for a turn. */
const savedInOutage = "/api/backchannel-logout/";

/** Matches the paths for which a healthy node may need seconds. Waiting for them is no reason for a warning. */
const slowRoutes = /^\/api\/(sessions\/(invalidate-all|current\/access-token)|users\/erase|backchannel-logout|items\/[^/]+)\/(\?|$)/;

/**
 * Sends requests to the cluster. If a node cannot answer, the others are tried, and after a pause all nodes again,
 * until the timeout of the call.
 */
export class Transport {
  readonly nodes: Nodes;
  readonly key: string | undefined;
  readonly timeout: number;
  readonly #attemptTimeout: number;
  readonly #fetch: typeof globalThis.fetch;
  readonly #exchange: Exchange | undefined;
  readonly #batches: Batches | undefined;
  /** The number of calls in progress. */
  #calls = 0;
  /** The calls that began last, with the timer for their warning. */
  #group: { began: number; calls: number; wait: Wait } | undefined;
  readonly written: Written = new Written();
  readonly warnings: Warnings;

  constructor(options: HoldfastOptions) {
    const env = globalThis.process?.env ?? {};
    const addresses = parseAddresses(options.addresses ?? env["HOLDFAST_ADDR"]);
    this.warnings = new Warnings(options.warn, addresses);
    this.nodes = new Nodes(addresses, (node) => this.#ready(node));
    this.key = parseKey(options.key ?? env["HOLDFAST_KEY"]);
    this.timeout = options.timeout ?? defaultTimeout;
    this.#attemptTimeout = options.attemptTimeout ?? 6_000;
    // Read the global `fetch` for each call, because frameworks and tests replace it.
    this.#fetch = options.fetch ?? ((...call) => globalThis.fetch(...call));
    if (!options.fetch) {
      this.#exchange = options.transport;
      this.#batches = this.key && canShareRequests(!options.transport) ? new Batches((...attempt) => this.#attempt(...attempt), this.key) : undefined;
    }
    if (this.key) {
      this.warnings.keyProxied(!this.#exchange);
    }
  }

  /** Returns the response of a node, which may be a refusal. Throws if no node can answer in time. */
  async call(request: Request): Promise<Answer> {
    const now = performance.now();
    if (slowRoutes.test(request.path)) {
      return this.#callNodes(request, now + this.timeout, false);
    }
    if (!this.#batches || !this.#group?.calls || now - this.#group.began > groupTime) {
      this.#group = { began: now, calls: 0, wait: this.waiting() };
    }
    const group = this.#group;
    group.wait.begin();
    group.calls++;
    this.#calls++;
    try {
      return await this.#callNodes(request, now + this.timeout, true);
    } finally {
      this.#calls--;
      --group.calls || group.wait.end();
    }
  }

  async #callNodes(request: Request, deadline: number, quick: boolean): Promise<Answer> {
    const kind: Kind = request.method === "GET" ? "read" : !request.isLogout && saves.test(`${request.method} ${request.path}`) ? "save" : "other";
    // A local read never waits for an election, unlike a write. So the client can stop waiting for a silent node earlier.
    const local = kind === "read" && request.headers["Holdfast-Consistency"] !== "strong";
    const attemptTimeout = local ? this.#attemptTimeout / 3 : this.#attemptTimeout;
    for (let attempt = 1; ; attempt++) {
      const node = this.nodes.next();
      const began = performance.now();
      const patience: Patience = { ms: Math.min(attemptTimeout, Math.max(1, deadline - began)) };
      if (quick && attempt <= hastyAttempts && this.nodes.haveSpare) {
        patience.shouldLeave = (waited) => this.nodes.shouldLeave(node, kind, waited);
      } else if (attempt === hastyAttempts && this.nodes.haveSpare) {
        // The first attempt of a slow call may have waited for a frozen node, and this may be that node.
        patience.shouldLeave = () => this.nodes.isSilent(node);
      }
      // A lone call doesn't wait for others. A retry goes alone, in case its batch was the problem.
      const batches = attempt === 1 && this.#calls > 1 ? this.#batches : undefined;
      const result = await (batches?.attempt(node, request, patience, kind) ?? this.#attempt(node, request, patience));
      if (quick) {
        this.nodes.record(node, kind, began, result instanceof Answer && result.status < 400);
      }
      if (result instanceof Answer && !result.passing) {
        this.nodes.answered(node);
        return result;
      }
      const fault = result instanceof Answer ? result.error() : result;
      this.nodes.failed(node);
      this.nodes.fault = fault;
      const busy = fault.code === "overloaded" || (fault.code !== "no_leader" && performance.now() - began >= busyTime);
      const isBusySave = busy && kind === "save";
      let wait = this.backoff(attempt);
      let missed = 0;
      do {
        if (performance.now() + wait >= deadline) {
          throw fault;
        }
        await pause(wait, request.signal);
        // A call that misses its turn in an outage keeps backing off. Otherwise all calls would return at once.
        wait = isBusySave ? turnInterval : Math.max(turnInterval, this.backoff(attempt + missed++));
      } while (!(isBusySave ? this.nodes.takeTurn() : request.path === savedInOutage || this.nodes.mayRetry()));
    }
  }

  /** Returns a timer that logs a warning if no node answers for a second. */
  waiting(): Wait {
    return new Wait(() => this.warnings.silent(this.nodes.fault));
  }

  /** Sends one request to one node. The caller must read the response's body. */
  send(node: string, request: Request, timeout: AttemptTimeout): Promise<Response> {
    if (this.key && this.#exchange) {
      this.warnings.keyProxied(true); // event streams use `fetch` in spite of the option `transport`
    }
    const init = {
      method: request.method,
      headers: { "Accept-Encoding": "identity", ...request.headers }, // compression by a proxy would change the ETag
      body: request.body ?? null,
      redirect: "manual", // do not send the key to another host
      cache: "no-store", // some frameworks cache the responses of fetch
      ...(isCacheForced() && { next: { internal: true } }),
      signal: timeout.signal, // with a signal, React does not share the response between components
    };
    return this.#fetch(node + request.path, init as RequestInit);
  }

  async #attempt(node: string, request: Request, { ms, shouldLeave }: Patience): Promise<Answer | UnavailableError> {
    const timeout = new AttemptTimeout(ms, request.signal);
    if (shouldLeave) {
      timeout.leaveIf(shouldLeave, ms);
    }
    try {
      let answer: Answer;
      if (this.#exchange) {
        answer = Answer.of(await this.#exchange(node, request, timeout.onAbort));
      } else {
        const response = await this.send(node, request, timeout);
        answer = new Answer(response, await response.arrayBuffer());
      }
      this.nodes.heard(node);
      return answer;
    } catch (error) {
      if (timeout.callerTimedOut) {
        this.nodes.failed(node);
      }
      return timeout.explain(node, error);
    } finally {
      timeout.end();
    }
  }

  /**
   * Returns the pause after an attempt, in milliseconds: 0 until all nodes have been tried, then exponential, with
   * jitter.
   */
  backoff(attempt: number): number {
    const round = Math.floor(attempt / this.nodes.count);
    return round === 0 ? 0 : Math.min(longestPause, 50 * 2 ** round) * (0.5 + Math.random() / 2);
  }

  async #ready(node: string): Promise<boolean> {
    const answer = await this.#attempt(node, { method: "GET", path: "/readyz", headers: {} }, { ms: 1000 }).catch(() => {});
    return answer instanceof Answer && answer.status < 500;
  }
}

/**
 * Reports whether the current route of Next.js has `fetchCache = "force-cache"`. That overrides no-store, so a revoked
 * session would stay valid. Only Next.js's own "internal" requests are exempt, and no public option has that effect.
 * Other routes must not mark their requests, or Next.js would render their pages at build time.
 */
function isCacheForced(): boolean {
  const patched = globalThis.fetch as { __nextGetStaticStore?(): { getStore?(): { fetchCache?: string } | undefined } };
  return patched?.__nextGetStaticStore?.()?.getStore?.()?.fetchCache === "force-cache";
}

function parseKey(text: string | undefined): string | undefined {
  const key = text && pastedKey(text);
  if (key && !/^hf[ko]_[\x21-\x7e]+$/.test(key)) {
    throw new HoldfastError({
      code: "invalid_key",
      detail: "a Holdfast key begins with hfk_: create one with `holdfast keys create`",
    });
  }
  return key || undefined;
}
