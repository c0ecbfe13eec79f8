import type { Call } from "./call.js";
import type { KeptItems } from "./items.js";
import type { Log } from "./log.js";
import type { Session } from "../types.js";
import type { Sessions } from "./sessions.js";

/** The data of the in-memory cluster, which its routes read and change. */
export interface State {
  readonly log: Log;
  readonly sessions: Sessions;
  readonly items: KeptItems;
}

export type Body = object | Uint8Array | ReadableStream<Uint8Array>;

/** The response of a route. */
export interface Reply {
  status?: number;
  headers?: Record<string, string>;
  body?: Body | Promise<Body>;
}

/** Returns the response with a session, and with its token if that's new. */
export const withSession = (session: Session, token?: string, status: number = 200): Reply => ({
  status,
  headers: { ETag: `"${session.version}"` },
  body: { token, session },
});

/** A route. In its path, "*" is any segment, and `answer` receives these segments. A slash at the end is optional. */
export type Route = [method: string, path: string, answer: (call: Call, ...parts: string[]) => Reply];

/** Returns the requested page of a list. The cursor is the name of the last entry of the previous page. */
export function page<Entry>(
  call: Call,
  all: Entry[],
  name: (entry: Entry) => string,
  show: (part: Entry[]) => object,
  limit: number = call.limit(50, 200),
): Reply {
  const cursor = call.query("cursor");
  const from = cursor === undefined ? 0 : all.findIndex((entry) => name(entry) === cursor) + 1;
  const part = all.slice(from, from + limit);
  return { body: { ...show(part), ...(from + limit < all.length && { next: name(part.at(-1)!) }) } };
}
