import type { Call } from "./call.js";
import { invalid, type Refusal } from "./refusal.js";

const start = "user_id tenant_id data writable_keys app email name groups";

/**
 * The query parameters and body fields that each route supports. A query parameter begins with "?".
 * If a route lists no body fields, `checkSupported` doesn't check its body.
 */
const understood: Record<string, string> = {
  "POST /api/sessions/create": `${start} idle_timeout absolute_timeout auth carry remember`,
  "POST /api/sessions/impersonate": `${start} reason lifetime`,
  "POST /api/sessions/refresh": "rotate",
  "POST /api/sessions/step-up": "auth",
  "POST /api/sessions/invalidate-all": "?wait user_id keep_current",
  "POST /api/users/erase": "user_id owners",
  "GET /api/sessions": "?user_id ?limit ?cursor",
  "PATCH /api/sessions": "?user_id",
  "POST /api/introspect": "tokens touch",
  "POST /api/tokens": "audience lifetime claims",
  "GET /api/sessions/current/events": "?after",
  "GET /api/sessions/events": "?after ?limit",
  "GET /api/events": "?user_id ?session_id ?type ?after ?limit",
  "GET /api/history": "?user_id ?limit ?cursor",
  "GET /api/items/*": "?owner ?values ?limit ?cursor",
  "POST /api/items/*": "items",
  "DELETE /api/items/*": "?owner ?all",
  "PUT /api/items/*/*": "?owner",
  "POST /api/items/*/*/increment": "?owner by",
};

export const unsupported = (what: string): Refusal => invalid(`the twin doesn't support ${what}: test that with a real node`);

/** Throws if a call has a part that its route would ignore. */
export function checkSupported(call: Call, route: string): void {
  const known = ["?consistency", ...(understood[route]?.split(" ") ?? [])];
  const parts = [
    ...Array.from(call.url.searchParams.keys(), (name) => `?${name}`),
    ...(known.some((name) => !name.startsWith("?")) ? Object.keys(call.json()) : []),
    ...(call.method === "GET" && call.headers.has("if-none-match") ? ["If-None-Match"] : []),
    ...(call.headers.has("cookie") && !call.headers.has("authorization") ? ["Cookie"] : []),
  ];
  const other = parts.find((name) => !known.includes(name));
  if (other !== undefined) {
    throw unsupported(`${other} in ${route}`);
  }
}
