import type { SessionData } from "express-session";
import { Recent } from "../recent.js";
import type { Name } from "../stores/texts.js";

/** Milliseconds after a read in which a save may still belong to the same request. */
const longestRequest = 300_000;

/**
 * The login that was last read under each id. Some middleware saves a new object at the end of each request. If that object
 * has the same user, it continues the login, and must not create it again. Neither a logout nor a guest replaces an entry.
 */
export class RecentLogins {
  readonly #logins = new Recent<{ owner: string; read: number }>(50_000);
  readonly #owner: (session: SessionData) => string | undefined;

  constructor(owner: (session: SessionData) => string | undefined) {
    this.#owner = owner;
  }

  note(name: Name, session: SessionData): void {
    try {
      const owner = this.#owner(session);
      owner !== undefined && this.#logins.set(name, { owner, read: performance.now() });
    } catch {
      // The next save reports the error of the option `user`. A page that only reads must work.
    }
  }

  continues(name: Name, session: SessionData): boolean {
    const login = this.#logins.get(name);
    return !!login && login.owner === this.#owner(session) && performance.now() - login.read < longestRequest;
  }
}
