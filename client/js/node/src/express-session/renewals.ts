import type { SessionData } from "express-session";
import { HoldfastError, UnavailableError } from "../errors.js";
import { Recent } from "../recent.js";
import type { Sessions } from "../stores/sessions.js";
import { type Name, nameOf, type Texts } from "../stores/texts.js";
import { type Page, type Pages, type Request, requestOf } from "./pages.js";
import type { Settings } from "./settings.js";
import type { Stored } from "./stored.js";

/** Seconds in which requests with a replaced id get no cookie: at most until the login's response, and after it. */
const markedSeconds = { untilResponse: 60, afterResponse: 5 };

/** Seconds for which a moved login waits for the first save under its new id. */
const movedSeconds = 300;

/** Milliseconds after a read in which a save may still belong to the same request. */
const longestRequest = 300_000;

/**
 * Keeps requests that overlap a login or a logout from undoing it. After `regenerate`, the store learns only at the next save
 * whether the same user continues. So a linked login moves to the new id at once, and that save keeps, replaces, or ends it.
 *
 * A request can't save a linked login that has ended since it read it, under any id. The exception is a request that has itself
 * ended that user's sessions: it may log in again under a new id.
 */
export class Renewals {
  readonly #sessions: Sessions<Stored>;
  readonly #pages: Pages;
  readonly #settings: Settings;
  /** Has an empty text for each id that was recently replaced. A new cookie for such an id would overwrite the login's. */
  readonly #marks: Texts;
  /** Whether each id without a session had a mark when it was last read. */
  readonly #marked = new Recent<boolean>(1000);
  /** The login that was last read under each id. Neither a logout nor a guest replaces an entry. */
  readonly logins: Recent<{ owner: string; read: number }> = new Recent(50_000);
  /** When an unknown request last ended sessions of each user. */
  readonly #revoked = new Recent<number>();

  constructor(sessions: Sessions<Stored>, pages: Pages, settings: Settings, marks: Texts) {
    this.#sessions = sessions;
    this.#pages = pages;
    this.#settings = settings;
    this.#marks = marks;
  }

  noteLogin(name: Name, session: SessionData): void {
    const owner = this.#settings.ownerIfValid(session);
    if (owner !== undefined) {
      this.logins.set(name, { owner, read: performance.now() });
    }
  }

  /** Reports whether a new object has the user who was just read under its id. Some middleware saves such copies. */
  continuesLogin(name: Name, session: SessionData): boolean {
    const login = this.logins.get(name);
    return !!login && login.owner === this.#settings.owner(session) && performance.now() - login.read < longestRequest;
  }

  async noteMissing(sid: string, name: Name): Promise<void> {
    this.#marked.set(sid, !!(await this.#marks.get(name).catch(() => null)));
  }

  /** Reports whether a request has no session because `regenerate` has just replaced its id. */
  isLate(request: Request): boolean {
    return !request.session && !!this.#marked.get(request.sessionID);
  }

  /** Reports whether an id has only the moved login of a request. To that request, the session isn't saved yet. */
  isMovedTo(sid: string, request: Request | undefined): boolean {
    return request?.sessionID === sid && !!this.#pages.of(request).moved;
  }

