import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import express from "express";
import expressSession from "express-session";
import fastify from "fastify";
import { once } from "node:events";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import passport from "passport";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Cluster, startCluster } from "../../../testing/cluster.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
}, 60_000);
afterAll(() => cluster.stop());

const secret = "s".repeat(32);

const newStore = (user: (session: any) => string): HoldfastStore =>
  new HoldfastStore({ holdfast: new Holdfast({ addresses: cluster.addresses, key: cluster.service }), namespace: crypto.randomUUID(), user });

/** A browser with one cookie. */
class Visitor {
  url = "";
  cookie = "";

  copy = (): Visitor => Object.assign(new Visitor(), { url: this.url, cookie: this.cookie });

  async get(path: string): Promise<string> {
    const response = await fetch(this.url + path, { headers: { cookie: this.cookie } });
    this.cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? this.cookie;
    return response.text();
  }
}

test("with Passport, a user object is logged in, out, and in again at once", async () => {
  passport.serializeUser((user, done) => done(null, user));
  passport.deserializeUser((user: object, done) => done(null, user));
  const store = newStore((session) => session.passport?.user);
  const server = express()
    .use(expressSession({ store, secret, resave: false, saveUninitialized: false }), passport.session())
    .get("/form", ({ session }, response) => void response.send(Object.assign(session, { csrf: "token" }).csrf))
    .get("/login", (request, response) =>
      "csrf" in request.session ? request.login({ id: 7, name: "Ada" }, (error) => response.send(error ?? "in")) : void response.send("no token"),
    )
    .get("/logout", (request, response) => request.logout(() => request.session.destroy(() => response.send("out"))))
    .listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const ada = Object.assign(new Visitor(), { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });

  const pages = [];
  for (const path of ["/form", "/login", "/logout", "/form", "/login"]) {
    pages.push(await ada.get(path));
  }
  expect(pages).toEqual(["token", "in", "out", "token", "in"]);
  expect(await store.revokeAll(7)).toBe(1);
});

describe.each([
  ["11.2", fastifySession],
  ["11.1", createRequire(import.meta.url)("fastify-session-11.1") as typeof fastifySession],
])("with @fastify/session %s", (_, plugin) => {
  /** Returns a visitor, and a function that runs something during one of her requests. */
  async function open(cookie: object = { maxAge: 3_600_000 }) {
    const store = newStore((session) => session.user);
    let meanwhile = async (): Promise<unknown> => undefined;
    const app = fastify({ forceCloseConnections: true })
      .register(fastifyCookie)
      .register(plugin, { store, secret, saveUninitialized: false, cookie: { secure: false, ...cookie } })
      .get("/set", async ({ session, query }) => (Object.assign(session, query), ""))
      .get("/slow", async ({ session, query }) => (await meanwhile(), Object.assign(session, query), ""))
      .get("/login", async (request) => (await request.session.regenerate(), Object.assign(request.session, { user: "ada" }).user))
      .get("/password", async (request) => (await request.session.regenerate(["user"]), `${await store.revokeAll("ada", request as never)}`))
      .get("/others", async (request) => (await meanwhile(), await store.revokeOthers(request as never), "done"))
      .get("/logout", async ({ session }) => (await session.destroy(), ""))
      .get("/expires", async ({ session }) => `${session.cookie.expires?.getTime()}`)
      .get("/", async ({ session }) => `${Reflect.get(session, "user")} ${Reflect.get(session, "cart")}`);
    const ada = Object.assign(new Visitor(), { url: await app.listen({ port: 0, host: "127.0.0.1" }) });
    onTestFinished(() => app.close());
    const during = (path: string, run: () => Promise<unknown>): Promise<string> => ((meanwhile = run), ada.copy().get(path));
    return { store, ada, during };
  }

  test.each(["logout", "revokeAll"])("a slow request doesn't undo %s", async (how) => {
    const { store, ada, during } = await open();
    await ada.get("/login");
    const thief = ada.copy();
    expect(await thief.get("/")).toBe("ada undefined");
    await during("/slow?cart=tea", () => (how === "logout" ? ada.get("/logout") : store.revokeAll("ada")));
    expect(await thief.get("/")).toBe("undefined undefined");
  });

  test("a password change keeps only this browser logged in", async () => {
    const { ada } = await open();
    const phone = ada.copy();
    await Promise.all([ada.get("/login"), phone.get("/login")]);
    const thief = ada.copy();
    expect(await ada.get("/password")).toBe("2");
    expect(await Promise.all([ada, phone, thief].map((each) => each.get("/")))).toEqual(["ada undefined", "undefined undefined", "undefined undefined"]);
  });

  test("revokeOthers keeps this browser's data under a new id, unless its login has ended", async () => {
    const { store, ada, during } = await open();
    const phone = ada.copy();
    await Promise.all([ada.get("/login"), phone.get("/login")]);
    await ada.get("/set?cart=tea");
    const thief = ada.copy();
    expect(await ada.get("/others")).toBe("done");
    expect(await Promise.all([ada, phone, thief].map((each) => each.get("/")))).toEqual(["ada tea", "undefined undefined", "undefined undefined"]);
    expect(await during("/others", () => store.revokeAll("ada"))).toContain("this login has ended");
    expect(await store.length()).toBe(0);
  });

  test("a slow request of the guest neither undoes nor shares the login", async () => {
    const { ada, during } = await open();
    await ada.get("/set?cart=tea");
    const guest = ada.copy();
    await during("/slow?cart=cake", () => ada.get("/login"));
    expect(await ada.get("/")).toBe("ada undefined");
    expect(await guest.get("/")).toBe("undefined undefined");
  });

  test("a request that changes nothing keeps the change of another", async () => {
    const { ada, during } = await open();
    await ada.get("/login");
    await during("/slow", () => ada.get("/set?cart=tea"));
    expect(await ada.get("/")).toBe("ada tea");
  });

  test("a fixed end of the cookie stays", async () => {
    const end = Date.now() + 3_600_000;
    const { ada } = await open({ expires: new Date(end) });
    await ada.get("/login");
    expect(Number(await ada.get("/expires"))).toBe(end);
  });

  test("the field `id` isn't dropped in silence", async () => {
    const { ada } = await open();
    expect(await ada.get("/set?id=7")).toContain("use another name");
  });
});
