// The store that an application moves in from, and the habits of such stores.
import { randomInt } from "node:crypto";
import { type SessionData, Store } from "express-session";
import { UnavailableError } from "../errors.js";
import type { Request } from "./pages.js";
import { defaultTtl, type HoldfastStoreOptions } from "./settings.js";

/** The beginning of a probe's id. It's hexadecimal, so that it fits a column for UUIDs. */
export const probePrefix = "f01dfa57";

const probeCookie = { originalMaxAge: 60_000 } as SessionData["cookie"];

/** Calls the store in the option `from`. */
export class OldStore {
  readonly #store: Store;
  /** The fields that the store adds to each session, such as a timestamp. They're unknown until a probe succeeds. */
  #ownFields: string[] | undefined;

  constructor(store: Store) {
    if (![store.get, store.set, store.destroy].every((method) => typeof method === "function")) {
      throw new TypeError("the option `from` must be a store of express-session, such as `new RedisStore({ client })`");
    }
    this.#store = store;
  }

  async get(sid: string): Promise<SessionData | null> {
    const session = await this.#call<SessionData>("get", sid);
    this.#ownFields?.forEach((field) => Reflect.deleteProperty(Object(session), field));
    return session;
  }

  /** Saves a session with a whole lifetime. */
  async set(sid: string, session: SessionData): Promise<void> {
    await this.#call("set", sid, renewed(session));
  }

  get canTouch(): boolean {
    return !!this.#store.touch;
  }

  async touch(sid: string, session: SessionData): Promise<void> {
    await this.#call("touch", sid, session);
  }

  async destroy(sid: string): Promise<void> {
    await this.#call("destroy", sid);
  }

  async clear(): Promise<void> {
    if (!this.#store.clear) {
      const advice = "delete its sessions yourself, and call `sync([], { allowMassLogout: true })`";
      throw new TypeError(`the store in \`from\` has no \`clear\`: ${advice}`);
    }
    await this.#call("clear");
  }

  /**
   * Reports whether the store really lacks a session. Some stores report every error as a miss, so this throws unless
   * the store returns a probe. If the store's options reject an empty session, the probe gets the fields of `sample`.
   */
  async lacks(sid: string, sample?: SessionData): Promise<boolean> {
    let isMissing = false;
    const read = async (): Promise<unknown> => (isMissing = !(await this.get(sid)));
    await this.#probe(sid, {}, read).catch(() => this.#probe(sid, { ...sample }, read));
    return isMissing;
  }

  /**
   * Finds the fields that `get` must remove: those that appear in an empty session, and that the store also overwrites.
   * Others are a serializer's defaults. If the store rejects a probe, all fields count as data.
   */
  async findOwnFields(sid: string): Promise<void> {
    const find = async (): Promise<string[]> => {
      const stamps = Object.entries(await this.#probe(sid, {})).filter(([, value]) => isStamp(value));
      const ones = Object.fromEntries(stamps.map(([field]) => [field, 1]));
      const stored = stamps.length > 0 ? await this.#probe(sid, ones) : {};
      return Object.keys(ones).filter((field) => Number(Reflect.get(stored, field)) !== 1);
    };
    this.#ownFields ??= await find().catch(() => undefined);
  }

  /** Writes a probe whose id has the shape of `sid`, runs `work`, and reads the probe back. */
  async #probe(sid: string, fields: object, work?: () => Promise<unknown>): Promise<SessionData> {
    const shape = sid.padEnd(24, "0").slice(probePrefix.length);
    const id = probePrefix + shape.replace(/[^-]/g, () => randomInt(16).toString(16));
    try {
      await this.set(id, { ...fields, cookie: probeCookie } as SessionData);
      await work?.();
      const probe = await this.#call<SessionData>("get", id);
      if (!probe) {
        const detail = "the store in `from` didn't return a session that it had just saved, so it may be down";
        throw new UnavailableError({ code: "unreachable", detail });
      }
      return probe;
    } finally {
      await this.destroy(id).catch(() => {}); // otherwise, it expires in a minute
    }
  }

  /** express-session also takes ENOENT for a missing session. */
  #call<Result>(method: "get" | "set" | "touch" | "destroy" | "clear", ...args: unknown[]): Promise<Result | null> {
    return new Promise((resolve, reject) => {
      const done = (error?: { code?: unknown }, result?: Result): void =>
        error && (error.code !== "ENOENT" || method === "set") ? reject(error) : resolve(result ?? null);
      Promise.resolve(Reflect.apply(this.#store[method]!, this.#store, [...args, done])).catch(reject);
    });
  }
}

const isStamp = (value: unknown): boolean => value instanceof Date || ["number", "string"].includes(typeof value);

/**
 * Returns a copy with a whole lifetime. Stores extend a session without rewriting it, so its expiry may be long past.
 * The copy has express-session's own cookie, because stores and `ttl` functions use its methods and getters.
 */
export function renewed(session: SessionData): SessionData {
  const maxAge = session.cookie?.originalMaxAge;
  const plain = { ...session.cookie, ...(maxAge && { expires: new Date(Date.now() + maxAge) }) };
  const { cookie } = Store.prototype.createSession({} as Request, { cookie: plain } as SessionData);
  return { ...session, cookie };
}

/** The properties in which stores keep their lifetime. */
interface Lifetimes {
  ttl?: HoldfastStoreOptions["ttl"];
  disableTTL?: boolean;
  options?: Record<string, unknown>;
}

/** Returns a store's lifetime for sessions without maxAge as our option `ttl`, or undefined if it's unknown. */
export function ttlOf(store: Store & Lifetimes): HoldfastStoreOptions["ttl"] {
  const { ttl, expires, expiration } = store.options ?? {};
  const seconds = (ms: unknown): number | undefined => (typeof ms === "number" ? ms / 1000 : undefined);
  if ("ttl" in store) {
    return store.disableTTL ? undefined : store.ttl || defaultTtl; // connect-redis, connect-pg-simple
  }
  if ("prune" in store) {
    return ttl === undefined ? defaultTtl : seconds(ttl); // memorystore, Prisma's store
  }
  // connect-mongo and session-file-store have `ttl`. The stores for MongoDB, MySQL, and Sequelize have the others.
  return typeof ttl === "number" ? ttl : seconds(expires ?? expiration);
}
