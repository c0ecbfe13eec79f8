import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import { Holdfast, type Session } from "@holdfast/node";
import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import { createTwin, type Twin } from "@holdfast/node/testing";
import express from "express";
import expressSession from "express-session";
import fastify from "fastify";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Browser } from "./browser.js";
import { OldStore } from "./old-store.js";

const secret = "s".repeat(32);
let twin: Twin;
let holdfast: Holdfast;
/** The headers of each call about a session's item. */
let sent: Headers[];

beforeEach(() => {
  [twin, sent] = [createTwin(), []];
  const fetch: typeof globalThis.fetch = (url, init) => {
    if (String(url).includes("/items/express-session/")) {
      sent.push(new Headers(init?.headers));
    }
    return twin.fetch(url, init);
  };
  holdfast = new Holdfast({ key: twin.key, fetch });
});

const open = (options: HoldfastStoreOptions = {}): HoldfastStore =>
  new HoldfastStore({ holdfast, user: ({ user }) => user, linkSessions: true, ...options });
const visits = (): Headers[] => sent.filter((headers) => headers.get("Holdfast-Touch") === "yes");
const login = async (): Promise<Session> => (await holdfast.user("ada").sessions()).sessions[0]!;

async function page(browser: Browser, url: string, agent: string, headers: object = {}): Promise<string> {
  return (await browser.ask(fetch, url, undefined, { headers: { "User-Agent": agent, ...headers } })).text();
}

async function serveExpress(store: HoldfastStore, trustsProxy = false): Promise<string> {
  const readAll = async (): Promise<unknown> => Promise.all((await store.ids()).map((id) => store.get(id)));
  const server = express()
    .set("trust proxy", trustsProxy)
    .get("/job", async (_, response) => void response.json(await readAll()))
    .use(expressSession({ store, secret, resave: false, saveUninitialized: false }))
    .get("/login", ({ session }, response) => void response.json((session.user = "ada")))
    .get("/staff", async (_, response) => void response.json(await readAll()))
    .get("/devices", async (request, response) => void response.json(await store.devices(request)))
    .get("/", ({ session }, response) => void response.json(session.user))
    .listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function serveFastify(store: HoldfastStore, trustProxy = false): Promise<string> {
  const app = fastify({ trustProxy });
  app.register(fastifyCookie).register(fastifySession, { store, secret, cookie: { secure: false } });
  app.get("/login", async ({ session }) => JSON.stringify(Object.assign(session, { user: "ada" }).user));
  app.get("/", async ({ session }) => JSON.stringify(Reflect.get(session, "user")));
  onTestFinished(() => app.close());
  return app.listen({ port: 0, host: "127.0.0.1" });
}

const frameworks = [["Express", serveExpress], ["Fastify", serveFastify]] as const;

test.each(frameworks)("in %s, a page's read is activity, and updates the device", async (_, serve) => {
  const [url, browser] = [await serve(open()), new Browser()];
  await page(browser, `${url}/login`, "phone");
  expect(await page(browser, url, "curl")).toBe('"ada"');
  expect(visits()).toHaveLength(1);
  expect((await login()).device).toMatchObject({ ip: "127.0.0.1", user_agent: "curl" });
});

test.each(frameworks)("in %s, a read and a save never name different addresses behind a proxy", async (_, serve) => {
  for (const trustsProxy of [false, true]) {
    sent = [];
    const [url, browser] = [await serve(open(), trustsProxy), new Browser()];
    for (const path of ["/login", "/"]) {
      await page(browser, url + path, "phone", { "X-Forwarded-For": "192.0.2.7" });
    }
    const addresses = new Set(sent.flatMap((headers) => headers.get("Holdfast-Client-IP") ?? []));
    expect([visits().length, ...addresses]).toEqual([1, trustsProxy ? "192.0.2.7" : "127.0.0.1"]);
  }
});

test("the reads of a job, and of another user's request, are no activity", async () => {
  const url = await serveExpress(open());
  await page(new Browser(), `${url}/login`, "phone");
  for (const path of ["/job", "/staff"]) {
    expect(await page(new Browser(), url + path, "staff")).toContain("ada");
  }
  expect(visits()).toEqual([]);
});

test("during a move, a page is activity, but sync isn't, and its time isn't shown", async () => {
  const [old, browser] = [new OldStore(), new Browser()];
  await page(browser, `${await serveExpress(old as never)}/login`, "phone");
  const store = open({ from: old });
  await store.sync([...old.texts.keys()]);
  expect(visits()).toEqual([]);
  const [listed] = await store.devices({ sessionID: "another", session: { user: "ada" } } as never);
  expect(listed).toMatchObject({ device: { name: null } });
  expect([listed!.created_at, listed!.last_active_at]).toEqual([undefined, undefined]);

  const url = await serveExpress(store);
  const [visited] = JSON.parse(await page(browser, `${url}/devices`, "laptop"));
  expect(visited).toMatchObject({ device: { user_agent: "laptop" }, last_active_at: expect.any(String) });
  expect(visited.created_at).toBeUndefined();
});

test("an import's time isn't shown after a page's save has linked the login", async () => {
  const [store, browser] = [open(), new Browser()];
  const url = await serveExpress(store);
  await page(browser, `${url}/login`, "phone");
  const listed = async (): Promise<unknown> => JSON.parse(await page(browser, `${url}/devices`, "phone"))[0].created_at;
  expect(await listed()).toBeDefined();

  // A node dates an adopted login by its item, and takes the first address from the save.
  const { fetch } = twin;
  vi.spyOn(twin, "fetch").mockImplementation(async (...call) => {
    const response = await fetch(...call);
    const older = async (): Promise<string> => (await response.text()).replaceAll(/(?<="created_at":")\d{4}/g, "2020");
    return String(call[0]).includes("/sessions/") ? new Response(await older(), response) : response;
  });
  expect(await listed()).toBeUndefined();
});
