import type { SessionEvent } from "../types.js";
import type { Call } from "./call.js";
import { type Filter, isInHistory, type Log } from "./log.js";
import { page, type Reply, type Route, type State } from "./route.js";

/** The routes for events and statistics, as in docs/openapi.yaml. */
export function eventRoutes({ log, sessions, items }: State): Route[] {
  const ofSession = (call: Call): Reply => follow(log, call, { session_id: call.session({ isStream: true }).id }, forOwner);
  const ofOwner = (call: Call): Reply => {
    const { id, user_id } = call.session();
    return list(log, call, user_id === null ? { session_id: id } : { user_id });
  };
  const ofAll = (call: Call): Reply => {
    call.alone();
    const filter = { user_id: call.query("user_id"), session_id: call.query("session_id"), type: call.query("type") };
    return call.header("accept") === "text/event-stream"
      ? follow(log, call, filter, (event) => event.type)
      : list(log, call, filter);
  };
  const history = (call: Call): Reply => {
    const limit = call.limit(100, 1000);
    call.own();
    const user = call.user(call.query("user_id"));
    const events = log.events.filter((event) => isInHistory(event) && event.user_id === user).reverse();
    return page(call, events, ({ id }) => id, (events) => ({ events, complete_since: null }), limit);
  };
  const stats = (call: Call): Reply => {
    call.alone();
    const live = sessions.live();
    const users = new Set(live.flatMap(({ user_id }) => user_id ?? [])).size;
    const stored = { items: items.size, events: log.events.length, database_bytes: 0 };
    return { body: { sessions: live.length, users, ...sessions.counts, ...stored } };
  };
  return [
    ["GET", "/api/sessions/current/events", ofSession],
    ["GET", "/api/sessions/events", ofOwner],
    ["GET", "/api/events", ofAll],
    ["GET", "/api/history", history],
    ["GET", "/api/stats", stats],
  ];
}

function list(log: Log, call: Call, filter: Filter): Reply {
  const limit = call.limit(100, 1000);
  const found = log.after(call.query("after") ?? "0-0", filter);
  return { body: { events: found.slice(0, limit), ...(found.length > limit && { next: found[limit - 1]!.id }) } };
}

/** Streams Server-Sent Events until the client disconnects. Skips events for which `name` returns an empty text. */
function follow(log: Log, call: Call, filter: Filter, name: (event: SessionEvent) => string): Reply {
  const text = new TextEncoder();
  const after = call.header("last-event-id") ?? call.query("after") ?? log.end;
  const { request } = call; // the stream must keep it, because a garbage-collected request's signal never aborts
  let stop: () => void;
  const body = new ReadableStream<Uint8Array>({
    start(stream) {
      stream.enqueue(text.encode(`id: ${after}\n\n`));
      stop = log.follow(after, filter, (event) => {
        if (name(event)) {
          stream.enqueue(text.encode(`id: ${event.id}\nevent: ${name(event)}\ndata: ${JSON.stringify(event)}\n\n`));
        }
      });
      request.signal.addEventListener("abort", () => {
        stop();
        stream.error(request.signal.reason);
      });
    },
    cancel: () => stop(),
  });
  return { body, headers: { "Content-Type": "text/event-stream" } };
}

/** Returns the type under which the user of a session receives an event. Empty if the user does not receive it. */
function forOwner({ type }: SessionEvent): string {
  return { rotated: "refreshed", evicted: "revoked", created: "", suspicious: "" }[type as string] ?? type;
}
