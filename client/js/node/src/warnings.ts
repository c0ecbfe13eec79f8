import type { HoldfastError } from "./errors.js";
import { Timer } from "./timer.js";

/** Milliseconds without an answer after which a warning is logged, and between two of these warnings. */
const silentTime = 1000;
const warningInterval = 60_000;

/** Present in `globalThis` once the missing key has been logged. Bundlers load several copies of this package. */
const keyMissing = Symbol.for("@holdfast/node key missing");

/** Returns a function that calls the option `warn`. If that is async and rejects, the console gets the message. */
export function logWith(warn: ((message: string) => void) | undefined): (message: string) => void {
  return (message) => void Promise.resolve((warn ?? console.warn)(message)).catch(() => console.warn(message));
}

/** Logs what an application's developer or operator must know. */
export class Warnings {
  readonly log: (message: string) => void;
  readonly #addresses: readonly string[];
  #last = -Infinity;
  #hasCheckedProxy = false;

  constructor(log: ((message: string) => void) | undefined, addresses: readonly string[]) {
    this.log = logWith(log);
    this.#addresses = addresses;
  }

  /** Reports once per process that the key is missing. Builds and tests run without a key, so they log nothing. */
  keyMissing(): void {
    const { NODE_ENV, NEXT_PHASE } = globalThis.process?.env ?? {};
    if (!(keyMissing in globalThis) && NODE_ENV !== "test" && NEXT_PHASE !== "phase-production-build") {
      Object.assign(globalThis, { [keyMissing]: true });
      this.log("HOLDFAST_KEY is not set: without a service key, nobody can log in");
    }
  }

  /**
   * Reports once that the proxy in HTTP_PROXY sees the key. Bun and Deno use it for all http addresses, as does the
   * `fetch` of Node.js with NODE_USE_ENV_PROXY, and a program cannot prevent that.
   */
  keyProxied(usesFetch: boolean): void {
    const env = globalThis.process?.env ?? {};
    const inUse = "Bun" in globalThis || "Deno" in globalThis || (usesFetch && env["NODE_USE_ENV_PROXY"] === "1");
    if (!inUse || this.#hasCheckedProxy) {
      return;
    }
    this.#hasCheckedProxy = true;
    const direct = (env["no_proxy"] || env["NO_PROXY"] || "").split(/[\s,]+/).filter(Boolean);
    const hosts = this.#addresses.filter((address) => address.startsWith("http:")).map((address) => new URL(address).hostname);
    const proxied = hosts.filter((host) => !direct.some((name) => name === "*" || host.endsWith(name)));
    if ((env["http_proxy"] || env["HTTP_PROXY"]) && proxied.length > 0) {
      this.log(`the proxy in HTTP_PROXY sees HOLDFAST_KEY: add ${proxied.join()} to NO_PROXY`);
    }
  }

  /** Reports the nodes that the response to "log out everywhere" names as `missing`, if any. */
  unconfirmed(nodes: readonly string[] = []): void {
    if (nodes.length > 0) {
      this.log(`a user was logged out everywhere, but these nodes may accept the sessions for a few more seconds: ${nodes.join(", ")}`);
    }
  }

  /** Reports that no node answers, at most once a minute. `fault` is the reason why the last attempt failed. */
  silent(fault: HoldfastError | undefined): void {
    const now = performance.now();
    if (now - this.#last >= warningInterval) {
      this.#last = now;
      const unknown = !fault || fault.code === "timeout";
      const reason = unknown ? "check the addresses, and whether the nodes are running" : fault.message;
      this.log(`no response from Holdfast for a second, at ${this.#addresses.join()}: ${reason}`);
    }
  }
}

/** The time for which a call or a stream waits for an answer. `report` is called after a second. */
export class Wait {
  readonly #report: () => void;
  #timer: Timer | undefined;

  constructor(report: () => void) {
    this.#report = report;
  }

  /** Does nothing if the wait has already begun. */
  begin(): void {
    this.#timer ??= new Timer(this.#report, silentTime);
  }

  end(): void {
    this.#timer?.clear();
    this.#timer = undefined;
  }
}
