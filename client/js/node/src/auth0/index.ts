/** A session store for @auth0/nextjs-auth0, version 4. */
import type {
  LogoutToken,
  SessionConfiguration,
  SessionData,
  SessionDataStore,
} from "@auth0/nextjs-auth0/types" with { "resolution-mode": "import" };
import type { StoreOptions } from "../stores/options.js";
import { profileOf, type ProfileOption } from "../stores/profile.js";
import { type SaveOptions, Sessions } from "../stores/sessions.js";
import { type Name, nameOf, type SecretSource, Texts } from "../stores/texts.js";

export type { StoreOptions };

export interface HoldfastStoreOptions extends StoreOptions {
  /**
   * The secret that encrypts the stored sessions, which contain tokens of users. Default: AUTH0_SECRET. One of the two
   * must be set.
   */
  secret?: StoreOptions["secret"];
  /** The option `session` of `Auth0Client`, which sets the lifetime of sessions. Omit it if `Auth0Client` has none. */
  session?: Pick<SessionConfiguration, "rolling" | "inactivityDuration" | "absoluteDuration"> | undefined;
  /**
   * With `linkSessions`, returns the user's email address and name, by which operators find the person. Never return an
   * address that isn't verified: a user could pose as someone else to support staff.
   */
  profile?: ProfileOption<SessionData> | undefined;
}

const environment: SecretSource = {
  hint: "set AUTH0_SECRET, or give the store a secret",
  read: ({ AUTH0_SECRET }) => [AUTH0_SECRET],
};

/** Stores the sessions of `Auth0Client` in a Holdfast cluster, and ends them when Auth0 sends a logout token. */
export class HoldfastStore implements SessionDataStore {
  /** The sessions: items whose owner is the user. */
  readonly #texts: Texts;
  readonly #sessions: Sessions<SessionData>;
  readonly #lifetimes: Required<NonNullable<HoldfastStoreOptions["session"]>>;
  readonly #links: boolean;
  readonly #profile: HoldfastStoreOptions["profile"];

  constructor({ session = {}, ...options }: HoldfastStoreOptions = {}) {
    const namespace = options.namespace ?? "auth0";
    this.#texts = new Texts(namespace, options, environment);
    const logins = { ...options, namespace: `${namespace}.sid` };
    this.#sessions = new Sessions(this.#texts, new Texts(namespace, logins, environment));
    const { rolling = true, inactivityDuration = 86_400, absoluteDuration = 3 * 86_400 } = session;
    this.#links = !!options.linkSessions;
    this.#profile = options.profile;
    this.#lifetimes = { rolling, inactivityDuration, absoluteDuration };
  }

  async get(id: string): Promise<SessionData | null> {
    const session = await this.#read(await nameOf(id));
    // Auth0 later passes a shallow copy of this session to `update`. The copy contains the same objects, so register
    // them: `update` recognises the copy by them.
    Object.values(session ?? {}).forEach((part) => isObject(part) && this.#sessions.passOn(session!, part));
    return session;
  }

  async set(id: string, session: SessionData): Promise<void> {
    // The empty object, as the last argument, makes `save` write all fields, not only those that have changed since
    // this process read the session.
    await this.#sessions.save(id, session, { ...this.#saving(session), login: session.internal.sid }, {});
  }

  /**
   * Writes only the fields that the request has changed. A request that only extends the session therefore does not
   * overwrite tokens that another request has renewed. Returns false if the session has ended.
   */
  update(id: string, session: SessionData): Promise<boolean> {
    const from = Object.values(session).find((part): part is object => isObject(part) && this.#sessions.knows(part));
    return this.#sessions.update(id, session, this.#saving(session), from);
  }

  async delete(id: string): Promise<void> {
    await this.#sessions.delete(await nameOf(id));
  }

  /**
   * Ends the session of a login (`sid`), or all sessions of a user (`sub`). Applications can call it to log a user out
   * on all devices. With `iss`, only sessions of that issuer end.
   */
  async deleteByLogoutToken({ iss, sid, sub }: LogoutToken): Promise<void> {
    if (!sid && !sub) {
      throw new TypeError("deleteByLogoutToken needs `sub`, the id of a user, or `sid`, the id of a login");
    }
    for await (const names of sid ? this.#sessions.ofLogin(sid) : this.#texts.names(sub)) {
      await Promise.all(
        names.map(async (name) => {
          const session = await this.#read(name);
          if (session && (!iss || iss === (issuerOf(session) ?? iss)) && (!sub || sub === session.user.sub)) {
            await this.#sessions.delete(name);
          }
        }),
      );
    }
  }

  async #read(name: Name): Promise<SessionData | null> {
    return (await this.#sessions.get(name))?.session ?? null;
  }

  #saving(session: SessionData): SaveOptions {
    const { internal, user } = session;
    const profile = this.#profile && (() => profileOf(this.#profile, session));
    const link = this.#links ? { user: user.sub, iss: issuerOf(session), sub: user.sub, sid: internal.sid, profile } : undefined;
    const { rolling, inactivityDuration, absoluteDuration } = this.#lifetimes;
    const lifetime = rolling ? inactivityDuration : absoluteDuration;
    const most = this.#remaining(internal.createdAt);
    return { ttl: rolling ? Math.min(inactivityDuration, most) : most, most, lifetime, owner: user.sub, link };
  }

  /** Returns the seconds until the absolute expiry of a session. */
  #remaining(createdAt: number): number {
    return createdAt + this.#lifetimes.absoluteDuration - Date.now() / 1000;
  }
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

/**
 * Returns the issuer of a login. It may differ between logins of one user, because an Auth0 tenant can have several
 * domains.
 */
function issuerOf({ internal, tokenSet }: SessionData): string | undefined {
  const payload = tokenSet.idToken?.split(".")[1]?.replace(/-/g, "+").replace(/_/g, "/");
  return internal.mcd?.issuer ?? (payload && (JSON.parse(atob(payload)) as { iss?: string }).iss);
}
