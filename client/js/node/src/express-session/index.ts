/** A session store for express-session. docs/express.md has an example. */
import { type SessionData, Store } from "express-session";
import { HoldfastError, UnavailableError, VersionConflictError } from "../errors.js";
import type { StoreOptions } from "../stores/options.js";
import { Sessions } from "../stores/sessions.js";
import { type Name, nameOf, Texts } from "../stores/texts.js";
import { addGeneration, generationOf, isFastify } from "./fastify.js";
import { type RedisClient, redisSessions } from "./redis.js";
import { Renewals } from "./renewals.js";
import { type Request, requestOf, Responses } from "./response.js";
import { SealedIds } from "./sealed-ids.js";
import { type HoldfastStoreOptions, type LifetimeOptions, Settings } from "./settings.js";
import { type Serializer, type Stored, StoredSessions } from "./stored.js";

export type { HoldfastStoreOptions, LifetimeOptions };
export type { Serializer, StoreOptions };

/** A session as returned by `all`. The id is missing if it cannot be decrypted. */
export type ListedSession = SessionData & { id?: string };

/** A session as returned by `devices`. */
export interface Device {
  /** Identifies the session for `signOutDevice`. It isn't the id in the cookie, and grants no access. */
  id: string;
  /** Whether this is the session of the request. */
  is_current: boolean;
  session: SessionData;
}

const framework = "express-session";

type Callback<Result = void> = (error?: any, result?: Result) => void;

/**
 * Stores the sessions of express-session in a Holdfast cluster. Each method calls its callback, as express-session
 * requires, and also returns a promise.
 */
export class HoldfastStore extends Store {
  // A page calls `get` and `createSession`. When its response ends, `#unsaved` serializes the session, and compares the JSON with
  // what was read. If they differ, `set` makes one conditional put. Otherwise, `touch` usually has nothing to do.
  readonly #options: HoldfastStoreOptions | LifetimeOptions;
  readonly #texts: Texts;
  readonly #sessions: Sessions<Stored>;
  readonly #stored: StoredSessions;
  readonly #responses = new Responses((session) => this.#unsaved(session));
  readonly #renewals: Renewals;
  readonly #settings: Settings;
  #generate: (request: Request) => void = () => {};

  constructor(options?: HoldfastStoreOptions);
  constructor(options: HoldfastStoreOptions | LifetimeOptions);
  constructor(options: HoldfastStoreOptions | LifetimeOptions = {}) {
    super();
    this.#options = options;
    this.#texts = new Texts(framework, options);
    const { namespace = framework, login } = options;
    const logins = { ...options, namespace: `${namespace}.sid` };
    this.#sessions = new Sessions(this.#texts, login && new Texts(framework, logins));
    this.#stored = new StoredSessions(new SealedIds(this.#texts.secrets), options.serializer);
    this.#settings = new Settings(options, this.#stored);
    this.#renewals = new Renewals(this.#sessions, this.#responses, this.#settings, this.#texts.beside("holdfast.sign-ins"));
    this.#stored.ownedMark += options.linkSessions ? (options.claims ? " " : "") + (options.profile ? "  " : "") : "";
  }

  override get(sid: string, callback?: Callback<SessionData | null>): Promise<SessionData | null> {
    return tell(callback, async () => {
      const name = await nameOf(sid);
      const session = await this.#read(name);
      session ? this.#renewals.noteLogin(name, session) : await this.#renewals.noteMissing(sid, name);
      return session;
    });
  }

  /** Creates the session object of a request from the result of `get`. */
  override createSession(...[request, data]: Parameters<Store["createSession"]>): ReturnType<Store["createSession"]> {
    const session = super.createSession(request, data);
    this.#sessions.passOn(data, session);
    this.#responses.hold(request);
    return session;
  }

  /** Creates a new session for a request. express-session assigns this function. */
  get generate(): (request: Request) => void {
    return this.#generate;
  }

