// The shop in Express, with the store for express-session. With the argument "passport", Passport logs users in and out.
import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import { httpTransport } from "@holdfast/node/http";
import { RedisStore } from "connect-redis";
import session from "express-session";
import { promisify } from "node:util";
import passport from "passport";
import { createClient } from "redis";
import { expressApp, gate, listen, options, pageOf } from "./shop.js";

const withPassport = process.argv[2] === "passport";
const holdfast = new Holdfast({ ...options, transport: httpTransport() });
const url = process.env.USUAL_STORE;
const store = url
  ? new RedisStore({ client: await createClient({ url }).on("error", console.error).connect() })
  : new HoldfastStore({ holdfast, user: ({ user_id, passport }) => (withPassport ? passport?.user : user_id), linkSessions: true });
const app = expressApp();
const cookie = { maxAge: 86_400_000 };
app.use(session({ store, secret: "secret", name: "sessionid", cookie, resave: false, saveUninitialized: false }));
if (withPassport) {
  passport.serializeUser((user, done) => done(null, user));
  passport.deserializeUser((user, done) => done(null, user));
  app.use(passport.session());
}

app.get("/me", (request, response) => response.json(pageOf(request.session)));
app.get("/account", ({ session }, response) => response.status(session.user_id ? 200 : 401).json(pageOf(session)));

app.post("/login", async (request, response) => {
  const { user, data, carry = [] } = request.body;
  const old = request.session.user_id ? {} : request.session.data;
  await (withPassport ? promisify(request.login).call(request, { id: user }) : promisify(request.session.regenerate).call(request.session));
  const carried = Object.fromEntries(carry.map((key) => [key, old?.[key]]));
  Object.assign(request.session, { user_id: user, data: { ...carried, ...data }, agent: request.get("user-agent") });
  response.json(pageOf(request.session));
});
app.post("/data", async ({ session, body }, response) => {
  await gate(body);
  session.data = { ...session.data, ...body.patch };
  response.json(pageOf(session));
});
app.post("/renew", async (request, response) => {
  const { session, user, body } = request;
  const { cookie: _, ...kept } = session;
  await gate(body);
  if (body.everywhere) await store.revokeAll(session.user_id, request);
  await (user ? promisify(request.login).call(request, user) : promisify(session.regenerate).call(session));
  Object.assign(request.session, kept);
  await gate({ gate: body.later_gate });
  response.json(pageOf(request.session));
});
app.post("/logout", async (request, response) => {
  if (withPassport && !request.body.everywhere) await promisify(request.logout).call(request);
  const { session, body } = request;
  if (body.everywhere && !session.user_id) return response.sendStatus(401);
  await (body.everywhere ? store.revokeAll(session.user_id) : promisify(session.destroy).call(session));
  response.clearCookie("sessionid").json(pageOf(null));
});
app.get("/devices", async (request, response) => {
  const devices = await store.devices(request);
  response.json({ devices: devices.map(({ id, is_current, session }) => ({ id, is_current, user_agent: session.agent })) });
});
app.post("/devices/logout", async (request, response) => {
  response.json({ ended: await store.signOutDevice(request, request.body.id) });
});

listen(app);
