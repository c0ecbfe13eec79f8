// Runs the samples of docs/express.md that need other packages. TestExpressGuide_WorksAsDocumented starts it.
import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import { httpTransport } from "@holdfast/node/http";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import passport from "passport";
import { createClient } from "redis";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";

const secret = (process.env.SESSION_SECRET = "secret");
const settings = { secret, resave: false, saveUninitialized: false };
const holdfast = new Holdfast();
const newStore = () => new HoldfastStore({ namespace: crypto.randomUUID(), user: ({ userId }) => userId, linkSessions: true });

/** Runs the sample under a heading with these variables, and returns the value of an expression. */
function sample(heading, variables, result = "") {
  const guide = readFileSync("../../../docs/express.md", "utf8");
  const [, code] = /```js\n(.*?)```/s.exec(guide.slice(guide.indexOf(`# ${heading}\n`)));
  return (async () => {}).constructor(...Object.keys(variables), `${code}\nreturn ${result}`)(...Object.values(variables));
}

/** Serves an app, and returns the server and a function that requests a page with the app's cookie. */
async function serve(t, app, jar = {}) {
  app.get("/set", ({ session, query }, response) => response.send(Object.assign(session, query).userId));
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  const url = `http://127.0.0.1:${server.address().port}`;
  const get = async (path) => {
    const response = await fetch(url + path, { headers: jar });
    jar.cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? jar.cookie;
    return response.text();
  };
  return { server, url, jar, get };
}

test("Passport", async (t) => {
  const app = express();
  await sample("Passport", { app, session, passport, HoldfastStore, httpTransport });
  passport.serializeUser((user, done) => done(null, user.id));
  app.get("/login", (request, response) => request.login({ id: "passport" }, () => response.end()));
  await (await serve(t, app)).get("/login");
  assert.equal((await holdfast.user("passport").revokeAll()).revoked, 1);
});

test("a password change", async (t) => {
  const store = newStore();
  const app = express().use(session({ store, ...settings }));
  await sample("Change a password", { app, store, changePassword() {} });
  const [here, there] = [await serve(t, app), await serve(t, app)];
  await Promise.all([here, there].map(({ get }) => get("/set?userId=password")));
  const { headers } = await fetch(`${here.url}/password`, { method: "POST", headers: here.jar, redirect: "manual" });
  here.jar.cookie = headers.getSetCookie()[0].split(";")[0];
  assert.deepEqual([await here.get("/set"), await there.get("/set")], ["password", ""]);
});

test("NestJS", async (t) => {
  class AppModule {}
  Module({})(AppModule);
  const app = await sample("NestJS", { NestFactory, AppModule, session, store: newStore() }, "app");
  const { get } = await serve(t, app.getHttpAdapter().getInstance());
  await app.init();
  await get("/set?userId=nest");
  assert.equal(await get("/set"), "nest");
  await holdfast.user("nest").revokeAll();
  assert.equal(await get("/set"), "");
});

test("Socket.IO", async (t) => {
  const [app, store] = [express(), newStore()];
  const { server, url, jar, get } = await serve(t, app.use(session({ store, ...settings })));
  const io = new Server(server);
  await sample("Socket.IO", { app, io, session, store });
  io.on("connection", (socket) => socket.on("who", (reply) => reply(socket.request.session.userId)));
  for (const transport of ["polling", "websocket"]) {
    await get("/set?userId=socket");
    const socket = connect(url, { extraHeaders: jar, transports: [transport], forceNew: true });
    t.after(() => socket.close());
    assert.equal(await socket.emitWithAck("who"), "socket");
    await holdfast.user("socket").revokeAll();
    await assert.rejects(socket.emitWithAck("who"), /disconnected/);
  }
  await io.close();
});

test("an absolute timeout", async (t) => {
  const store = await sample("Add an absolute timeout", { HoldfastStore, httpTransport }, "store");
  const { get } = await serve(t, express().use(session({ store, ...settings, rolling: true })));
  await get(`/set?userId=old&loggedInAt=${Date.now() - 86_400_000 + 600_000}`);
  assert.equal(await get("/set"), "old");
  const [{ expires_in }] = (await holdfast.user("old").sessions({ consistency: "strong" })).sessions;
  assert.ok(expires_in <= 601, `expires in ${expires_in} s`);
});

test("the import from connect-redis", async (t) => {
  const path = `${process.env.SHOP_DIR}/redis`;
  const server = spawn("redis-server", ["--port", "0", "--unixsocket", path, "--save", ""]);
  const redis = await createClient({ socket: { path } }).on("error", () => {}).connect();
  t.after(() => (redis.destroy(), server.kill()));
  const store = newStore();
  await assert.rejects(store.importFromRedis(redis), /no key in Redis begins with "sess:"/);
  const rolling = { ...settings, rolling: true, cookie: { maxAge: 3_600_000 } };
  const { get, jar } = await serve(t, express().use(session({ store: new RedisStore({ client: redis }), ...rolling })));
  await get("/set?userId=imported");
  const [key] = await redis.keys("*"); // a session that has been rolling for long has a past expiry in its value
  await redis.set(key, (await redis.get(key)).replace(/"expires":"\d+/, '"expires":"2001'), { KEEPTTL: true });
  await redis.mSet({ "sess:broken": "{", "sess:large": JSON.stringify({ x: "x".repeat(600_000) }), cache: "1" });

  assert.deepEqual(await sample("Switch from connect-redis", { store, redis }, "[imported, failed.length]"), [1, 2]);
  await assert.rejects(store.importFromRedis(redis), /could undo logouts/);
  assert.equal(await (await serve(t, express().use(session({ store, ...rolling })), jar)).get("/set"), "imported");
  assert.equal((await holdfast.user("imported").revokeAll()).revoked, 1);
});