  set generate(generate: (request: Request) => void) {
    this.#generate = (request) => {
      const isLate = this.#renewals.isLate(request);
      generate(request);
      this.#responses.pageOf(request).generatedId = request.sessionID;
      isLate && this.#responses.drop(request.session);
      this.#responses.hold(request);
    };
  }

  /** Gives the request a new, empty session. The old id stops working, and the new one can't undo the end of a linked login. */
  override regenerate(request: Request, callback: (error?: any) => any): void {
    void tell(callback, async () => {
      const old = { session: request.session, sessionID: request.sessionID };
      this.generate(request);
      const next = { session: request.session, sessionID: request.sessionID };
      Object.assign(request, old); // until the login has moved, a save must not reach the new id
      try {
        await this.#renewals.begin(request);
        if (!(await this.#renewals.move(request, next.session, this.#stored.ofOwner(next.sessionID, next.session, undefined)))) {
          await this.destroy(old.sessionID);
        }
      } catch (error) {
        this.#responses.keepCookie(next.session);
        throw error;
      } finally {
        Object.assign(request, next);
      }
    });
  }

  /**
   * Writes the fields that changed since the session was read. Changes by other requests are kept. If the session was
   * destroyed in the meantime, nothing is written, and the call succeeds.
   */
  override set(sid: string, session: SessionData, callback?: Callback): Promise<void> {
    return this.#tell(callback, async () => {
      const { generatedId } = this.#responses.pageOf(requestOf(session));
      if (isFastify(session)) {
        if (!session.sessionStoreId && generationOf(session) === sid) {
          return void (await this.#replaceGeneration(sid, sid, session));
        }
        session.sessionStoreId || addGeneration(session);
      } else if (!this.#sessions.knows(session) && generatedId !== sid && this.#renewals.continuesLogin(await nameOf(sid), session)) {
        const owner = this.#settings.owner(session); // a copy must not create the login again
        return void (await this.#replace(sid, session, (stored) => this.#settings.owner(stored) === owner));
      }
      return this.#save("save", sid, session);
    });
  }

  /** Saves a session of @fastify/session. Fails with the code ENOENT if the session has ended or has another generation. */
  compareAndSet(sid: string, generation: string | undefined, session: SessionData, callback?: Callback): Promise<void> {
    return tell(callback, async () => {
      if (!(await this.#replaceGeneration(sid, generation, session))) {
        throw Object.assign(new Error("the session has ended or was regenerated"), { code: "ENOENT" });
      }
    });
  }

  #replaceGeneration(sid: string, generation: string | undefined, session: SessionData): Promise<boolean> {
    // Fastify also saves unchanged sessions. That must not undo the change of another request.
    const unchanged = isFastify(session) && !session.isModified() && session.sessionId === generation;
    return this.#replace(sid, session, (stored) => (generationOf(stored) ?? sid) === generation, unchanged);
  }

  /** Overwrites the stored session, or only its cookie, if `matches` accepts it. Returns false if it doesn't, or if none is stored. */
  async #replace(sid: string, session: SessionData, matches: (stored: SessionData) => boolean, onlyCookie = false): Promise<boolean> {
    for (;;) {
      const stored = await this.#read(await nameOf(sid));
      if (!stored || !matches(stored)) {
        return false;
      }
      const next = onlyCookie ? { ...stored, cookie: session.cookie } : session;
      const options = this.#settings.saveOptions(next, session);
      if (options.ttl <= 0) {
        return this.destroy(sid).then(() => true);
      }
      try {
        return await this.#sessions.overwrite(stored, this.#stored.fields(sid, next, options.owner), options);
      } catch (error) {
        if (!(error instanceof VersionConflictError)) {
          throw error;
        }
      }
    }
  }

  /** Extends the session, unless `disableTouch` is set. Only the cookie's data is written. */
  override touch(sid: string, session: SessionData, callback?: Callback): Promise<void> {
    if (this.#responses.ending && this.#isCurrent(sid, session)) {
      callback?.(); // if the callback came later, express-session would send the response in two parts
      return Promise.resolve();
    }
    return this.#tell(callback, async () => {
      if (this.#options.disableTouch) {
        return;
      }
      const json = this.#json(sid, session);
      if (this.#sessions.differs(json, session) === false) {
        return this.#save("update", sid, session, json);
      }
      const { cookie } = session;
      const stored = await this.#read(await nameOf(sid));
      if (stored) {
        await this.#save("update", sid, Object.assign(stored, cookie && { cookie }));
      }
    });
  }

  /** Reports whether a session without unsaved changes needs neither an extension nor a new encrypted id. */
  #isCurrent(sid: string, session: SessionData): boolean {
    try {
      const lifetime = this.#settings.lifetime(session);
      return lifetime.ttl > 0 && this.#sessions.isCurrent(session, this.#stored.sealedId(sid, this.#settings.owner(session)), lifetime);
    } catch {
      return false;
    }
  }

  override destroy(sid: string, callback?: Callback): Promise<void> {
    return tell(callback, async () => this.#sessions.delete(await nameOf(sid)));
  }

  /** Returns all sessions with their ids. */
  override all(): Promise<ListedSession[]>;
  override all(callback?: Callback<SessionData[]>): Promise<SessionData[]>;
  override all(callback?: Callback<ListedSession[]>): Promise<ListedSession[]> {
    return tell(callback, async () => {
      const all: (ListedSession | null)[] = [];
      for await (const names of this.#texts.names()) {
        all.push(...(await Promise.all(names.map((name) => this.#read(name, true)))));
      }
      return all.filter((session) => session !== null);
    });
  }

  /**
   * Returns the ids of all sessions. The cluster stores them encrypted with `secret`, or with the service key if there
   * is no secret. After you replace the service key, a session's id is missing until the visitor's next request.
   */
  ids(callback?: Callback<string[]>): Promise<string[]> {
    return tell(callback, async () => (await this.all()).flatMap(({ id }) => id ?? []));
  }

  override length(callback?: Callback<number>): Promise<number> {
    return tell(callback, async () => {
      let count = 0;
      for await (const names of this.#texts.names()) {
        count += names.length;
      }
      return count;
    });
  }

  override clear(callback?: Callback): Promise<void> {
    return tell(callback, async () => {
      await this.#deleteAll(this.#texts.names());
      this.#renewals.logins.clear();
    });
  }

  /**
   * Ends all sessions of a user atomically, and returns their number. `user` is the id that the option `user` returns
   * for these sessions. Of the requests in progress, only `request` can log the user in again, with `regenerate`. Without
   * it, all those in this process can.
   */
  revokeAll(user: string | number, request: Request): Promise<number>;
  revokeAll(user: string | number): Promise<number>;
  revokeAll(user: string | number, request?: Request): Promise<number> {
    return tell(undefined, async () => {
      const owner = this.#settings.ownerToRevoke(user);
      const caller = typeof request === "object" ? request : undefined; // `ids.map(revokeAll)` passes an index
      this.#renewals.spare(owner, caller);
      const count = await this.#texts.deleteOwned(owner);
      caller?.session && this.#settings.owner(caller.session) === owner && this.#renewals.restart(caller);
      return count;
    });
  }

  /** Returns the sessions of the request's user. Throws an error with status 401 if nobody is logged in. */
  devices(request: Request): Promise<Device[]> {
    return tell(undefined, async () => {
      const own = request.session;
      const current = await nameOf(own && isFastify(own) ? (own.sessionStoreId ?? own.sessionId) : request.sessionID);
      const devices: Device[] = [];
      for (const id of await this.#namesOfUser(request)) {
        const session = await this.#read(id);
        session && devices.push({ id, is_current: id === current, session });
      }
      return devices;
    });
  }

  /**
   * Ends one of the sessions that `devices` returns, and reports whether the user had a session with this id. It never
   * ends another user's session, so the id may come from the browser.
   */
  signOutDevice(request: Request, id: string): Promise<boolean> {
    return tell(undefined, async () => {
      const name = (await this.#namesOfUser(request)).find((each) => each === id);
      name && (await this.#sessions.delete(name));
      return !!name;
    });
  }

  async #namesOfUser({ session }: Request): Promise<Name[]> {
    this.#settings.requireUser("devices need");
    const owner = session && this.#settings.owner(session);
    if (owner === undefined) {
      throw Object.assign(new Error("nobody is logged in"), { status: 401, statusCode: 401, expose: true });
    }
    const all: Name[] = [];
    for await (const names of this.#texts.names(owner)) {
      all.push(...names);
    }
    return all;
  }

  /**
   * Ends the sessions of a login (`sid`), or all sessions of a user (`sub`). Pass the claims of a verified logout token
   * (OpenID Connect Back-Channel Logout 1.0).
   */
  async deleteByLogoutToken({ sid, sub }: { sid?: unknown; sub?: unknown }): Promise<void> {
    if (typeof sid !== "string" || !sid) {
      await tell(undefined, async () => this.#texts.deleteOwned(this.#settings.ownerToRevoke(sub)));
      return;
    }
    if (!this.#options.login) {
      throw new TypeError("deleteByLogoutToken needs the option `login`: new HoldfastStore({ login: (session) => … })");
    }
    await tell(undefined, () => this.#deleteAll(this.#sessions.ofLogin(sid)));
  }

  async #deleteAll(pages: AsyncIterable<Name[]>): Promise<void> {
    for await (const names of pages) {
      await Promise.all(names.map((name) => this.#sessions.delete(name)));
    }
  }

  /**
   * Copies the sessions of connect-redis into this store, with the lifetimes that they have in Redis. Call it once, while
   * no process of the application runs. `failed` has the reason for each session that couldn't be copied.
   */
  async importFromRedis(client: RedisClient, prefix: string = "sess:"): Promise<{ imported: number; failed: string[] }> {
    if ((await this.length()) > 0) {
      throw new Error("the store has sessions, and an import could undo logouts: if no user has used it yet, call `clear` first");
    }
    const result = { imported: 0, failed: [] as string[] };
    const skip = (error: unknown): void => {
      if (error instanceof HoldfastError && error.code !== "payload_too_large") {
        throw error;
      }
      result.failed.push(error instanceof SyntaxError ? "the value isn't JSON" : String(error));
    };
    for await (const page of redisSessions(client, prefix)) {
      await Promise.all(page.map(({ sid, text, ttl }) => this.#import(sid, text, ttl).then(() => result.imported++, skip)));
    }
    return result;
  }

  async #import(sid: string, text: string, remaining: number | undefined): Promise<void> {
    const session = (await (this.#options.serializer ?? JSON).parse(text)) as SessionData;
    // connect-redis extends a session without rewriting it, so the stored expiry may be long past.
    const ttl = remaining ?? (typeof this.#options.ttl === "function" ? 0 : (session.cookie?.originalMaxAge ?? 0) / 1000);
    const options = { ...this.#settings.saveOptions(session), ...(ttl && { ttl, most: ttl, expires: Date.now() + ttl * 1000 }) };
    const stored = this.#stored.ofOwner(sid, session, options.owner);
    await this.#sessions.save(sid, stored, { ...options, link: undefined }, {});
    options.link && (await this.#sessions.save(sid, stored, options, {})); // linking an existing item evicts no session
  }

  /**
   * Calls the callback with the result. While express-session ends a response, errors are ignored. All changes are
   * already saved by then: only an extension or the first save of an empty session can fail, and the visitor must still
   * get the page.
   */
  #tell(callback: Callback | null | undefined, call: () => Promise<void>): Promise<void> {
    const { ending } = this.#responses;
    return tell(callback, ending ? () => call().catch(() => {}) : call);
  }

  async #read(name: Name, listed = false): Promise<ListedSession | null> {
    const found = await this.#sessions.get(name);
    if (!found) {
      return null;
    }
    const id = listed ? this.#stored.idOf(name, found.session) : undefined;
    const session = await this.#stored.read(found.session);
    session === found.session || this.#sessions.passOn(found.session, session);
    if (session.cookie) {
      const expires = session.cookie.originalMaxAge === null ? session.cookie.expires : found.expires;
      session.cookie.expires = expires ? new Date(expires) : null;
    }
    return id === undefined ? session : Object.assign(session, { id });
  }

  async #save(how: "save" | "update", sid: string, session: SessionData, json?: string): Promise<void> {
    const options = this.#settings.saveOptions(session);
    if (options.ttl <= 0) {
      return this.destroy(sid);
    }
    const text = this.#stored.withId(json ?? this.#json(sid, session), sid, options.owner);
    if (!(await this.#renewals.save(session, options.owner, () => this.#sessions.write(how, sid, text, options, session)))) {
      this.#responses.drop(session); // it has ended, perhaps by a login
    }
  }

  /**
   * Reports whether a session must be saved before its response is sent. The result is false for a new session without
   * data, because express-session decides whether to save it. It is also false if only the encrypted id has changed, as
   * after a change of the secret: even if that cannot be saved, the visitor must get the page.
   */
  #unsaved(session: Request["session"]): boolean {
    return this.#sessions.differs(this.#json(session.id, session), session) ?? Object.keys(session).some((field) => field !== "cookie");
  }

  #json(sid: string, session: SessionData): string {
    return JSON.stringify(this.#stored.of(sid, session));
  }
}

/**
 * Runs a call, and passes its result to the callback and to the returned promise. If the callback throws, it is not
 * called again. express-session ignores the promise, so its rejection must not end the process.
 */
function tell<Result>(callback: Callback<Result> | null | undefined, call: () => Promise<Result>): Promise<Result> {
  const result = call().catch((error: unknown) => {
    throw failure(error);
  });
  const told = callback ?? (() => {});
  result.then(
    (value) => process.nextTick(told, null, value),
    (error) => process.nextTick(told, error),
  );
  return result;
}

/**
 * Replaces an error of the cluster. Express uses the `status` of an error for the response, and the status of a node is
 * not meant for browsers: a wrong service key must not look like a logout.
 */
function failure(error: unknown): unknown {
  if (!(error instanceof HoldfastError)) {
    return error;
  }
  const status = error instanceof UnavailableError ? 503 : error.code === "session_limit" ? 409 : 500;
  return Object.assign(new Error(`the session store failed: ${error.message}`, { cause: error }), { status, statusCode: status });
}
