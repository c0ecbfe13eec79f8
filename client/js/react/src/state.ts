import type { SessionError } from "./request.js";
import type { Patch, Session, SessionData } from "./session.js";

/** The result of `useSession`. Once you have checked `status`, TypeScript knows the types of the other members. */
export type SessionState<Data extends object = SessionData> = Known<Data> & Freshness & Actions<Data>;

/**
 * The status and the session. While the status is "unauthenticated", nobody is signed in, but a guest may have an
 * anonymous session.
 */
export type Known<Data extends object = SessionData> =
  | { status: "loading"; session: null; expiresIn: null }
  | { status: "authenticated"; session: Session<Data> & { user_id: string }; expiresIn: number }
  | { status: "unauthenticated"; session: (Session<Data> & { user_id: null }) | null; expiresIn: number | null };

export interface Freshness {
  /** The error of the last attempt to read the session, or null if it succeeded. */
  error: SessionError | null;
  /** Whether the last attempt to read the session failed. The old session stays visible, and the read is retried. */
  isStale: boolean;
  /** Whether a request for the session is in progress. */
  isRefreshing: boolean;
}

/** These functions are the same objects in each render, so they can be dependencies of an effect. */
export interface Actions<Data extends object = SessionData> {
  /**
   * Changes `data`. When the promise resolves, the new session is visible, and every later request reads it. Rejects
   * with a SessionError if the change failed, or if its result is unknown. `ifMatch` is the version that the patch is
   * based on. If the session has another version, the call rejects with `version_conflict`.
   */
  update(patch: Patch<Data>, options?: { ifMatch?: number | undefined }): Promise<Session<Data>>;
  /** Reads the session again, including the latest writes of other processes. Never rejects: errors are in `error`. */
  update(): Promise<Session<Data> | null>;
  /** Another name for `update`. */
  updateSession: Actions<Data>["update"];
  /** Resets the idle timeout, up to the absolute expiry. Resolves to null if the session has ended. Never rejects. */
  refresh(): Promise<Session<Data> | null>;
  /** Ends the session in all tabs. Rejects if that fails: the user may then still be signed in. */
  signOut(): Promise<void>;
  /**
   * Ends the user's sessions on all devices. Also rejects if this session has already ended: the other sessions then
   * continue.
   */
  signOutEverywhere(): Promise<void>;
}
