// The shop in Fastify, with the store for express-session.
import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import fastify from "fastify";
import { gate, options, pageOf } from "./settings.js";

const store = new HoldfastStore({ holdfast: new Holdfast(options), user: ({ user_id }) => user_id, linkSessions: true });
const cookie = { maxAge: 86_400_000, secure: false };
const app = fastify()
  .addHook("onRequest", async ({ url }, reply) => (url === "/static" ? reply.send({}) : undefined)) // before the session is read
  .register(fastifyCookie)
  .register(fastifySession, { store, secret: "s".repeat(32), cookieName: "sessionid", cookie, saveUninitialized: false, rolling: false });

app.get("/me", async ({ session }) => pageOf(session));
app.get("/account", async ({ session }, reply) => (reply.status(session.user_id ? 200 : 401), pageOf(session)));

app.post("/login", async (request) => {
  const { user, data, carry = [] } = request.body;
  const old = request.session.user_id ? {} : request.session.data;
  await request.session.regenerate();
  const carried = Object.fromEntries(carry.map((key) => [key, old?.[key]]));
  return pageOf(Object.assign(request.session, { user_id: user, data: { ...carried, ...data }, agent: request.headers["user-agent"] }));
});
app.post("/data", async ({ session, body }) => {
  await gate(body);
  session.data = { ...session.data, ...body.patch };
  return pageOf(session);
});
app.post("/renew", async (request) => {
  const { session, body } = request;
  await gate(body);
  await session.regenerate(["user_id", "data", "agent"]);
  if (body.everywhere) {
    for (const { id, is_current } of await store.devices(request)) is_current || (await store.signOutDevice(request, id));
  }
  await gate({ gate: body.later_gate });
  return pageOf(request.session);
});
app.post("/logout", async ({ session, body }, reply) => {
  if (body.everywhere && !session.user_id) return reply.status(401).send({});
  await (body.everywhere ? store.revokeAll(session.user_id) : session.destroy());
  reply.clearCookie("sessionid");
  return pageOf(null);
});
app.get("/devices", async (request) => ({
  devices: (await store.devices(request)).map(({ id, is_current, session }) => ({ id, is_current, user_agent: session.agent })),
}));
app.post("/devices/logout", async (request) => ({ ended: await store.signOutDevice(request, request.body.id) }));

await app.listen({ port: process.env.PORT, host: process.env.HOST });
