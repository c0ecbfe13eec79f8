/** The secondary storage of better-auth: for sessions, one-time codes and rate limits. */
import type { BetterAuthOptions } from "better-auth" with { "resolution-mode": "import" };
import { VersionConflictError } from "../errors.js";
import type { StoreOptions } from "../stores/options.js";
import { longestLife, type Name, nameOf, type SecretSource, type Text, Texts } from "../stores/texts.js";
import { Recent } from "../recent.js";
import { adoptAll, type Linking, loginIn, type ProfileOf } from "./logins.js";
import { environment, secretsOf, type VersionedSecret } from "./secrets.js";
import { SessionLists } from "./session-lists.js";

export type { VersionedSecret };

export interface HoldfastStorageOptions extends StoreOptions {
  /**
   * The secret that encrypts the stored values, which contain tokens. Use the same one as in the option `secret` of
   * betterAuth. `withHoldfast` copies that option; `holdfastStorage` cannot read it. Default: BETTER_AUTH_SECRETS,
   * BETTER_AUTH_SECRET or AUTH_SECRET.
   */
  secret?: StoreOptions["secret"];
  /** The option `secrets` of betterAuth. These secrets take precedence over `secret`. */
  secrets?: readonly VersionedSecret[] | undefined;
  /**
   * With `linkSessions`, returns the user's email address and name, by which operators find the person. Never return an
   * address that isn't verified: a user could pose as someone else to support staff.
   */
  profile?: ProfileOf | undefined;
}

/** The interface that better-auth requires of `secondaryStorage`. Times to live are in seconds. */
export interface HoldfastStorage {
  get(key: string): Promise<string | null>;
  getAndDelete(key: string): Promise<string | null>;
  increment(key: string, ttl: number): Promise<number>;
  set(key: string, value: string, ttl?: number): Promise<void>;
  delete(key: string): Promise<void>;
}

/**
 * Adds the storage to the options of betterAuth, and encrypts the stored values with the secret in these options:
 * `betterAuth(withHoldfast({ secret, database }))`. Secrets in the second argument take precedence.
 */
export function withHoldfast<Options extends BetterAuthOptions>(
  options: Options,
  storage: HoldfastStorageOptions = {},
): Omit<Options, "secondaryStorage"> & { secondaryStorage: HoldfastStorage } {
  if (options.secondaryStorage) {
    throw new TypeError("withHoldfast sets `secondaryStorage`: remove that option of betterAuth");
  }
  const { storeSessionInDatabase } = options.session ?? {};
  if (storage.linkSessions && storeSessionInDatabase) {
    throw new TypeError("linkSessions can't end sessions that the database has, too: remove `storeSessionInDatabase`");
  }
  const source: SecretSource = {
    hint: "set BETTER_AUTH_SECRET, or the option `secret` of betterAuth",
    read: (env) => [...given(storage), ...secretsOf(options, env)],
  };
  const texts = new Texts("better-auth", { ...storage, secret: undefined }, source);
  const links = storage.linkSessions ? { texts, profile: storage.profile } : undefined;
  const secondaryStorage = storageOf(texts, links);
  links && linking.set(secondaryStorage, links);
  return { ...options, secondaryStorage };
}

const linking = new WeakMap<object, Linking>();

/** Links the logins from before `linkSessions` was set, and returns the number of all logins: `adoptSessions(auth.options)`. */
export async function adoptSessions({ secondaryStorage }: Pick<BetterAuthOptions, "secondaryStorage">): Promise<number> {
  const links = secondaryStorage && linking.get(secondaryStorage);
  if (!links) {
    throw new TypeError("adoptSessions needs options from `withHoldfast(…, { linkSessions: true })`");
  }
  return adoptAll(links);
}

/**
 * Returns a storage that reads its secret from the environment: `betterAuth({ secondaryStorage: holdfastStorage() })`.
 */
export function holdfastStorage(options: HoldfastStorageOptions = {}): HoldfastStorage {
  if (options.linkSessions) {
    throw new TypeError("linkSessions must check the options of betterAuth: use `withHoldfast` instead of `holdfastStorage`");
  }
  const secret = given(options);
  return storageOf(new Texts("better-auth", { ...options, secret: secret.length > 0 ? secret : undefined }, environment));
}

const given = ({ secret, secrets = [] }: HoldfastStorageOptions): string[] => [
  ...secrets.map(({ value }) => value),
  ...[secret ?? []].flat(),
];

function storageOf(texts: Texts, links?: Linking): HoldfastStorage {
  const sessions = new SeenSessions();
  const lists = new SessionLists(texts);
  // A plain object, because better-auth calls the functions without `this`.
  return {
    async get(key) {
      const name = await nameOf(key);
      const kept = await texts.get(name);
      const text = kept && unmarked(kept.text);
      sessions.note(name, key, text);
      if (kept && kept.text !== text) {
        await renew(texts, name, kept);
      }
      return text;
    },
    async getAndDelete(key) {
      const text = await texts.take(await nameOf(key));
      return text && unmarked(text);
    },
    increment: async (key, ttl) => texts.increment(await nameOf(key), ttl),
    async set(key, value, ttl) {
      if (lists.has(key)) {
        return lists.merge(key, value);
      }
      const name = await nameOf(key);
      if (ttl !== undefined && ttl <= 0) {
        return texts.delete(name);
      }
      const text = ttl === undefined ? value + withoutEnd : value;
      try {
        const login = links && (await loginIn(name, value, links.profile));
        await texts.set(name, text, { ttl: ttl ?? longestLife, login, ifMatch: sessions.has(name) ? "*" : undefined });
        sessions.note(name, key, value);
      } catch (error) {
        // A conflict means that the user has logged out during this request. The session must stay ended.
        if (!(error instanceof VersionConflictError)) {
          throw error;
        }
      }
    },
    async delete(key) {
      if (lists.has(key)) {
        // This key contains the list of a user's sessions. better-auth deletes it when the last session in it ends, but
        // another login may have just added one. So `merge` removes only the sessions that have ended.
        return lists.merge(key);
      }
      await texts.delete(await nameOf(key));
      await lists.end(key);
    },
  };
}

/**
 * This text is appended to a value that was set without a time to live. Every item expires, so reading a value with
 * this ending extends its expiry. The text is white space, which JSON allows at the end.
 */
const withoutEnd = "\n\t\n";

const unmarked = (text: string): string => (text.endsWith(withoutEnd) ? text.slice(0, -withoutEnd.length) : text);

/** Extends a value without a time to live to the maximum lifetime, at most once a day. */
async function renew(texts: Texts, name: Name, { ttl }: Text): Promise<void> {
  if (ttl < longestLife - 86_400) {
    await texts.touch(name, longestLife).catch(() => {}); // the next read tries again
  }
}

/**
 * Remembers the sessions that this process has read or written. better-auth calls `set` both for new and for changed
 * sessions. If `has` returns true, the session is a changed one. It must then only be written if it still exists,
 * because the user may have logged out in the meantime.
 */
class SeenSessions {
  readonly #names = new Recent<true>();

  has(name: Name): boolean {
    return this.#names.has(name);
  }

  /**
   * Remembers `name` if `text` is a session, that is, if it contains the key of the session as `token`. Other values
   * are not remembered, because better-auth may create them again after they have expired.
   */
  note(name: Name, token: string, text: string | null): void {
    if (text?.includes(`"token":${JSON.stringify(token)}`)) {
      this.#names.set(name, true);
    }
  }
}
