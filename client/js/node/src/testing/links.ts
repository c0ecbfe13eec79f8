import type { Call } from "./call.js";
import type { ItemStore, KeptItem } from "./kept-item.js";
import { notFound, versionConflict } from "./refusal.js";
import type { Kept, Sessions } from "./sessions.js";

/** Milliseconds for which a replaced item stays if the put names no session. */
const replacedTime = 60_000;

/** Ties the items of the in-memory cluster to its sessions. */
export class Links {
  readonly #sessions: Sessions;

  constructor(sessions: Sessions) {
    this.#sessions = sessions;
  }

  hasEnded({ session }: KeptItem): boolean {
    return !!session && !this.#sessions.byId(session.id);
  }

  /** Stores an item, and keeps, moves, ends, or creates its session. Also reports whether the put has continued `session`. */
  put(call: Call, items: ItemStore, name: string, content: Omit<KeptItem, "version" | "ends">, ttl: number): [KeptItem, boolean] {
    const login = new URLSearchParams(call.header("holdfast-login") ?? "");
    const [user, replaces, id] = [login.get("user"), login.get("replaces"), login.get("session")];
    const store = name.split("/")[0]!;
    const continued = id ? this.#sessions.byId(id) : undefined;
    let before = items.get(name);
    const replaced = replaces && !before ? items.get(`${store}/${replaces}`) : undefined;
    if (id ? continued?.store !== store : replaces && !before && !replaced) {
      throw notFound(); // a new key must not undo a logout
    }
    if (continued && before && before.session !== continued) {
      throw versionConflict();
    }
    const left = !continued || replaced?.session === continued ? replaced : undefined; // another request may have moved it
    before ??= left;

    const item = items.set(name, content, ttl);
    const sameOwner = before?.owner === item.owner;
    if (sameOwner && before!.session && (!user || user === before!.session.user_id)) {
      item.session = before!.session;
    } else {
      this.end(before, user ? "replaced" : "logout");
      item.session = user ? this.#sessions.link(store, user, call.client, sameOwner && !before!.session) : undefined;
    }
    if (item.session && !before && continued?.user_id === user) {
      Object.assign(item.session, { auth: continued.auth, choices: continued.choices });
    }
    item.session && update(item.session, login);
    if (left) {
      Object.assign(left, { session: undefined, ends: continued ? 0 : Math.min(left.ends, item.ends - ttl * 1000 + replacedTime) });
    }
    this.follow(call, item);
    return [item, !!continued];
  }

  /** Records a use of an item's session, and gives it the item's expiry. */
  follow(call: Call, { session, ends }: KeptItem): void {
    if (session) {
      this.#sessions.touch(session, call.client);
      Object.assign(session, { ends, idle: ends - session.active });
    }
  }

  end(item: KeptItem | undefined, reason: string): void {
    item?.session && this.#sessions.revoke([item.session], reason);
  }
}

/** Gives a session the provider's claims and the profile in Holdfast-Login. Invalid values of the profile are dropped. */
function update(session: Kept, login: URLSearchParams): void {
  if (login.get("iss")) {
    session.auth = { ...session.auth, issuer: login.get("iss"), subject: login.get("sub") || null, sid: login.get("sid") || null };
  }
  const valid = (field: string): string => {
    const text = login.get(field)?.trim() ?? "";
    return new TextEncoder().encode(text).length > 256 || /\p{Cc}/u.test(text) ? "" : text;
  };
  if (login.has("email") || login.has("name")) {
    const [email, name] = [valid("email"), valid("name")];
    session.choices = email || name ? { app: null, email: email || null, ...(name && { name }), groups: [] } : {};
  }
}
