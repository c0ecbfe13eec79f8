import { importJWK, type CryptoKey, type JWK } from "jose";
import type { HoldfastOptions } from "../options.js";
import { timeoutSignal } from "../timer.js";
import { Transport } from "../transport/transport.js";

/** Milliseconds after which the keys are read again. */
const cacheTime = 5 * 60_000;
/** Minimum milliseconds between two reads, so that tokens with invented key ids cannot cause more. */
const pause = 10_000;
/** Milliseconds for a read while there are older keys to use. */
const renewalTimeout = 2_000;

/**
 * The public keys with which nodes sign short tokens. They are read when a token needs them, and kept in memory. If no
 * node answers, the older keys stay in use.
 */
export class Keys {
  readonly #transport: Transport;
  #keys: ReadonlyMap<string, CryptoKey> | undefined;
  /** When the keys were last read, and when the last attempt began, by the monotonic clock. */
  #read = -Infinity;
  #asked = -Infinity;
  #reading: Promise<void> | undefined;

  constructor(options: HoldfastOptions) {
    this.#transport = new Transport(options);
  }

  /** Returns the key with this id, or undefined if the nodes do not publish it. Throws if no key was ever read. */
  async get(id: string | undefined): Promise<CryptoKey | undefined> {
    if (id === undefined) {
      return undefined;
    }
    const now = performance.now();
    const wanted = !this.#keys?.has(id) || now - this.#read >= cacheTime;
    if (!this.#keys || (wanted && (this.#reading || now - this.#asked >= pause))) {
      this.#reading ??= this.#renew().finally(() => (this.#reading = undefined));
      await this.#reading;
    }
    return this.#keys?.get(id);
  }

  async #renew(): Promise<void> {
    this.#asked = performance.now();
    try {
      this.#keys = await this.#fetch(this.#keys && timeoutSignal(renewalTimeout));
      this.#read = performance.now();
    } catch (error) {
      if (!this.#keys) {
        throw error;
      }
    }
  }

  async #fetch(signal: AbortSignal | undefined): Promise<ReadonlyMap<string, CryptoKey>> {
    const answer = await this.#transport.call({ method: "GET", path: "/.well-known/jwks.json", headers: {}, signal });
    if (answer.status !== 200) {
      throw answer.error();
    }
    const { keys } = answer.json<{ keys: JWK[] }>();
    const usable = keys.filter(({ kid, kty, crv }) => kid && kty === "EC" && crv === "P-256");
    return new Map(
      await Promise.all(usable.map(async (key) => [key.kid!, (await importJWK(key, "ES256")) as CryptoKey] as const)),
    );
  }
}
