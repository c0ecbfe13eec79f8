// Runs the samples of docs/express.md and docs/migration.md that need other packages. TestExpressGuide_WorksAsDocumented starts it.
import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { RedisStore } from "connect-redis";
import cookieSession from "cookie-session";
import express from "express";
import express4 from "express-4";
import session from "express-session";
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import passport from "passport";
import { createClient } from "redis";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";

const secret = (process.env.SESSION_SECRET = "secret");
const settings = { secret, resave: false, saveUninitialized: false };
const holdfast = new Holdfast();
const newStore = () => new HoldfastStore({ namespace: crypto.randomUUID(), user: ({ userId }) => userId, linkSessions: true });

/** Returns the samples in a language under a heading of either page. */
function samples(heading, language = "js") {
  const pages = ["express", "migration"].map((name) => readFileSync(`../../../../docs/${name}.md`, "utf8")).join("");
  const [section] = pages.split(`# ${heading}\n`)[1].split("\n##");
  return [...section.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, "gs"))].map(([, code]) => code);
}

/** Runs the first sample under a heading with these variables, and returns the value of an expression. */
function sample(heading, variables, result = "") {
  return evaluate(samples(heading)[0], variables, result);
}

function evaluate(source, variables, result) {
  const code = source.replace(/^import .*/gm, "");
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

/** Runs a test with Express 5, and with Express 4, which doesn't catch the errors of async routes. */
function testBoth(name, run) {
  test(`${name}, in Express 5`, (t) => run(t, express));
  test(`${name}, in Express 4`, (t) => run(t, express4));
}

testBoth("Passport", async (t, express) => {
  const app = express();
  await sample("Passport", { app, session, passport, HoldfastStore, findUser: async () => ({ name: "Ada" }) });
  passport.serializeUser((user, done) => done(null, user.id));
  app.get("/login", (request, response) => request.login({ id: "passport" }, () => response.end()));
  await (await serve(t, app)).get("/login");
  assert.equal((await holdfast.user("passport").sessions({ consistency: "strong" })).sessions[0].name, "Ada");
  assert.equal((await holdfast.user("passport").revokeAll()).revoked, 1);
});

testBoth("a route that fails", async (t, express) => {
  const store = newStore();
  const app = express().set("env", "test"); // logs no errors
  app.use(session({ store, ...settings }), express.urlencoded({ extended: false }));
  const resetPassword = () => Promise.reject(new Error("the token has expired"));
  for (const heading of ["Change a password", "Reset a password", "Show a user's devices"]) {
    await sample(heading, { app, store, changePassword() {}, resetPassword });
  }
  const { url, jar, get } = await serve(t, app);
  for (const [path, status] of [["/password", 401], ["/reset", 500], ["/devices", 401]]) {
    const response = await fetch(url + path, { method: "POST", body: new URLSearchParams({ id: "stale" }) });
    assert.equal(response.status, status, path);
  }
  await get("/set?userId=failure");
  t.mock.method(store, "devices", () => Promise.reject(new Error("no node responds")));
  assert.equal((await fetch(`${url}/devices`, { headers: jar })).status, 500);
});

testBoth("a password change and a reset", async (t, express) => {
  const store = newStore();
  const app = express().use(session({ store, ...settings }));
  await sample("Change a password", { app, store, changePassword() {} });
  const [here, there] = [await serve(t, app), await serve(t, app)];
  await Promise.all([here, there].map(({ get }) => get("/set?userId=password")));
  const { headers } = await fetch(`${here.url}/password`, { method: "POST", headers: here.jar, redirect: "manual" });
  here.jar.cookie = headers.getSetCookie()[0].split(";")[0];
  assert.deepEqual([await here.get("/set"), await there.get("/set")], ["password", ""]);
  await sample("Reset a password", { app, store, resetPassword: () => "password" });
  await fetch(`${here.url}/reset`, { method: "POST", redirect: "manual" });
  assert.equal(await here.get("/set"), "");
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

testBoth("Socket.IO", async (t, express) => {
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
  const store = await sample("Add an absolute timeout", { HoldfastStore }, "store");
  const { get } = await serve(t, express().use(session({ store, ...settings, rolling: true })));
  await get(`/set?userId=old&loggedInAt=${Date.now() - 86_400_000 + 600_000}`);
  assert.equal(await get("/set"), "old");
  const [{ expires_in }] = (await holdfast.user("old").sessions({ consistency: "strong" })).sessions;
  assert.ok(expires_in <= 601, `expires in ${expires_in} s`);
});

/** Runs the first two steps of the guide's move from connect-redis. */
const move = {
  open: (oldStore) => sample("Move from another store", { HoldfastStore, oldStore }, "store"),
  async sync(store, oldStore) {
    const [, list] = /^\| connect-redis \| `(.*)` \|$/m.exec(readFileSync("../../../../docs/express.md", "utf8"));
    const ids = await evaluate("", { oldStore }, list);
    return evaluate(samples("Move from another store")[1], { store, ids }, "[synced, failed.length]");
  },
};

/** An application on the old code, which prints its port. */
const oldCode = `
  import { RedisStore } from "connect-redis";
  import express from "express";
  import session from "express-session";
  import { createClient } from "redis";
  const store = new RedisStore({ client: await createClient({ socket: { path: process.argv[1] } }).connect() });
  const app = express().use(session({ store, ...${JSON.stringify(settings)}, cookie: { maxAge: 3_600_000 } }));
  app.get("/set", ({ session, query }, response) => response.send(Object.assign(session, query).user?.id));
  app.get("/login", ({ session, query }, response) => response.send((session.user = { id: query.id }).id));
  app.get("/logout", ({ session }, response) => session.destroy(() => response.end()));
  const server = app.listen(0, "127.0.0.1", () => console.log(server.address().port));`;

test("the move from connect-redis, next to a process on the old code", async (t) => {
  const path = `${process.env.SHOP_DIR}/redis`;
  const server = spawn("redis-server", ["--port", "0", "--unixsocket", path, "--save", ""]);
  const redis = await createClient({ socket: { path } }).on("error", () => {}).connect();
  const child = spawn(process.execPath, ["--input-type=module", "--eval", oldCode, path], { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => (child.kill(), redis.destroy(), server.kill()));
  const before = visitor(`http://127.0.0.1:${Number(await once(child.stdout, "data"))}`);
  const open = (store) => {
    const app = express().use(session({ store, ...settings, cookie: { maxAge: 3_600_000 } }));
    app.get("/set", ({ session }, response) => response.send(session.user?.id));
    app.get("/login", ({ session, query }, response) => response.send((session.user = { id: query.id }).id));
    return shop(t, app);
  };
  const logIn = async (visit, id, cookies = new Map()) => (await visit(cookies, `/login?id=${id}`), cookies);
  const users = (visit, ...browsers) => Promise.all(browsers.map((browser) => visit(browser)));

  const [ada, idle, leavesOld, leavesNew, revoked, unseen] = await Promise.all(
    ["first", "idle", "old", "new", "revoked", "unseen"].map((id) => logIn(before, `move-${id}`)),
  );
  for (const key of await redis.keys("*")) {
    // A session that has been extended for long has a past expiry in its value.
    await redis.set(key, (await redis.get(key)).replace(/"expires":"\d+/, '"expires":"2001'), { KEEPTTL: true });
  }
  await redis.mSet({ "sess:broken": "{", "sess:large": JSON.stringify({ x: "x".repeat(600_000) }), cache: "1" });

  await new HoldfastStore().clear(); // other samples use the default namespace too
  const oldStore = new RedisStore({ client: redis });
  const store = await move.open(oldStore);
  const during = await open(store);
  assert.deepEqual(await users(during, ada, ada, ada), ["move-first", "move-first", "move-first"]);
  await users(during, leavesOld, leavesNew, revoked);
  const bob = await logIn(during, "move-bob");
  assert.equal(await before(bob), "move-bob");
  await logIn(before, "move-ada", ada);
  assert.equal(await during(ada), "move-ada", "a change on the old code is lost");
  await before(leavesOld, "/logout");
  await during(leavesNew, "/logout");
  await store.revokeAll("move-unseen");
  assert.deepEqual([await during(leavesOld), await before(leavesNew)], ["", ""]);
  await holdfast.user("move-revoked").revokeAll();

  assert.deepEqual(await move.sync(store, oldStore), [3, 2]);
  const after = await open(new HoldfastStore({ user: ({ user }) => user?.id, linkSessions: true }));
  for (const visit of [before, after]) {
    assert.deepEqual(await users(visit, ada, bob, idle), ["move-ada", "move-bob", "move-idle"]);
    assert.deepEqual(await users(visit, leavesOld, leavesNew, revoked, unseen), ["", "", "", ""]);
  }
  assert.equal((await holdfast.user("move-idle").revokeAll()).revoked, 1);
});

/** Serves an app with a logout. Returns a function that requests a page with a browser's cookies, which are in a Map. */
async function shop(t, app) {
  app.get("/logout", ({ session }, response) => session.destroy(() => response.end()));
  return visitor((await serve(t, app)).url);
}

function visitor(url) {
  return async (cookies, path = "/set") => {
    const response = await fetch(url + path, { headers: { cookie: [...cookies.values()].join("; ") } });
    response.headers.getSetCookie().forEach((line) => cookies.set(line.split("=")[0], line.split(";")[0]));
    return response.text();
  };
}

testBoth("the migration from cookie-session", async (t, express) => {
  process.env.OLD_SECRET = "old secret";
  const before = await shop(t, express().use(cookieSession({ name: "session", keys: [process.env.OLD_SECRET] })));
  const ada = new Map();
  await before(ada, "/set?userId=cookie");

  const [app, store] = [express(), newStore()];
  await sample("From cookies", { app, store, session, cookieSession });
  const during = await shop(t, app);
  assert.equal(await during(ada), "cookie");
  const after = await shop(t, express().use(session({ store, ...settings })));
  assert.equal(await after(ada), "cookie");

  assert.equal(await store.revokeAll("cookie"), 1);
  assert.equal(await during(ada), "", "the old cookie undoes the logout");
});

test("from connect-redis and back", async (t) => {
  const port = process.env.REDIS_PORT;
  const server = spawn("redis-server", ["--bind", process.env.REDIS_HOST, "--port", port, "--requirepass", "PASSWORD", "--save", ""]);
  t.after(() => server.kill());
  const run = (...command) => promisify(execFile)(command[0], command.slice(1));
  const [name, clear] = samples("Make room in Redis", "sh").map((code) => code.replace("redis:6379", `${process.env.REDIS_HOST}:${port}`));
  process.env.OLD_REDIS_URL = (await run("bash", "-ec", `${name} printenv OLD_REDIS_URL`)).stdout.trim();
  const redis = await createClient({ url: process.env.OLD_REDIS_URL }).on("error", () => {}).connect();
  t.after(() => redis.destroy());
  const open = (store) => shop(t, express().use(session({ store, ...settings, cookie: { maxAge: 3_600_000 } })));
  const [ada, bob, eve, joe] = [new Map(), new Map(), new Map(), new Map()];

  let visit = await open(new RedisStore({ client: redis }));
  await visit(ada, "/set?userId=ada");
  await visit(eve, "/set?userId=eve");
  await redis.set("cache", "1");

  const store = new HoldfastStore({ user: ({ userId }) => userId, linkSessions: true });
  await store.clear(); // other samples use the default namespace too
  const oldStore = new RedisStore({ client: redis });
  await move.sync(await move.open(oldStore), oldStore);
  visit = await open(store);
  assert.deepEqual([await visit(ada), await visit(eve)], ["ada", "eve"]);
  await visit(bob, "/set?userId=bob");
  await visit(joe, "/set?userId=joe");
  await visit(eve, "/logout");
  await holdfast.user("joe").revokeAll();

  const [script, replacement] = samples("Export Express sessions to Redis");
  const runExport = () => run(process.execPath, "--input-type=module", "--eval", script);
  await assert.rejects(runExport(), /could undo logouts/);
  await run("bash", "-ec", clear);
  assert.match((await runExport()).stdout, /exported 2 sessions, 0 failed/);
  const back = await evaluate(replacement, { RedisStore, createClient }, "store");
  t.after(() => back.client.destroy());
  for (const key of await redis.keys("sess:*")) {
    const ttl = await redis.ttl(key);
    assert.ok(ttl > 3000 && ttl <= 3601, `expires in ${ttl} s`);
  }
  visit = await open(back);
  assert.deepEqual(await Promise.all([ada, bob, eve, joe].map((browser) => visit(browser))), ["ada", "bob", "", ""]);
  assert.equal(await redis.get("cache"), "1");
});