  /** Ends the session `old`, but moves a linked login to `next`, whose stored form is `empty`. */
  async renew(request: Request, old: { session: Request["session"]; sessionID: string }, next: Request["session"], empty: Stored): Promise<void> {
    const page = this.#pages.of(request);
    const name = await nameOf(old.sessionID);
    const hasBrowsersId = !page.isRenewed && this.#sessions.knows(old.session);
    page.isRenewed = true;
    if (hasBrowsersId && !request.res?.headersSent) {
      await this.#mark(request, old.sessionID, name);
    }
    const hasMoved = old.session && next.id !== old.sessionID && (await this.#move(page, old.session, next, empty));
    if (!hasMoved) {
      await this.#sessions.delete(name);
    }
  }

  /** Marks the id that the browser has sent as replaced. Errors are ignored, because the key may lack the namespace. */
  async #mark(request: Request, oldId: string, name: Name): Promise<void> {
    const page = this.#pages.of(request);
    const ttl = page.state === "open" ? markedSeconds.untilResponse : markedSeconds.afterResponse;
    const marked = this.#marks.set(name, "", { ttl }).catch(() => {});
    page.beforeResponse = async (sid) => {
      if (sid !== undefined && sid !== oldId) {
        void this.#marks.touch(name, markedSeconds.afterResponse).catch(() => {});
        return;
      }
      // The browser goes on sending the old id, and must be able to get a session. It can't reach the moved login.
      await marked;
      const unreachable = page.moved && sid === undefined && this.#sessions.delete(await nameOf(request.sessionID));
      await Promise.allSettled([this.#marks.delete(name), unreachable]);
    };
    await marked;
  }

  /** Moves the login of `old` if it's linked, and reports whether that has deleted the old id. */
  async #move(page: Page, old: object, next: Request["session"], empty: Stored): Promise<boolean> {
    const linked = await this.#sessions.linked(old);
    const whose = linked && (page.moved ?? (await this.#settings.whoseStored(linked.stored, next)));
    page.moved = undefined;
    if (!linked || !whose?.link) {
      return false;
    }
    try {
      const link = { ...whose.link, profile: undefined, replaces: linked.replaces }; // the login keeps its profile
      const deleted = await this.#sessions.move(next.id, empty, { ...whose, link, ttl: movedSeconds, most: movedSeconds }, next);
      page.moved = whose;
      page.owner = whose.owner;
      return deleted;
    } catch (error) {
      if (!(error instanceof HoldfastError) || error instanceof UnavailableError) {
        throw error;
      }
      if (error.code === "not_found") {
        noteEnded(page, whose.owner);
      }
      return false; // after other rejections, such as `disk_low`, `regenerate` must still work as a logout
    }
  }

  /** Calls `write` for a session of `owner`, unless that would undo a logout. Returns false if the session has ended. */
  async save(sid: string, session: SessionData, owner: string | undefined, write: () => Promise<boolean>): Promise<boolean> {
    const request = requestOf(session);
    const page = this.#pages.of(request);
    if (!page.newIds?.has(sid)) {
      const wasLinked = this.#sessions.isLinked(session);
      const saved = await write();
      if (wasLinked && !this.#sessions.isLinked(session)) {
        noteEnded(page, owner); // the write was merged with another request's logout
      }
      return saved;
    }
    if (this.#mustStayEnded(page, owner)) {
      return false;
    }
    if (page.isSpared && sid === request.sessionID) {
      this.#sessions.forget(session);
    }
    let saved = await write();
    if (sid !== request.sessionID) {
      return saved;
    }
    if (!saved) {
      // The id has ended before the browser got it, so it can start over with anything but the login that it had.
      noteEnded(page, page.owner);
      this.#sessions.forget(session);
      saved = !this.#mustStayEnded(page, owner) && (await write());
    }
    page.moved = undefined;
    page.owner = owner;
    return saved;
  }

  /** Reports whether the login of `owner` has ended since the request read it. */
  hasEnded(request: Request, owner: string): boolean {
    return !!this.#pages.of(request).ended?.has(owner);
  }

  #mustStayEnded(page: Page, owner: string | undefined): boolean {
    if (owner === undefined || !page.ended?.has(owner) || page.revoked?.has(owner)) {
      return false;
    }
    return (this.#revoked.get(owner) ?? -Infinity) < page.since;
  }

  /** Lets the request that ends a user's sessions log that user in again. If it's unknown, all requests in progress may. */
  spare(owner: string, request: Request | undefined): void {
    if (!request) {
      this.#revoked.set(owner, performance.now());
      return;
    }
    const page = this.#pages.of(request);
    page.revoked = new Set(page.revoked).add(owner);
  }

  /** Makes the next save create the request's session again, if the request has regenerated it. Reports whether it has. */
  restart(request: Request): boolean {
    const { isRenewed = false } = this.#pages.of(request);
    if (isRenewed) {
      this.#sessions.forget(request.session);
    }
    return isRenewed;
  }
}

function noteEnded(page: Page, owner: string | undefined): void {
  if (owner !== undefined) {
    page.ended = new Set(page.ended).add(owner);
  }
}
