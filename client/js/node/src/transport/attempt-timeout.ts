import { UnavailableError } from "../errors.js";
import { Timer } from "../timer.js";

/** If the caller aborts a call after this many milliseconds without a response, the node counts as failed. */
const slowTime = 1000;

/** Milliseconds until an attempt first asks `shouldLeave`, and between further questions. */
const firstLook = 500;
const lookInterval = 250;

/** Says when to give up on an attempt: after `ms` milliseconds, or as soon as `shouldLeave` returns true. */
export interface Patience {
  ms: number;
  /** Gets the milliseconds that the attempt has waited. */
  shouldLeave?: ((waited: number) => boolean) | undefined;
}

/** Aborts an attempt after a timeout, or when the caller's signal aborts. Call `end` after the attempt. */
export class AttemptTimeout {
  #controller: AbortController | undefined;
  #stop: ((timedOut?: boolean) => void) | undefined;
  readonly #caller: AbortSignal | undefined;
  readonly #abort = (): void => this.#stop?.(this.callerTimedOut);
  #timer: Timer | undefined;
  readonly #began = performance.now();
  #expired = false;

  constructor(ms: number, caller?: AbortSignal) {
    this.#caller = caller;
    caller?.throwIfAborted();
    caller?.addEventListener("abort", this.#abort, { once: true });
    this.renew(ms);
  }

  get signal(): AbortSignal {
    const controller = (this.#controller ??= new AbortController());
    this.#stop = () => controller.abort(this.#caller?.reason);
    return controller.signal;
  }

  /** An alternative to `signal`, which is costly to create. */
  readonly onAbort = (stop: () => void): void => void (this.#stop = stop);

  renew(ms: number): void {
    this.#timer?.clear();
    this.#wait(0, ms, ms);
  }

  /** Lets an attempt that has just begun end before `ms`, as soon as `shouldLeave` returns true. */
  leaveIf(shouldLeave: Patience["shouldLeave"], ms: number): void {
    this.#timer?.clear();
    this.#wait(0, firstLook, ms, shouldLeave);
  }

  /** Waits until the attempt is `until` milliseconds old, and then either aborts it or waits again. */
  #wait(waited: number, until: number, ms: number, shouldLeave?: Patience["shouldLeave"]): void {
    const look = (): void => {
      this.#expired = until >= ms || shouldLeave!(until);
      this.#expired ? this.#stop?.(true) : this.#wait(until, until + lookInterval, ms, shouldLeave);
    };
    this.#timer = new Timer(look, Math.min(until, ms) - waited);
  }

  end(): void {
    this.#timer?.clear();
    this.#caller?.removeEventListener("abort", this.#abort);
  }

  /**
   * Reports whether the caller aborted because the node was too slow. The node then counts as failed, so that the next
   * call does not use it again.
   */
  get callerTimedOut(): boolean {
    const { aborted, reason } = this.#caller ?? {};
    return !!aborted && ((reason as Error)?.name === "TimeoutError" || performance.now() - this.#began >= slowTime);
  }

  /** Converts a network error or a timeout into an UnavailableError. Throws all other errors again. */
  explain(node: string, error: unknown): UnavailableError {
    this.#caller?.throwIfAborted();
    if (this.#expired) {
      return new UnavailableError({ code: "timeout", detail: `${node} did not respond in time` });
    }
    const fault = networkFault(error);
    if (!fault) {
      throw error;
    }
    const advice = /CERT|VERIFY|certificate/.test(`${fault.code} ${fault.message}`)
      ? "set NODE_EXTRA_CA_CERTS to the certificate of its authority"
      : "check the address, and whether the node is running";
    const detail = `${node} cannot be reached (${fault.message || fault.code}): ${advice}`;
    return new UnavailableError({ code: "unreachable", detail });
  }
}

/**
 * Returns the reason of a network error, or undefined for other errors, such as those with which Next.js ends the
 * prerendering of a page. Each runtime reports network errors in its own way: Bun with a code, Node.js as a TypeError
 * with a cause, Deno as a TypeError with one of a few messages, and Cloudflare's workerd as a plain Error.
 */
function networkFault(error: unknown): { message: string; code?: string } | undefined {
  // Compare the name: in some test environments the global TypeError is another class.
  const { name, message, code, cause } = error as Error & { code?: unknown; cause?: { message: string; code?: string } };
  if (typeof code === "string") {
    return /^(?!NEXT_|ERR_INVALID_)[A-Z]/.test(code) ? { message: message.split(". ")[0]!, code } : undefined;
  }
  if (name !== "TypeError") {
    return message === "Network connection lost." ? { message: "connection lost" } : undefined;
  }
  const inDeno = /^error (sending|reading) /.test(message);
  return cause ?? (inDeno ? { message: message.replace(/^.*\): /, "") } : undefined); // without the URL
}

/** Waits for `ms` milliseconds. Rejects with the reason of `signal` when it aborts. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      clearTimeout(timer);
      reject(signal!.reason);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener("abort", abort);
      resolve();
    }, ms);
    signal?.addEventListener("abort", abort, { once: true });
  });
}
