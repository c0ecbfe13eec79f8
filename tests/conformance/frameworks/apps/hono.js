// The shop in Hono, which uses a visit, as the recipes in docs/frameworks.md do.
import { createHoldfast, refusal } from "@holdfast/node/routes";
import { serve } from "@hono/node-server";
import { getConnInfo } from "@hono/node-server/conninfo";
import { Hono } from "hono";
import { compress } from "hono/compress";
import { cors } from "hono/cors";
import { streamText } from "hono/streaming";
import { callAlone } from "./alone.js";
import { deviceOf, gate, loginOf, options, ownHeaders, pageOf } from "./settings.js";

const sessions = createHoldfast(options);
const app = new Hono().use(compress(), cors({ origin: options.trustedOrigins ?? [], credentials: true }));
app.onError((error, c) => c.json({}, error.status ?? 500, error.headers));
app.get("/static", (c) => c.json({}));
app.all("/api/session/*", (c) => sessions.handler(c.req.raw));
app.all("/alone/fetch/auth", async (c) => c.json(await callAlone(sessions, "auth", c.req.raw)));

app.use(async (c, next) => {
  c.set("visit", sessions.visit(c.req.raw, { address: () => getConnInfo(c).remote.address }));
  await next();
  const response = c.var.visit.finish(c.res);
  c.res = undefined;
  c.res = response;
});

const page = async (c) => c.json(pageOf(await c.var.visit.auth()));
const requiring = (requirements) => async (c) => refusal(await c.var.visit.auth(), requirements) ?? page(c);

app.get("/me", async (c) => c.json(pageOf(await c.var.visit.auth()), 200, ownHeaders(c.req.header("X-Cache-Control"))));
app.get("/account", async (c) => {
  const session = await c.var.visit.auth();
  return c.json(pageOf(session), session?.user_id ? 200 : 401);
});
app.get("/recent", requiring({ maxAge: "15m" }));
app.get("/strong", requiring({ levels: ["aal2"] }));

app.post("/login", async (c) => c.json(pageOf(await c.var.visit.signIn(loginOf(await c.req.json()))), 200, { "Cache-Control": "max-age=60" }));
app.get("/streamed-login", (c) =>
  streamText(c, async (stream) => {
    await stream.write("begun, ");
    await new Promise(setImmediate); // the middleware has returned by then
    await stream.write(await c.var.visit.signIn({ user_id: "late" }).then(() => "logged in", () => "failed"));
  }),
);
app.post("/data", async (c) => {
  const [{ visit }, body] = [c.var, await c.req.json()];
  const session = await visit.auth();
  await gate(body);
  session || (await visit.signIn({}));
  return c.json(pageOf(await visit.updateSession(body.patch, { fromBrowser: body.from_browser })));
});
app.post("/step-up", async (c) => {
  await c.var.visit.stepUp({ time: new Date().toISOString(), acr: "aal2" });
  if ((await c.req.json()).fail) throw new Error("the page is broken");
  return page(c);
});
app.post("/impersonate", async (c) => c.json(pageOf(await c.var.visit.impersonate({ user_id: (await c.req.json()).user, reason: "test" }))));
app.post("/end-impersonation", (c) => c.var.visit.endImpersonation().then(() => page(c)));

app.post("/logout", async (c) => c.var.visit.signOut(await c.req.json()).then(() => page(c)));
app.post("/logout-others", (c) => c.var.visit.signOutOthers().then(() => page(c)));
app.get("/devices", async (c) => c.json({ devices: (await c.var.visit.devices()).map(deviceOf) }));
app.post("/devices/logout", async (c) => c.json({ ended: await c.var.visit.signOutDevice((await c.req.json()).id) }));

app.all("/alone/:name", async (c) => c.json(await callAlone(c.var.visit, c.req.param("name"))));

const server = serve({ fetch: app.fetch, port: Number(process.env.PORT), hostname: process.env.HOST });
process.once("SIGTERM", () => server.close());
