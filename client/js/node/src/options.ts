import type { EventType } from "./types.js";

/** How to reach the cluster. */
export interface HoldfastOptions {
  /**
   * The address of each node, such as "192.0.2.1:8081", or of a load balancer. Separate several addresses by commas, or
   * pass an array. Default: HOLDFAST_ADDR, or http://127.0.0.1:8080.
   */
  addresses?: string | readonly string[] | undefined;
  /** The service key `hfk_…`. Default: HOLDFAST_KEY. */
  key?: string | undefined;
  /** Milliseconds for a call, including all attempts. Default: 10,000. */
  timeout?: number | undefined;
  /** Milliseconds for one attempt on one node. Default: 6,000, because a node answers within 5,000. */
  attemptTimeout?: number | undefined;
  /** Replaces the global `fetch`, for tests or for a custom HTTP agent. */
  fetch?: typeof globalThis.fetch | undefined;
  /** `httpTransport()` from `@holdfast/node/http`, which is faster than `fetch`. It's ignored if the option `fetch` is set. */
  transport?: Exchange | undefined;
  /**
   * Logs the client's warnings: that HOLDFAST_KEY is not set, that no node answers, that a safeguard for logins
   * can't work, that a store hasn't saved a login, and that a node hasn't confirmed a logout. Default: `console.warn`.
   */
  warn?: ((message: string) => void) | undefined;
}

/** Describes the browser on whose behalf a call is made, and sets defaults for the call. */
export interface Context {
  /**
   * The log index of an earlier write, received from another process or in a cookie of the browser. Reads include that
   * write.
   */
  index?: string | undefined;
  /** With "strong", reads also include the latest writes of other processes. This costs a request to the leader. */
  consistency?: "local" | "strong" | undefined;
  /** The IP address of the user, which the list of devices shows. */
  ip?: string | undefined;
  userAgent?: string | undefined;
  /**
   * "session" limits the call to the rights of the session's user, who cannot change protected keys. Use it to forward
   * a change that a browser has sent.
   */
  authority?: "session" | undefined;
  /** Aborts the call, including retries. */
  signal?: AbortSignal | undefined;
}

/** Options of one call. They take precedence over the `Context` that was given for all calls of an object. */
export interface CallOptions {
  signal?: AbortSignal | undefined;
  consistency?: "local" | "strong" | undefined;
}

/** Options of one write. */
export interface WriteOptions {
  signal?: AbortSignal | undefined;
  /**
   * Writes with the same key are executed once, even if different processes send them. Default: a random key for each
   * call.
   */
  idempotencyKey?: string | undefined;
}

export interface CreateContext extends Context {
  /** The token that the browser has sent. Its session ends when the new one begins. */
  replaces?: string | undefined;
  idempotencyKey?: string | undefined;
}

export interface UpdateOptions extends WriteOptions {
  /**
   * The version that the patch is based on. If the session has another version, the call throws a VersionConflictError.
   */
  ifMatch?: number | undefined;
  /** Whether a write with the session's token resets its idle timeout. Default: true. */
  touch?: boolean | undefined;
}

export interface GetOptions extends CallOptions {
  /** Whether the read resets the idle timeout of the session. Default: true. */
  touch?: boolean | undefined;
}

export interface PageOptions extends CallOptions {
  limit?: number | undefined;
  /** The value of `next` in the previous page. */
  cursor?: string | undefined;
}

export interface HistoryOptions extends CallOptions {
  limit?: number | undefined;
  /** The id of an event. The page begins after it. */
  after?: string | undefined;
}

export interface FollowOptions {
  /** The id of the last event received. The stream continues after it. */
  lastEventId?: string | undefined;
  signal?: AbortSignal | undefined;
}

export interface RevokeAllOptions extends WriteOptions {
  /** With "all", the result also names the nodes that have applied the logout, and those that could not be reached. */
  wait?: "all" | undefined;
}

/** Selects events. Without a filter, all events are returned. null and "" throw. */
export interface EventFilter {
  /** Omit it for all users. `undefined` throws. */
  userId?: string;
  /** Omit it for all sessions. `undefined` throws. */
  sessionId?: string;
  type?: EventType | undefined;
}

/**
 * Sends one request to a node, and returns the whole response. It passes `onAbort` a function that makes it give up.
 * That function gets the argument `false` if the caller merely lost interest.
 */
export type Exchange = (
  node: string,
  request: { method: string; path: string; headers: Record<string, string>; body?: string | Uint8Array | undefined },
  onAbort: (abort: () => void) => void,
) => Promise<{ status: number; headers: Record<string, unknown>; body: Uint8Array }>;
