
// TestRecipes_WorkAsDocumented prepends the Hono recipe from docs/frameworks.md, which defines `app`.
app.get("/relay", async (c) => {
  await c.var.visit.signIn({ user_id: "ada" });
  return fetch(c.req.query("from")!);
});

import { cache } from "hono/cache";
import { cors } from "hono/cors";

const stored = new Map<string, Response>(); // Node.js has no Cache API
const pages = { match: (key: string) => stored.get(key)?.clone(), put: (key: string, page: Response) => stored.set(key, page) };
Object.assign(globalThis, { caches: { open: () => pages } });
app.get("/cached", cache({ cacheName: "pages", wait: true }), requireUser, (c) => c.text(c.var.user));
app.get("/cached-response", cache({ cacheName: "pages", wait: true }), requireUser, (c) => new Response(c.var.user));
app.get("/translated", cors(), requireUser, () => new Response("Hello", { headers: { Vary: "Accept-Language" } }));
