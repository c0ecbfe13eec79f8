import type { Holdfast } from "@holdfast/node";
import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import express, { type NextFunction, type Request } from "express";
import session, { type SessionData } from "express-session";
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Browser } from "./browser.js";
import type { Open } from "./open.js";

declare module "express-session" {
  interface SessionData {
    user: string;
    cart: string[];
    plan: string;
    sid: string;
  }
}

/** One process of an application with Express. */
export class Shop {
  readonly store: HoldfastStore;
  /** Called during a request to /pay, with the function that ends the request. */
  paying: (finish: () => void) => void = (finish) => finish();
  /** Called when the session of a request has been read. */
  arrive: () => void = () => {};
  /** The errors that have reached the application's error handler. */
  readonly failures: unknown[] = [];
  readonly #server: Server;
  readonly #pages: ((request: Request) => unknown)[] = [];

  constructor(
    holdfast: Holdfast,
    {
      resave = false,
      saveUninitialized = false,
      ...options
    }: HoldfastStoreOptions & { resave?: boolean; saveUninitialized?: boolean } = {},
  ) {
    this.store = new HoldfastStore({ holdfast, user: ({ user }) => user, ...options });
    const cookie = { maxAge: 3_600_000 };
    const app = express().set("env", "test").use(express.json());
    app.use(session({ store: this.store, secret: "test", resave, saveUninitialized, cookie }));
    app.use((_request, _response, next) => (this.arrive(), next()));
    app.get("/", ({ session: { user, cart, plan } }, response) => void response.json({ user, cart, plan }));
    app.post("/login", (request, response, next) => {
      request.session.regenerate((error) => {
        request.session.user = request.body.user;
        error ? next(error) : response.json({});
      });
    });
    app.post("/cart", ({ session, body }, response) => {
      session.cart = [...(session.cart ?? []), body.item];
      response.json({});
    });
    app.post("/remember-me", ({ session }, response) => {
      session.cookie.maxAge = 30 * 86_400_000;
      response.json({});
    });
    app.post("/pay", async ({ session }, response) => {
      await new Promise<void>((finish) => this.paying(finish));
      session.plan = "pro";
      response.json({});
    });
    app.post("/logout", ({ session }, response, next) => {
      session.destroy((error) => (error ? next(error) : response.json({})));
    });
    app.post("/run", async (request, response) => {
      await this.#pages[request.body.page]!(request);
      response.json({});
    });
    app.get("/bigint", ({ session }, response) => {
      Object.assign(session, { amount: 1n });
      response.json({});
    });
    app.get("/stream", ({ session }, response) => {
      response.write("one ");
      session.plan = "pro";
      response.end("two");
    });
    app.get("/twice", ({ session }, response) => {
      session.plan = "pro";
      response.json({ answer: "first" });
      response.status(500).set("X-Second", "yes").json({ answer: "the second, which is longer" });
    });
    app.get("/twice-streamed", ({ session }, response) => {
      session.plan = "max";
      response.json({ answer: "first" });
      response.writeHead(500, { "X-Second": "yes" }).write("the second");
      response.end();
    });
    app.use((error: Error & { status: number }, _: Request, response: express.Response, next: NextFunction) => {
      this.failures.push(error);
      response.headersSent ? next(error) : response.status(error.status ?? 500).type("text").send(`sorry: ${error.message}`);
    });
    this.#server = app.listen(0, "127.0.0.1");
  }

  async ask(browser: Browser, path: string, body?: object): Promise<Response> {
    this.#server.listening || (await once(this.#server, "listening"));
    const { port } = this.#server.address() as AddressInfo;
    return browser.ask(fetch, `http://127.0.0.1:${port}${path}`, body);
  }

