import type { SessionData } from "express-session";
import { HoldfastError, UnavailableError } from "../errors.js";
import { Recent } from "../recent.js";
import type { Sessions, Whose } from "../stores/sessions.js";
import { type Name, nameOf, type Texts } from "../stores/texts.js";
import { type Request, requestOf, type Responses } from "./response.js";
import type { Settings } from "./settings.js";
import type { Stored } from "./stored.js";

/** Seconds in which requests with a replaced id get no cookie: at most until the login's response, and after it. */
const markedSeconds = { untilResponse: 60, afterResponse: 5 };

/** Seconds for which a moved login waits for the first save under its new id. */
const movedSeconds = 300;

/** Milliseconds after a read in which a save may still belong to the same request. */
const longestRequest = 300_000;

/** A linked login that a request has taken to a new id. */
export interface Move {
  whose: Whose;
  /** When the request read the login, by the monotonic clock. */
  since: number;
  /** "moved": the new id has an empty session. "ended": the login ended before the request's first save. */
  state: "moved" | "saved" | "ended";
}

/**
 * Keeps requests that overlap a login or a logout from undoing it. After `regenerate`, the store learns only at the next save
 * whether the same user continues. So a linked login moves to the new id at once, and that save keeps, replaces, or ends it.
 */
export class Renewals {
  readonly #sessions: Sessions<Stored>;
  readonly #responses: Responses;
  readonly #settings: Settings;
  /** Has an empty text for each id that was recently replaced. A new cookie for such an id would overwrite the login's. */
  readonly #marks: Texts;
  /** Whether each id without a session had a mark when it was last read. */
  readonly #marked = new Recent<boolean>(1000);
  /** The login that was last read under each id. Neither a logout nor a guest replaces an entry. */
  readonly logins: Recent<{ owner: string; read: number }> = new Recent(50_000);
  /** When `revokeAll` was last called for each user without a request. */
  readonly #revoked = new Recent<number>();

  constructor(sessions: Sessions<Stored>, responses: Responses, settings: Settings, marks: Texts) {
    this.#sessions = sessions;
    this.#responses = responses;
    this.#settings = settings;
    this.#marks = marks;
  }

  noteLogin(name: Name, session: SessionData): void {
    try {
      const owner = this.#settings.owner(session);
      owner !== undefined && this.logins.set(name, { owner, read: performance.now() });
    } catch {
      // The next save reports the error of the option `user`. A page that only reads must work.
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

  /** Marks the id that the browser has sent as replaced. Errors are ignored, because the key may lack the namespace. */
  async begin(request: Request): Promise<void> {
    const page = this.#responses.pageOf(request);
    const hasOldId = !page.isRenewed && this.#sessions.knows(request.session);
    page.isRenewed = true;
    if (!hasOldId) {
      return;
    }
    const old = await nameOf(request.sessionID);
    page.atEnd = () => this.#marks.touch(old, markedSeconds.afterResponse).catch(() => {});
    this.#responses.ifNoCookie(request, async () => {
      // The browser goes on sending the old id, and must be able to get a session. It can't reach the moved login.
      const unreachable = page.move?.state === "moved" && nameOf(request.sessionID).then((name) => this.#sessions.delete(name));
      await Promise.all([this.#marks.delete(old), unreachable]);
    });
    await this.#marks.set(old, "", { ttl: markedSeconds[page.state === "open" ? "untilResponse" : "afterResponse"] }).catch(() => {});
  }

  /** Moves the request's login, if it's linked, to `next`, whose stored form is `empty`. Reports whether that has deleted the old id. */
  async move(request: Request, next: Request["session"], empty: Stored): Promise<boolean> {
    const page = this.#responses.pageOf(request);
    const linked = await this.#sessions.linked(request.session);
    const whose = linked && (page.move?.state === "moved" ? page.move.whose : await this.#settings.whoseStored(linked.stored, next));
    if (!whose?.link || next.id === request.sessionID) {
      return false;
    }
    const { since, replaces } = linked!;
    try {
      const link = { ...whose.link, replaces };
      const deleted = await this.#sessions.move(next.id, empty, { ...whose, link, ttl: movedSeconds, most: movedSeconds }, next);
      page.move = { whose, since, state: "moved" };
      return deleted;
    } catch (error) {
      if (!(error instanceof HoldfastError) || error instanceof UnavailableError) {
        throw error;
      }
      // After other rejections, such as `disk_low`, `regenerate` must still work as a logout.
      page.move = error.code === "not_found" ? { whose, since, state: "ended" } : undefined;
      return false;
    }
  }

  /** Calls `save` for a session of `owner`, unless that would undo a logout. Returns false if the session has ended. */
  async save(session: SessionData, owner: string | undefined, save: () => Promise<boolean>): Promise<boolean> {
    const request = requestOf(session);
    const { move } = this.#responses.pageOf(request);
    if (!move || move.state === "saved" || session !== request.session) {
      return save();
    }
    if (move.state === "moved") {
      const saved = await save();
      move.state = saved ? "saved" : "ended";
      if (saved) {
        return true;
      }
      this.#sessions.forget(session);
    }
    const continues = owner !== undefined && owner === move.whose.owner;
    const isSpared = continues && (this.#responses.pageOf(request).spared === owner || (this.#revoked.get(owner) ?? -1) > move.since);
    return (!continues || isSpared) && save();
  }

  /**
   * Records that the application is revoking a user's sessions, as after a password change. `request` may log that user in
   * again. Without it, the caller is unknown, so all requests in progress may.
   */
  spare(owner: string, request: Request | undefined): void {
    request ? (this.#responses.pageOf(request).spared = owner) : this.#revoked.set(owner, performance.now());
  }

  /** Makes the next save create the request's session again, if the request has regenerated it. */
  restart(request: Request): void {
    this.#responses.pageOf(request).isRenewed && this.#sessions.forget(request.session);
  }
}
