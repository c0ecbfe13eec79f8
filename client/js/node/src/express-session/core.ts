import type { SessionData } from "express-session";
import { isWorkers } from "../builtins.js";
import { VersionConflictError } from "../errors.js";
import { httpTransport } from "../http/index.js";
import type { Client } from "../items.js";
import type { Exchange } from "../options.js";
import { type Found, Sessions } from "../stores/sessions.js";
import { type Name, nameOf, Texts } from "../stores/texts.js";
import { Calls } from "./calls.js";
import { Move } from "./move.js";
import { OldStore, ttlOf } from "./old-store.js";
import { Pages, type Request, watchArrivals } from "./pages.js";
import { Renewals } from "./renewals.js";
import { Responses } from "./response.js";
import { SealedIds } from "./sealed-ids.js";
import { type HoldfastStoreOptions, Settings } from "./settings.js";
import { ownedMark, type Stored, StoredSessions } from "./stored.js";

const framework = "express-session";

const endedLogin =
  "a logged-in session wasn't saved, because a logout, a revocation, its expiry, or another request's `regenerate` had ended it. " +
  "To keep a user logged in while you end their other sessions, call `store.revokeOthers(request)`";

/** Other runtimes only emulate `node:http`, so they use their `fetch`. */
const defaultTransport = (): Exchange | undefined =>
  "Bun" in globalThis || "Deno" in globalThis || isWorkers() ? undefined : httpTransport();

/** The state of one store, and the reads and writes that all of its jobs share. */
export class Core {
  readonly options: HoldfastStoreOptions;
  readonly texts: Texts;
  readonly sessions: Sessions<Stored>;
  readonly stored: StoredSessions;
  readonly calls: Calls = new Calls((message) => this.texts.warn(message));
  readonly pages: Pages = new Pages();
  readonly responses: Responses = new Responses(this.pages, (session) => this.#unsaved(session));
  readonly renewals: Renewals;
  readonly settings: Settings;
  /** It's undefined without the option `from`. */
  readonly move: Move | undefined;
  /** Whether the application has set `ttl`. Otherwise, `options` has that of the store in `from`. */
  readonly hasOwnTtl: boolean;

  constructor(given: HoldfastStoreOptions) {
    const old = given.from && new OldStore(given.from);
    const ttl = given.ttl ?? (given.from && ttlOf(given.from));
    const options = { ...given, ttl, transport: given.transport ?? defaultTransport() };
    this.hasOwnTtl = given.ttl !== undefined;
    this.options = options;
    this.texts = new Texts(framework, options);
    const { namespace = framework, login } = options;
    const logins = { ...options, namespace: `${namespace}.sid` };
    this.sessions = new Sessions(this.texts, login && new Texts(framework, logins));
    this.stored = new StoredSessions(new SealedIds(this.texts.secrets), options.serializer, ownedMark(options));
    this.settings = new Settings(options, this.stored);
    const marks = this.texts.beside("holdfast.sign-ins");
    this.renewals = new Renewals(this.sessions, this.pages, this.settings, marks);
    this.move = old ? new Move(this, old, namespace, marks) : undefined;
    if (options.linkSessions) {
      watchArrivals();
    }
  }

  /** Runs a write after this process's earlier ones, and passes it on to the store in `from`. */
  write<Result>(sid: string, write: (hurry: Promise<void>) => Promise<Result>): Promise<Result> {
    const { move } = this;
    if (!move) {
      return this.calls.write(sid, write);
    }
    return this.calls.write(sid, async (hurry) => {
      const result = await write(hurry);
      await move.settle(sid, { extend: true }); // with `resave`, express-session never calls `touch`
      return result;
    });
  }

  /** Ends a session, also in the store in `from`. */
  end(name: Name): Promise<void> {
    return this.move ? this.move.end(name) : this.sessions.delete(name);
  }

  async read(name: Name, visitor?: Client): Promise<SessionData | null> {
    const found = await this.sessions.get(name, visitor);
    return found && this.restore(found);
  }

  /** Overwrites the stored session, or only its cookie, if `matches` accepts it. Returns false if it doesn't, or if none is stored. */
  async replace(
    sid: string,
    session: SessionData,
    matches: (stored: SessionData) => boolean,
    { onlyCookie, hurry }: { onlyCookie?: boolean; hurry?: Promise<void> },
  ): Promise<boolean> {
    for (;;) {
      const stored = await this.read(await nameOf(sid));
      if (!stored || !matches(stored)) {
        return false;
      }
      const next = onlyCookie ? { ...stored, cookie: session.cookie } : session;
      const options = this.settings.saveOptions(next, session);
      if (options.ttl <= 0) {
        await this.sessions.delete(await nameOf(sid));
        return true;
      }
      try {
        return await this.sessions.overwrite(stored, this.stored.fields(sid, next, options.owner), { ...options, hurry });
      } catch (error) {
        if (!(error instanceof VersionConflictError)) {
          throw error;
        }
      }
    }
  }

  /** Turns a stored session back into the one that was saved. */
  async restore(found: Found<Stored>): Promise<SessionData> {
    const session = await this.stored.read(found.session);
    if (session !== found.session) {
      this.sessions.passOn(found.session, session);
    }
    if (session.cookie) {
      const expires = session.cookie.originalMaxAge === null ? session.cookie.expires : found.expires;
      session.cookie.expires = expires ? new Date(expires) : null;
    }
    return session;
  }

  async save(how: "save" | "update", sid: string, session: SessionData, json?: string, ofRequest: SessionData = session): Promise<void> {
    const options = this.settings.saveOptions(session, ofRequest);
    if (options.ttl <= 0) {
      return this.write(sid, async () => this.sessions.delete(await nameOf(sid)));
    }
    const text = this.stored.withId(json ?? this.json(sid, session), sid, options.owner);
    const write = (hurry?: Promise<void>): Promise<boolean> => {
      const creating = how === "save" && this.move && !this.sessions.knows(session) ? this.move : undefined;
      const saved = this.sessions.write(how, sid, text, { ...options, hurry }, session);
      return creating ? saved.then(() => creating.noteCreated(sid)).then(() => saved) : saved;
    };
    if (how === "update") {
      if (!(await this.calls.afterWrites(sid, write))) {
        this.responses.dropped.add(session);
      }
    } else if (await this.write(sid, (hurry) => this.renewals.save(sid, session, options.owner, () => write(hurry)))) {
      this.responses.dropped.delete(session);
    } else {
      this.drop(session, options.owner);
    }
  }

  /** Records that a session wasn't saved because it has ended. */
  drop(session: SessionData, owner: string | undefined): void {
    if (owner !== undefined && !this.responses.dropped.has(session)) {
      this.texts.warn(endedLogin);
    }
    this.responses.dropped.add(session);
  }

  /**
   * Reports whether a session must be saved before its response is sent. The result is false for a new session without
   * data, because express-session decides whether to save it. It is also false if only the encrypted id has changed, as
   * after a change of the secret: even if that cannot be saved, the visitor must get the page.
   */
  #unsaved(session: Request["session"]): boolean {
    return this.sessions.differs(this.json(session.id, session), session) ?? Object.keys(session).some((field) => field !== "cookie");
  }

  json(sid: string, session: SessionData): string {
    return JSON.stringify(this.stored.of(sid, session));
  }
}