  /** Runs a function as the handler of a request. */
  run(browser: Browser, page: (request: Request) => unknown): Promise<Response> {
    return this.ask(browser, "/run", { page: this.#pages.push(page) - 1 });
  }

  /** Returns the data of the browser's session. */
  async see(browser: Browser): Promise<object> {
    return (await (await this.ask(browser, "/")).json()) as object;
  }

  async logIn(user: string): Promise<Browser> {
    const browser = new Browser();
    await this.ask(browser, "/login", { user });
    return browser;
  }

  close(): void {
    this.#server.close();
  }
}

/** Logs in, changes the session and logs out. Each request goes to another process. */
export async function visit(shops: Shop[], user: string): Promise<void> {
  const [one, two, three] = shops as [Shop, Shop, Shop];
  const browser = await one.logIn(user);
  expect(await two.see(browser)).toEqual({ user });
  await three.ask(browser, "/cart", { item: "tea" });
  expect(await one.see(browser)).toEqual({ user, cart: ["tea"] });
  await two.ask(browser, "/logout", {});
  expect(await three.see(browser)).toEqual({});
}

/** The tests of the store for express-session. They run with real nodes and with the in-memory cluster. */
export function expressContract(open: Open): void {
  describe("express-session", () => {
    const namespace = `shop-${crypto.randomUUID()}`;
    let shops: Shop[];
    let shop: Shop;
    let other: Shop;
    beforeAll(() => {
      shops = [0, 1, 2].map((node) => new Shop(open(node), { namespace }));
      [shop, other] = shops as [Shop, Shop];
    });
    afterAll(() => shops.forEach((each) => each.close()));

    test("keeps a login over all processes, until it ends", async () => {
      await visit(shops, "ada");
    });

    test("keeps a session under another id, as it is and changed", async () => {
      const { store } = shop;
      const cookie = { originalMaxAge: 60_000 };
      await store.set("one", { cookie, user: "ada" } as SessionData);
      const session = (await other.store.get("one"))!;
      await other.store.set("two", session);
      await other.store.set("three", Object.assign(session, { plan: "pro" }));
      expect(await store.get("one")).toMatchObject({ user: "ada" });
      expect(await store.get("two")).toMatchObject({ user: "ada" });
      expect(await store.get("three")).toMatchObject({ user: "ada", plan: "pro" });
      await store.clear();
    });

    test.for([
      ["without a serializer", undefined],
      ["with one", JSON],
    ] as const)("changes only the cookie when a session is touched, %s", async ([, serializer]) => {
      const [store, other] = [0, 1].map(
        (node) => new HoldfastStore({ holdfast: open(node), namespace, serializer, user: ({ user }) => user }),
      ) as [HoldfastStore, HoldfastStore];
      const cookie = { originalMaxAge: 60_000 };
      await store.set("id", { cookie, user: "ada", plan: "pro" } as SessionData);
      const old = (await store.get("id"))!;
      await other.touch("id", { cookie: { originalMaxAge: 90_000 } } as SessionData);
      await store.touch("id", Object.assign(old, { user: "bob", cookie: { originalMaxAge: 120_000 } }));
      expect(await store.get("id")).toMatchObject({ user: "ada", plan: "pro", cookie: { originalMaxAge: 120_000 } });
      expect(await store.revokeAll("ada")).toBe(1);
      await store.touch("id", old);
      expect(await store.get("id")).toBeNull();
    });

    test("keeps sessions that a tool has made, without a cookie or with the time of its end alone", async () => {
      const { store } = shop;
      await store.set("one", { user: "ada" } as SessionData);
      expect(await other.store.get("one")).toEqual({ user: "ada" });
      const expires = new Date(Date.now() + 3_600_000);
      await store.set("two", { cookie: { expires: expires.toISOString() as unknown as Date } } as SessionData);
      for (let times = 0; times < 3; times++) {
        const session = (await store.get("two"))!;
        expect(Math.abs(session.cookie.expires!.getTime() - expires.getTime())).toBeLessThan(30_000);
        await store.set("two", Object.assign(session, { cart: [String(times)] }));
      }
      await store.clear();
    });

    test("keeps fields whose names every object has, or the store itself uses", async () => {
      const { store } = shop;
      const names = ["constructor", "toString", "__proto__", "hasOwnProperty", "serialized"];
      const fields = names.map((name) => `"${name}":"Ferrari"`);
      await store.set("id", JSON.parse(`{"cookie":{"originalMaxAge":60000},${fields}}`) as SessionData);
      const session = (await other.store.get("id"))!;
      expect(Object.keys(session)).toEqual(["cookie", ...names]);
      await other.store.set("id", Object.assign(session, { plan: "pro" }));
      expect(Object.entries((await store.get("id"))!)).toEqual([
        ["cookie", expect.anything()],
        ...names.map((name) => [name, "Ferrari"]),
        ["plan", "pro"],
      ]);
      await store.clear();
    });

    test("keeps a session of almost 512 KiB, and names the largest field of a larger one", async () => {
      const browser = await shop.logIn("ada");
      const upload = (text: string) => shop.run(browser, ({ session }) => Object.assign(session, { draft: { title: "Tea", text } }));
      expect((await upload("a".repeat(520_000))).status).toBe(200);
      expect(await Promise.all([1, 2, 3, 4].map(() => other.see(browser)))).toEqual(Array(4).fill({ user: "ada" }));
      for (const text of ["é".repeat(263_000), "a".repeat(5_000_000)]) {
        const response = await upload(text);
        expect([response.status, await response.text()]).toEqual([500, expect.stringContaining('its largest field is "draft.text"')]);
      }
      expect(await other.see(browser)).toEqual({ user: "ada" });
      await shop.store.clear();
    });

    test("takes null for no callback, as older applications write it", async () => {
      const none = null as unknown as undefined;
      await shop.store.set("id", { cookie: { originalMaxAge: null } } as SessionData, none);
      await shop.store.destroy("id", none);
      expect(await shop.store.get("id", none)).toBeNull();
    });

    test("leaves a session dead that was destroyed while a request ran", async () => {
      const browser = await shop.logIn("ada");
      const arrived = new Promise<() => void>((arrive) => (shop.paying = arrive));
      const answer = shop.ask(browser, "/pay", {});
      const finish = await arrived;
      await other.ask(browser, "/logout", {});
      finish();
      expect((await answer).status).toBe(200);
      expect(await shop.see(browser)).toEqual({});
      expect(await shop.store.length()).toBe(0);
    });

    test("keeps what two requests have changed at the same time", async () => {
      const browser = await shop.logIn("ada");
      const arrived = new Promise<() => void>((arrive) => (shop.paying = arrive));
      const answer = shop.ask(browser, "/pay", {});
      const finish = await arrived;
      await other.ask(browser, "/cart", { item: "tea" });
      finish();
      await answer;
      expect(await other.see(browser)).toEqual({ user: "ada", cart: ["tea"], plan: "pro" });
      await shop.store.clear();
    });

    test("logs a user out everywhere in one step", async () => {
      const browsers = [await shop.logIn("ada"), await other.logIn("ada"), await shop.logIn("bob")];
      expect(await shop.store.revokeAll("ada")).toBe(2);
      expect(await Promise.all(browsers.map((browser) => other.see(browser)))).toEqual([{}, {}, { user: "bob" }]);
      await shop.store.clear();
    });

    test("ends the sessions of a login that the provider has ended, or all of its user", async () => {
      const user = ({ user }: SessionData): string => user;
      const store = new HoldfastStore({ holdfast: open(0), namespace, user, login: ({ sid }) => sid });
      const cookie = { originalMaxAge: 60_000 };
      const logins = { laptop: "ada", phone: "ada", tablet: "bob" };
      await Promise.all(Object.entries(logins).map(([sid, user]) => store.set(sid, { cookie, user, sid } as SessionData)));
      const users = async (): Promise<string[]> => (await store.all()).map(({ user }) => user).sort();
      await store.deleteByLogoutToken({ sub: "ada", sid: "laptop" });
      expect(await users()).toEqual(["ada", "bob"]);
      await store.deleteByLogoutToken({ sub: "ada" });
      expect(await users()).toEqual(["bob"]);
      await store.deleteByLogoutToken({ sid: "tablet" });
      expect(await users()).toEqual([]);
      await expect(shop.store.deleteByLogoutToken({ sid: "tablet" })).rejects.toThrow("the option `login`");
    });

    test("counts, lists and clears sessions, also more than a page of them", async () => {
      const users = Array.from({ length: 210 }, (_, i) => `user ${i + 100}`);
      const cookie = { originalMaxAge: null };
      await Promise.all(users.map((user) => shop.store.set(`id of ${user}`, { cookie, user } as SessionData)));
      expect(await other.store.length()).toBe(210);
      const all = (await other.store.all()).map(({ id, user }) => [id, user]);
      expect(all.sort()).toEqual(users.map((user) => [`id of ${user}`, user]));
      expect((await other.store.ids()).sort()).toEqual(users.map((user) => `id of ${user}`));
      const [listed] = await other.store.all();
      await other.store.set(listed!.id!, Object.assign(listed!, { plan: "pro" }));
      expect(await shop.store.get(listed!.id!)).toMatchObject({ user: listed!.user, plan: "pro" });
      await other.store.clear();
      expect(await shop.store.all()).toEqual([]);
    });
  });
}
