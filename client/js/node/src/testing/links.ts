import type { Call } from "./call.js";
import type { KeptItem } from "./items.js";
import type { Sessions } from "./sessions.js";

/** Ties the items of the in-memory cluster to its sessions. */
export class Links {
  readonly #sessions: Sessions;

  constructor(sessions: Sessions) {
    this.#sessions = sessions;
  }

  hasEnded({ session }: KeptItem): boolean {
    return !!session && !this.#sessions.byId(session.id);
  }

  /** Keeps, ends, or creates the session of an item that a put has stored in place of `before`. */
  put(call: Call, name: string, before: KeptItem | undefined, item: KeptItem): void {
    const login = new URLSearchParams(call.header("holdfast-login") ?? "");
    const user = login.get("user");
    const sameOwner = before?.owner === item.owner;
    if (sameOwner && before.session && (!user || user === before.session.user_id)) {
      item.session = before.session;
    } else {
      this.end(before, user ? "replaced" : "logout");
      item.session = user ? this.#sessions.link(name.split("/")[0]!, login, call.client, sameOwner && !before.session) : undefined;
    }
    this.follow(call, item);
  }

  /** Gives an item's session the item's expiry. */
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
