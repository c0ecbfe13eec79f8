import type { SessionData } from "express-session";
import { HoldfastError, UnavailableError } from "../errors.js";
import { Recent } from "../recent.js";
import type { Fields, Sessions, Whose } from "../stores/sessions.js";
import { type Name, nameOf, type Texts } from "../stores/texts.js";
import { type Request, requestOf, type Responses } from "./response.js";
import type { Stored } from "./stored.js";

/** Seconds in which requests with a replaced id get no cookie: at most until the login's response, and after it. */
const markedSeconds = { untilResponse: 60, afterResponse: 5 };

/** Seconds for which a moved login waits for the first save under its new id. */
const movedSeconds = 300;

/** A linked login that a request has taken to a new id. */
interface Move {
  whose: Whose;
  /** When the request read the login, by the monotonic clock. */
  since: number;
  /** "moved": the new id has an empty session. "ended": the login ended before the request's first save. */
  state: "moved" | "saved" | "ended";
}

/**
 * The requests that call `regenerate`. A new id must not undo a logout, but the store learns only at the next save whether
 * the same user continues. So a linked login moves to the new id at once, and that save keeps, replaces, or ends it.
 */
export class Renewals {
  readonly #sessions: Sessions<Stored>;
  readonly #responses: Responses;
  /** Has an empty text for each id that was recently replaced. A new cookie for such an id would overwrite the login's. */
  readonly #marks: Texts;
  readonly #requests = new WeakMap<object, { move?: Move }>();
  /** The user whom a request may log in again, because that request has revoked the user's sessions. */
  readonly #spared = new WeakMap<object, string>();
  /** When `revokeAll` was last called for each user without a request. */
  readonly #revoked = new Recent<number>();

  constructor(sessions: Sessions<Stored>, responses: Responses, marks: Texts) {
    this.#sessions = sessions;
    this.#responses = responses;
    this.#marks = marks;
  }

  async isMarked(name: Name): Promise<boolean> {
    return !!(await this.#marks.get(name).catch(() => null));
  }

  /** Marks the id that the browser has sent as replaced. Errors are ignored, because the key may lack the namespace. */
  async begin(request: Request): Promise<void> {
    if (this.#requests.has(request)) {
      return;
    }
    const renewal: { move?: Move } = {};
    this.#requests.set(request, renewal);
    if (!this.#sessions.knows(request.session)) {
      return;
    }
    const old = await nameOf(request.sessionID);
    const isHeld = this.#responses.atEnd(request, () => this.#marks.touch(old, markedSeconds.afterResponse));
    this.#responses.ifNoCookie(request, async () => {
      // The browser goes on sending the old id, and must be able to get a session. It can't reach the moved login.
      const unreachable = renewal.move?.state === "moved" && nameOf(request.sessionID).then((name) => this.#sessions.delete(name));
      await Promise.all([this.#marks.delete(old), unreachable]);
    });
    await this.#marks.set(old, "", { ttl: markedSeconds[isHeld ? "untilResponse" : "afterResponse"] }).catch(() => {});
  }

  /**
   * Moves the request's login, if it's linked, to the empty session `next`. Reports whether that has deleted the old id.
   * `whoseOf` gets the session as it's stored.
   */
  async move(request: Request, next: Request["session"], fields: Fields, whoseOf: (stored: Stored) => Promise<Whose>): Promise<boolean> {
    const renewal = this.#requests.get(request)!;
    const linked = await this.#sessions.linked(request.session);
    const whose = linked && (renewal.move?.state === "moved" ? renewal.move.whose : await whoseOf(linked.stored));
    if (!whose?.link || next.id === request.sessionID) {
      return false;
    }
    const { since, replaces } = linked!;
    try {
      const link = { ...whose.link, replaces };
      const deleted = await this.#sessions.move(next.id, fields, { ...whose, link, ttl: movedSeconds, most: movedSeconds }, next);
      renewal.move = { whose, since, state: "moved" };
      return deleted;
    } catch (error) {
      if (!(error instanceof HoldfastError) || error instanceof UnavailableError) {
        throw error;
      }
      // After other rejections, such as `disk_low`, `regenerate` must still work as a logout.
      renewal.move = error.code === "not_found" ? { whose, since, state: "ended" } : undefined;
      return false;
    }
  }

  /** Calls `save` for a session of `owner`, unless that would undo a logout. Returns false if the session has ended. */
  async save(session: SessionData, owner: string | undefined, save: () => Promise<boolean>): Promise<boolean> {
    const request = requestOf(session);
    const move = this.#requests.get(request)?.move;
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
    const isSpared = continues && (this.#spared.get(request) === owner || (this.#revoked.get(owner) ?? -1) > move.since);
    return (!continues || isSpared) && save();
  }

  /**
   * Records that the application is revoking a user's sessions, as after a password change. `request` may log that user in
   * again. Without it, the caller is unknown, so all requests in progress may.
   */
  spare(owner: string, request: Request | undefined): void {
    request ? this.#spared.set(request, owner) : this.#revoked.set(owner, performance.now());
  }

  /** Makes the next save create the request's session again, if the request has regenerated it. */
  restart(request: Request): void {
    this.#requests.has(request) && this.#sessions.forget(request.session);
  }
}
