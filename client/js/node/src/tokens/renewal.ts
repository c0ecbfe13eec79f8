import { HoldfastError } from "../errors.js";
import { timeoutSignal } from "../timer.js";
import type { ShortToken } from "../types.js";

/** Milliseconds between two attempts to renew a token that is still valid, and the timeout of such an attempt. */
const pause = 5_000;
const renewalTimeout = 2_000;

/**
 * Keeps one short token, and requests the next one when a third of its lifetime is left. If that fails, the old token
 * stays in use until it expires. The lifetime is measured, and not compared with `expires_at`, because the clock of a
 * browser may be wrong.
 */
export class Renewal {
  readonly #request: (signal?: AbortSignal) => Promise<ShortToken>;
  #token: ShortToken | undefined;
  #received: Moment = [0, 0];
  #tried: Moment | undefined;
  #first: Promise<ShortToken> | undefined;

  constructor(request: (signal?: AbortSignal) => Promise<ShortToken>) {
    this.#request = request;
  }

  /**
   * Returns a valid token, with the seconds that it has left. `lacksChange` reports whether the kept token lacks a change,
   * and must be renewed.
   */
  async get(lacksChange: () => boolean = () => false): Promise<ShortToken> {
    const old = this.#token;
    const age = since(this.#received);
    if (!old || age >= old.expires_in * 1000) {
      if (!this.#first) {
        return (this.#first = this.#renew().finally(() => (this.#first = undefined)));
      }
      const token = await this.#first; // another call has requested it, perhaps before the change
      return lacksChange() ? this.get(lacksChange) : token;
    }
    const outdated = lacksChange();
    const kept = { ...old, expires_in: Math.floor(old.expires_in - age / 1000) };
    const due = outdated || age >= (old.expires_in * 1000 * 2) / 3;
    if (!due || (!outdated && this.#tried && since(this.#tried) < pause)) {
      return kept;
    }
    this.#tried = now();
    try {
      return await this.#renew(timeoutSignal(renewalTimeout));
    } catch (error) {
      if (isRefusal(error)) {
        this.#token = undefined;
        throw error;
      }
      return kept;
    }
  }

  async #renew(signal?: AbortSignal): Promise<ShortToken> {
    const asked = now();
    const token = await this.#request(signal);
    if (typeof token?.token !== "string") {
      // `request` has returned the body of an error response, in the format of RFC 9457.
      const { code = "unexpected_answer", status, detail } = (token ?? {}) as Partial<HoldfastError>;
      throw new HoldfastError({ code, status, detail });
    }
    this.#token = token;
    this.#received = asked;
    this.#tried = undefined;
    return token;
  }
}

/** A point in time on both clocks, in milliseconds: the time of day and the monotonic clock. */
type Moment = readonly [wall: number, steady: number];

const now = (): Moment => [Date.now(), performance.now()];

/** Returns the larger difference: the monotonic clock may stop while a laptop sleeps, and the other may be set back. */
const since = ([wall, steady]: Moment): number => Math.max(Date.now() - wall, performance.now() - steady);

/** Reports whether the session has ended or may not have such a token. Other errors may pass. */
const isRefusal = (error: unknown): boolean => {
  const status = Number((error as { status?: unknown } | null)?.status);
  return status >= 400 && status < 500 && status !== 408 && status !== 429;
};

/**
 * Returns a function that returns a short token, and requests a new one in time. For browsers, which get their tokens
 * from a route of your application:
 *
 *     const token = renewed(async (signal) => (await fetch("/api/token", { method: "POST", signal })).json());
 *     await fetch("https://orders.example/", { headers: { Authorization: `Bearer ${await token()}` } });
 *
 * A browser keeps the token only while a `SessionProvider` shows the same session. Without a provider, each call requests
 * the token, because scripts can't see whether the cookie belongs to another user by now.
 */
export function renewed(request: (signal?: AbortSignal) => Promise<ShortToken>): () => Promise<string> {
  let kept = { ...shownSession(), renewal: new Renewal(request) };
  return async () => {
    const { provider, id } = shownSession();
    const isSameSession = id !== undefined && id === kept.id && provider === kept.provider;
    const isBrowser = !!Reflect.get(globalThis, "location");
    if (isBrowser && !isSameSession) {
      kept = { provider, id, renewal: new Renewal(request) };
    }
    return (await kept.renewal.get()).token;
  };
}

/**
 * Returns the id of the session that @holdfast/react shows. `provider` differs each time that a provider connects to
 * the page, because it may have missed a login until then.
 */
function shownSession(): { provider: unknown; id: string | undefined } {
  const provider = Reflect.get(globalThis, Symbol.for("holdfast session")) as (() => string | undefined) | undefined;
  return { provider, id: provider?.() };
}
