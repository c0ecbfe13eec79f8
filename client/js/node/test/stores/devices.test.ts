import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import { Holdfast } from "@holdfast/node";
import { createHoldfast } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
import express from "express";
import expressSession, { type SessionData } from "express-session";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";

const login = (): SessionData => ({ cookie: { originalMaxAge: null }, user: "ada" }) as SessionData;

function open(options: HoldfastStoreOptions = {}) {
  const twin = createTwin();
  const fetch = vi.fn(twin.fetch);
  const holdfast = new Holdfast({ key: twin.key, fetch });
  const store = new HoldfastStore({ holdfast, user: (session) => Reflect.get(session, "user"), linkSessions: true, ...options });
  return { store, holdfast, fetch };
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

type Page = { user?: string; cart?: string; cookie: { originalMaxAge: number } };
type Get = (browser: { cookie: string }, path: string) => Promise<Page>;

/** Serves a shop, and returns a function that requests a page with a browser's cookie. */
async function serve(store: HoldfastStore, meanwhile: () => unknown = () => {}): Promise<Get> {
  const app = express()
    .use(expressSession({ store, secret: "secret", resave: false, saveUninitialized: false }))
    .get("/login", ({ session }, response) => {
      Object.assign(session, { user: "ada", cart: "tea" }).cookie.maxAge = 3_600_000;
      response.end();
    })
    .get("/others", async (request, response) => {
      await meanwhile();
      response.json(await store.revokeOthers(request).then(() => "done", ({ status }) => status));
    })
    .get("/devices", async (request, response) => void response.json(await store.devices(request)))
    .get("/", ({ session }, response) => void response.json(session));
  const url = await listen(createServer(app));
  return async (browser, path) => {
    const response = await fetch(url + path, { headers: { ...browser, "user-agent": "Mozilla/5.0 (X11; Linux) Firefox/130.0" } });
    browser.cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? browser.cookie;
    return JSON.parse((await response.text()) || "null");
  };
}

test("devices has each login's device and times, for one more request", async () => {
  const { store, fetch } = open();
  const get = await serve(store);
  const ada = { cookie: "" };
  await Promise.all([ada, { cookie: "" }, { cookie: "" }].map((browser) => get(browser, "/login")));
  const times = { created_at: expect.any(String), last_active_at: expect.any(String), expires_at: expect.any(String) };
  const device = { ip: "127.0.0.1", user_agent: expect.stringContaining("Firefox") };
  expect(await get(ada, "/devices")).toMatchObject(Array(3).fill({ device, ...times }));
  fetch.mockClear();
  await store.devices({ sessionID: "a", session: login() } as never);
  expect(fetch).toHaveBeenCalledTimes(2);
});

test.each([true, false])("revokeOthers keeps only this browser, under a new id (linkSessions: %s)", async (linkSessions) => {
  const get = await serve(open({ linkSessions }).store);
  const [ada, phone] = [{ cookie: "" }, { cookie: "" }];
  expect(await get(ada, "/others")).toBe(401);
  await Promise.all([get(ada, "/login"), get(phone, "/login")]);
  const thief = { ...ada };
  expect(await get(ada, "/others")).toBe("done");
  const { cart, cookie } = await get(ada, "/");
  expect([cart, Math.round(cookie.originalMaxAge / 60_000)]).toEqual(["tea", 60]);
  expect([(await get(phone, "/")).user, (await get(thief, "/")).user]).toEqual([undefined, undefined]);
});

test.each([true, false])("revokeOthers fails if its own login has ended (linkSessions: %s)", async (linkSessions) => {
  const { store, holdfast } = open({ linkSessions });
  const get = await serve(store, async () => {
    await holdfast.items("express-session").deleteOwned("ada");
    await get(phone, "/login");
  });
  const [ada, phone] = [{ cookie: "" }, { cookie: "" }];
  await get(ada, "/login");
  expect(await get(ada, "/others")).toBe(401);
  expect([(await get(ada, "/")).user, (await get(phone, "/")).user]).toEqual([undefined, "ada"]);
});

test.each([
  ["resolves", async () => ({ name: "Ada" }), "Ada"],
  ["rejects", () => Promise.reject(new Error("no such user")), undefined],
  ["hangs", () => new Promise<never>(() => {}), undefined],
])("a login is saved if its profile %s", async (_, profile, name) => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const { store, holdfast } = open({ profile });
  await store.set("a", login());
  expect((await holdfast.user("ada").sessions()).sessions.map((session) => session.name)).toEqual([name]);
  expect(warn).toHaveBeenCalledTimes(name ? 0 : 1);
});

test("a logout neither waits for a profile nor is overtaken by its save", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  let ask: () => void;
  const asked = new Promise<void>((resolve) => (ask = resolve));
  const { store } = open({ profile: () => (ask(), new Promise(() => {})) });
  const saved = store.set("a", login());
  await asked;
  await Promise.all([store.destroy("a"), saved]);
  expect(await store.length()).toBe(0);
});

test.each(["user", "login", "claims", "ttl"])("an async `%s` is rejected", async (option) => {
  const { store } = open({ [option]: () => Promise.reject(new Error("unhandled")) });
  await expect(store.set("a", login())).rejects.toThrow(`\`${option}\` returned a promise`);
});

test("the wrong name for a client gets an error with the right one", () => {
  const { holdfast } = open();
  expect(() => new HoldfastStore({ client: holdfast } as never)).toThrow("as `holdfast`");
  expect(() => createHoldfast({ holdfast } as never)).toThrow("as `client`");
});

test("the store uses node:http, unless it's given `fetch`", async () => {
  const twin = createTwin();
  const headers = { "content-type": "application/json", "holdfast-index": "1", "holdfast-request-id": "a" };
  const node = createServer((_, response) => response.writeHead(200, headers).end('{"keys":["a"]}'));
  vi.stubEnv("HOLDFAST_ADDR", await listen(node));
  vi.stubEnv("HOLDFAST_KEY", twin.key);
  vi.stubGlobal("fetch", twin.fetch);
  onTestFinished(() => void (vi.unstubAllGlobals(), vi.unstubAllEnvs()));
  expect(await new HoldfastStore().length()).toBe(1);
  expect(await new HoldfastStore({ fetch }).length()).toBe(0);
});

test("an async `warn` that rejects leaves its message to the console", async () => {
  const logged = new Promise((resolve) => {
    const warn = vi.spyOn(console, "warn").mockImplementation(resolve);
    onTestFinished(() => warn.mockRestore());
  });
  const { key, fetch } = createTwin();
  const { store } = open({ holdfast: new Holdfast({ key, fetch, warn: () => Promise.reject(new Error("unhandled")) }) });
  await store.get("a", () => Promise.reject(new Error("the callback fails")));
  expect(await logged).toContain("the callback fails");
});
