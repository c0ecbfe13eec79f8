import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import { Holdfast } from "@holdfast/node";
import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import { createTwin, type Twin } from "@holdfast/node/testing";
import type { SessionData, Store } from "express-session";
import fastify, { type FastifyInstance } from "fastify";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { nameOf } from "../../src/stores/texts.js";
import { Shop } from "./express-session.js";
import { OldStore } from "./old-store.js";

let twin: Twin;
let old: OldStore;
/** The method and address of each request to Holdfast. */
let sent: string[];
let refuses: (request: string, body: string) => boolean;
beforeEach(() => {
  [twin, old, sent, refuses] = [createTwin(), new OldStore(), [], () => false];
});

afterEach(() => void vi.useRealTimers());

function client(timeout?: number): Holdfast {
  const fetch: typeof globalThis.fetch = async (url, init) => {
    sent.push(`${init?.method} ${url}`);
    const isRefused = refuses(sent.at(-1)!, await new Response(init?.body).text());
    return isRefused ? Response.json({ code: "forbidden" }, { status: 403 }) : twin.fetch(url, init);
  };
  return new Holdfast({ fetch, key: twin.key, timeout });
}

const open = (options: HoldfastStoreOptions = {}): HoldfastStore =>
  new HoldfastStore({ holdfast: client(), user: ({ user }) => user, from: old, ...options });

test("a revocation rejects a user's unseen logins, but not those of another application's user with that id", async () => {
  const other = new OldStore();
  const [shop, blog] = [open({ namespace: "shop" }), open({ namespace: "blog", from: other })];
  [old, other].forEach((store) => store.put("id", { user: "ada" }));
  await shop.revokeAll("ada");
  expect([await shop.get("id"), old.texts.size]).toEqual([null, 0]);
  expect(await blog.get("id")).toMatchObject({ user: "ada" });
  expect([await shop.length(), await blog.length(), await blog.ids()]).toEqual([0, 1, ["id"]]);
});

test("erase ends a user's seen and unseen logins in both stores, and deletes the history", async () => {
  const store = open({ linkSessions: true });
  Object.entries({ seen: "ada", unseen: "ada", other: "bob" }).forEach(([id, user]) => old.put(id, { user }));
  await store.get("seen");
  await store.erase("ada");
  expect([...old.texts.keys()]).toEqual(["unseen", "other"]);
  const found = [await store.get("seen"), await store.get("unseen"), await store.get("other")];
  expect(found).toMatchObject([null, null, { user: "bob" }]);
  expect((await twin.history({ userId: "ada" })).events).toEqual([]);
});

test("a logout token ends a login's seen and unseen sessions in both stores", async () => {
  const store = open({ login: ({ sid }) => sid });
  Object.entries({ seen: "one", unseen: "one", other: "two" }).forEach(([id, sid]) => old.put(id, { user: "ada", sid }));
  await store.get("seen");
  await store.deleteByLogoutToken({ sid: "one" });
  expect([...old.texts.keys()]).toEqual(["unseen", "other"]);
  expect([await store.get("unseen"), await store.get("other")]).toMatchObject([null, { user: "ada" }]);
});

test.each([true, false])("revokeOthers keeps only the caller, in both stores (linkSessions: %s)", async (linkSessions) => {
  const shop = new Shop(client(), { from: old, linkSessions });
  onTestFinished(() => shop.close());
  const [here, there] = [await shop.logIn("ada"), await shop.logIn("ada")];
  await shop.run(here, (request) => shop.store.revokeOthers(request));
  expect(old.texts.size).toBe(1);
  expect([await shop.see(here), await shop.see(there)]).toEqual([{ user: "ada" }, {}]);
});

test("a session that's created again under its id stays", async () => {
  const store = open();
  const session = (): SessionData => ({ plan: "pro", cookie: { originalMaxAge: null } }) as SessionData;
  await store.set("id", session());
  await store.destroy("id");
  await store.set("id", session());
  expect(await store.get("id")).toMatchObject({ plan: "pro" });
});

test("what a store does to a session causes no repair", async () => {
  let clock = 0;
  old.alter = (session) => Object.assign(session, { lastModified: new Date(Date.now() + clock++) }, "at" in session && { sorted: { a: 1, b: 2 } });
  const parse = (text: string): SessionData => JSON.parse(text, (field, value) => (field === "at" ? new Date(value) : value));
  const store = open({ secret: "secret", serializer: { parse, stringify: JSON.stringify } });
  await store.set("id", { at: new Date(1), sorted: { b: 2, a: 1 }, none: undefined, cookie: { originalMaxAge: null } } as never);
  [sent, old.written] = [[], []];
  await store.get("id");
  const session = await store.get("id");
  expect(session).toMatchObject({ at: new Date(1) });
  expect(session).not.toHaveProperty("lastModified");
  expect([old.written, sent.filter((request) => !request.startsWith("GET"))]).toEqual([[], []]);
});

test("changes in both stores are merged, and a removal wins", async () => {
  const store = open();
  old.put("id", { user: "ada" });
  await store.get("id");
  const without = open({ from: undefined });
  await without.set("id", Object.assign((await without.get("id"))!, { user: "bob", plan: "pro" }));
  old.put("id", { cart: ["tea"] });
  for (const session of [await store.get("id"), JSON.parse(old.texts.get("id")!)]) {
    expect(session).toEqual({ cookie: expect.anything(), plan: "pro", cart: ["tea"] });
  }
});

test.each([true, false])("after a copy that failed halfway, the old store decides (logout: %s)", async (isLogout) => {
  const store = open();
  old.put("id", { user: "ada" });
  refuses = (request, body) => request.includes("sign-ins") && body.startsWith("{");
  await expect(store.get("id")).rejects.toThrow("the session store failed");
  refuses = () => false;
  if (isLogout) {
    old.texts.clear();
  }
  expect((await store.get("id"))?.user).toBe(isLogout ? undefined : "ada");
});

test.each([false, true])("an outage of the old store is an error, and no logout (hidden: %s)", async (hidesErrors) => {
  old = new OldStore({ hidesErrors });
  const store = open();
  ["id", "unseen"].forEach((id) => old.put(id, { user: "ada" }));
  await store.get("id");
  old.error = new Error("down");
  await expect(store.get("id")).rejects.toThrow("down");
  await expect(store.sync(["id"])).rejects.toThrow("down");
  await expect(open({ namespace: "empty" }).sync(["unseen"])).rejects.toThrow("down");
  old.error = undefined;
  expect(await store.get("id")).toMatchObject({ user: "ada" });
});

test.each(["get", "sync"])("%s keeps an unseen session that the old store hides during its repair", async (method) => {
  old.put("id", { user: "ada" });
  const get = old.get.bind(old);
  old.get = (sid, done) => (sent.some((request) => request.startsWith("PUT")) ? done() : get(sid, done));
  await (method === "get" ? open().get("id") : open().sync(["id"]));
  expect(old.liveIds()).toEqual(["id"]);
});

test("a store that hides the errors of its writes too causes no logout", async () => {
  const store = open();
  old.put("id", { user: "ada" });
  await store.get("id");
  const get = vi.spyOn(old, "get").mockImplementation((_, done) => done());
  await expect(store.get("id")).rejects.toMatchObject({ status: 503, message: expect.stringContaining("may be down") });
  get.mockRestore();
  expect([await store.get("id"), old.liveIds()]).toMatchObject([{ user: "ada" }, ["id"]]);
});

test.each([
  ["an empty session", (_: string, { user }: SessionData): boolean => !user],
  ["a deleted user", (sid: string, { user }: SessionData): boolean => !!user && !old.texts.has(sid)],
  ["an id that isn't a UUID", (sid: string): boolean => !/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(sid)],
])("a probe passes a store that rejects %s, and is neither left behind nor copied", async (_, rejects) => {
  const [store, id, set] = [open(), crypto.randomUUID(), old.set.bind(old)];
  old.set = async (sid, session, done) => (rejects(sid, session) ? done(new Error("rejected")) : set(sid, session, done));
  old.put(id, { user: "ada" });
  await store.get(id);
  old.texts.delete(id);
  expect([await store.get(id), old.liveIds()]).toEqual([null, []]);
  const probe = old.written.at(-1)!;
  old.put(probe, {}); // another process's probe is in flight
  expect([await store.sync([probe]), await store.ids()]).toEqual([{ synced: 0, failed: [] }, []]);
});

test("a serializer's defaults aren't the store's own fields", async () => {
  old.alter = (session) => Object.assign({ user: "", visits: 0, cart: [] }, session);
  old.put("id", { user: "ada", visits: 7, cart: ["tea"] });
  expect(await open().get("id")).toMatchObject({ user: "ada", visits: 7, cart: ["tea"] });
});

test("the old store's ttl function gets express-session's cookie", async () => {
  Object.assign(old, { ttl: ({ cookie }: SessionData) => cookie.maxAge! / 2000 }).put("id", { user: "ada" });
  await open().get("id");
  expect((await twin.items("express-session").get(await nameOf("id")))!.ttl).toBeCloseTo(1800, -2);
});

const hourly = (fields: object = {}): SessionData =>
  ({ user: "ada", cookie: { originalMaxAge: 3_600_000, expires: new Date(Date.now() + 3_600_000) }, ...fields }) as SessionData;

test.each(["set", "touch"] as const)("%s extends a copy in a store without touch, but not at every request", async (method) => {
  vi.setSystemTime(Date.now());
  const store = open();
  await store.set("id", hourly());
  for (const [seconds, isRewritten] of [[30, false], [7, true], [30, false], [3000, true]] as const) {
    vi.setSystemTime(Date.now() + seconds * 1000);
    old.written = [];
    await store[method]("id", Object.assign((await store.get("id"))!, hourly()));
    expect(old.written).toEqual(isRewritten ? ["id"] : []);
  }
  expect(old.ends.get("id")).toBeGreaterThanOrEqual(Date.now() + 3_599_000);
});

test.each([
  ["a logout", (): unknown => old.texts.delete("id"), null],
  ["newer data", (): unknown => old.put("id", { user: "ada", plan: "pro" }), { plan: "pro", cart: ["tea"] }],
])("a rewrite doesn't undo %s on the old code, even if Holdfast is slow", async (_, onOldCode, wanted) => {
  const store = open();
  await store.set("id", hourly());
  const session = Object.assign((await store.get("id"))!, { cart: ["tea"] });
  const get = old.get.bind(old);
  let reads = 0;
  old.get = (sid, done) => {
    get(sid, done);
    return ++reads === 2 ? onOldCode() : undefined; // the second read is the one under the lock
  };
  await store.set("id", session);
  expect([old.read("id"), await store.get("id")]).toMatchObject([wanted, wanted]);
});

test.each([
  ["connect-redis", { ttl: 900 }, 900],
  ["connect-pg-simple", { ttl: undefined }, 86_400],
  ["connect-mongo, session-file-store", { options: { ttl: 1_209_600 } }, 1_209_600],
  ["connect-mongodb-session", { options: { expires: 900_000 } }, 900],
  ["Sequelize, MySQL", { options: { expiration: 900_000 } }, 900],
  ["memorystore, Prisma", { options: { ttl: 900_000 }, prune() {} }, 900],
  ["the same, by default", { options: {}, prune() {} }, 86_400],
  ["a function", { ttl: () => 900 }, 900],
  ["an unknown store", {}, undefined],
])("a session without maxAge keeps the lifetime of %s", async (name, properties, ttl) => {
  Reflect.deleteProperty(old, "ttl");
  Object.assign(old, properties);
  ["seen", "unseen"].forEach((id) => old.put(id, { cookie: { originalMaxAge: null } }));
  await open().get("seen");
  expect((await twin.items("express-session").get(await nameOf("seen")))!.ttl).toBeCloseTo(ttl ?? 86_400, -2);
  if (ttl !== 86_400) {
    await expect(open().sync(["unseen"])).rejects.toThrow(ttl && name !== "a function" ? `\`ttl: ${ttl}\`` : "as `ttl`");
    expect(await open().length()).toBe(1);
  }
  expect(await open({ ttl: ttl === 86_400 ? undefined : 60 }).sync(["unseen"])).toEqual({ synced: 2, failed: [] });
});

test("sessions with maxAge need no ttl", async () => {
  old = new OldStore({ ttl: 900 });
  old.put("id", { user: "ada" });
  expect(await open().sync(["id"])).toEqual({ synced: 1, failed: [] });
});

/** Puts sessions into the old store, and copies them. */
async function synced(count: number, options: HoldfastStoreOptions = {}): Promise<string[]> {
  const ids = Array.from({ length: count }, (_, i) => `id${i}`);
  ids.forEach((id) => old.put(id, { user: id }));
  await open(options).sync(ids);
  return ids;
}

test.each([
  [2, 2, false],
  [3, 3, true],
  [10, 9, false],
  [20, 10, false],
  [19, 10, true],
])("of %i sessions, %i have ended: sync asks first: %s", async (count, ended, asks) => {
  for (const store of ["old", "Holdfast"]) {
    [twin, old] = [createTwin(), new OldStore()];
    const ids = await synced(count);
    for (const id of ids.slice(0, ended)) {
      await (store === "old" ? old.texts.delete(id) : open({ from: undefined }).destroy(id));
    }
    if (asks) {
      await expect(open().sync(ids)).rejects.toThrow(`would end ${ended} of ${count} sessions`);
      expect(old.texts.size + (await open().length())).toBe(2 * count - ended);
    }
    expect(await open().sync(ids, { allowMassLogout: asks })).toEqual({ synced: count - ended, failed: [] });
    expect([old.texts.size, await open().length()]).toEqual([count - ended, count - ended]);
  }
});

test("sync ends nothing once processes run without `from`", async () => {
  const ids = await synced(20);
  await Promise.all(["a", "b", "c"].map((id) => open({ from: undefined }).set(id, hourly())));
  old.texts.delete("id0"); // it has expired, because only Holdfast's copy was extended
  await expect(open().sync(ids)).rejects.toThrow("the move is over");
  expect([old.texts.size, await open().length()]).toEqual([19, 23]);
});

test("a session that can't be decrypted never counts as ended", async () => {
  const ids = await synced(1, { secret: "secret" });
  await expect(open().sync(ids, { allowMassLogout: true })).rejects.toThrow("can't decrypt 1 sessions");
  await expect(open().get("id0")).rejects.toThrow("`secret`");
  await open().set("readable", hourly());
  expect(await open().sync(ids)).toEqual({ synced: 1, failed: [expect.stringContaining("`secret`")] });
  expect(await open({ secret: "secret" }).get("id0")).toMatchObject({ user: "id0" });
});

test("sync waits for a slow profile, and not forever for one that hangs", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const pending: (() => void)[] = [];
  const profile = ({ user }: SessionData): Promise<{ name: string }> =>
    new Promise((resolve) => pending.push(() => user === "slow" && resolve({ name: "Slow" })));
  ["slow", "hangs"].forEach((user) => old.put(user, { user }));
  const result = open({ linkSessions: true, profile }).sync(["slow", "hangs"]);
  while (pending.length < 2) {
    await new Promise(setImmediate);
  }
  await vi.advanceTimersByTimeAsync(29_000);
  pending.forEach((finish) => finish());
  await vi.advanceTimersByTimeAsync(1000);
  expect(await result).toEqual({ synced: 2, failed: [] });
  expect((await twin.user("slow").sessions()).sessions).toMatchObject([{ name: "Slow" }]);
});

test.each([
  ["before the move", true, "ada"],
  ["during the move", true, undefined],
  ["during the move", false, "ada"], // that call ends only linked logins
])("a job's logout %s, with linkSessions %s, leaves an unseen login as %s", async (when, linkSessions, user) => {
  const logOutAt = async (time: string): Promise<void> => {
    vi.setSystemTime(Date.now() + 1000);
    await (when === time && twin.user("ada").revokeAll());
    vi.setSystemTime(Date.now() + 1000);
  };
  old.put("phone", { user: "ada" });
  await logOutAt("before the move");
  await open({ linkSessions }).set("guest", hourly({ user: undefined }));
  await logOutAt("during the move");
  await open({ linkSessions }).sync(["phone"]);
  expect([old.read("phone")?.user, (await open({ from: undefined }).get("phone"))?.user]).toEqual([user, user]);
});

test("undoMove gives the old store Holdfast's changes and logouts, and forgets one application's move", async () => {
  const [blog, options] = [open({ namespace: "blog", from: new OldStore() }), { linkSessions: true }];
  await blog.set("id", hourly());
  const ids = await synced(3, options);
  await open().revokeAll("ada");
  await twin.user("id0").revokeAll();
  await open({ from: undefined }).destroy("id1"); // as its expiry does
  await open({ from: undefined }).set("new", hourly());
  await open(options).undoMove(ids);
  expect([await open().length(), old.liveIds(), await blog.length()]).toEqual([0, ["id1", "id2", "new"], 1]);
  expect((await twin.items("holdfast.sign-ins").keys()).keys, "the blog's mark and beginning").toHaveLength(2);
  expect(await open(options).sync(old.liveIds())).toEqual({ synced: 3, failed: [] });
});

test("undoMove deletes nothing after the move is over", async () => {
  const ids = await synced(3);
  await expect(open({ from: new OldStore() }).undoMove([])).rejects.toThrow("would end 3 of 3");
  await Promise.all(["a", "b", "c"].map((id) => open({ from: undefined }).set(id, hourly())));
  await expect(open().undoMove(ids)).rejects.toThrow("the move is over");
  expect(await open().length()).toBe(6);
});

test("a guest's mark ends soon after the session", async () => {
  await Promise.all([open().set("login", hourly()), open().set("guest", hourly({ user: undefined }))]);
  const marks = async (): Promise<number> => (await twin.items("holdfast.sign-ins").keys()).keys.length;
  const before = await marks();
  twin.advance(2 * 3_600_000 + 1000);
  expect(await marks()).toBe(before - 1);
});

test("a mark of release 0.21.0 still counts", async () => {
  const markName = await nameOf(JSON.stringify(["move", "express-session", "mark", "id"]));
  const mark = (): Promise<unknown> => twin.items("holdfast.sign-ins").set(markName, '{"RxeOP3p7n9nF":"plHSYfToqQeG"}', { ttl: 3_000_000 });
  await open({ from: undefined }).set("id", hourly());
  await mark();
  old.put("id", { user: "bob" });
  expect(await open().get("id"), "the mark shows that the old code has changed the user").toMatchObject({ user: "bob" });
  for (const hasExpired of [false, true]) {
    await (hasExpired && open({ from: undefined }).destroy("id"));
    await mark();
    await open().undoMove(["id"]);
    expect(await open().get("id"), "the mark is forgotten").toMatchObject({ user: "bob" });
  }
  await mark();
  old.texts.clear();
  expect(await open().get("id")).toBeNull();
});

test("sync skips a damaged session, and copies the others", async () => {
  old.put("id", { user: "ada" });
  old.put("damaged", {});
  old.texts.set("damaged", "{");
  expect(await open().sync(["damaged", "id"])).toEqual({ synced: 1, failed: ["the value isn't JSON"] });
});

test.each(["old", "Holdfast"])("a logout that fails in one store stays final once that's back (%s)", async (down) => {
  const store = open();
  old.put("id", { user: "ada" });
  await store.get("id");
  if (down === "old") {
    vi.spyOn(old, "destroy").mockImplementationOnce((_, done) => done(new Error("down")));
  }
  refuses = () => down === "Holdfast";
  await expect(store.destroy("id")).rejects.toThrow();
  refuses = () => false;
  expect([await store.get("id"), old.texts.size, await store.length()]).toEqual([null, 0, 0]);
});

test.each([true, false])("signOutDevice ends one session in both stores (linkSessions: %s)", async (linkSessions) => {
  const store = open({ linkSessions });
  ["here", "there"].forEach((id) => old.put(id, { user: "ada" }));
  await store.sync(["here", "there"]);
  const request = { sessionID: "here", session: await store.get("here") } as never;
  const other = (await store.devices(request)).find(({ is_current }) => !is_current)!;
  expect([await store.signOutDevice(request, other.id), [...old.texts.keys()]]).toEqual([true, ["here"]]);
  expect([await store.get("there"), await store.get("here")]).toMatchObject([null, { user: "ada" }]);
});

test("a logout token for a user ends their seen and unseen sessions", async () => {
  const store = open();
  Object.entries({ seen: "ada", unseen: "ada", other: "bob" }).forEach(([id, user]) => old.put(id, { user }));
  await store.get("seen");
  await store.deleteByLogoutToken({ sub: "ada" });
  expect([...old.texts.keys()]).toEqual(["unseen", "other"]);
  expect([await store.get("unseen"), await store.get("other")]).toMatchObject([null, { user: "bob" }]);
});

test("Fastify doesn't start with `from`", async () => {
  const app = fastify();
  app.register(fastifyCookie).register(fastifySession, { store: open(), secret: "a".repeat(32) });
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await expect(app.ready()).rejects.toThrow("must implement compareAndSet");
  expect(warn).toHaveBeenCalledWith(expect.stringContaining("only with express-session"));
});

test.each([{}, { maxAge: 3_600_000 }])("Fastify moves with a stop, by running sync: %o", async (lifetime) => {
  const start = async (store: Store): Promise<FastifyInstance> => {
    const app = fastify();
    const options = { store, secret: "a".repeat(32), cookie: { secure: false, ...lifetime } };
    app.register(fastifyCookie).register(fastifySession, options as never);
    app.get("/login", async (request) => {
      await request.session.regenerate();
      return Object.assign(request.session, { user: "ada" }).user;
    });
    app.get("/", async ({ session }) => Reflect.get(session, "user") ?? "nobody");
    onTestFinished(() => app.close());
    return app;
  };
  const compareAndSet = (sid: string, _: string, session: SessionData, done: () => void): unknown => old.set(sid, session, done);
  const [cookie] = (await (await start(Object.assign(old, { compareAndSet }))).inject("/login")).cookies;
  expect(await open({ linkSessions: true }).sync(old.liveIds())).toEqual({ synced: 1, failed: [] });

  const after = await start(open({ from: undefined, linkSessions: true }));
  const user = async (): Promise<string> => (await after.inject({ url: "/", cookies: { [cookie!.name]: cookie!.value } })).body;
  expect([await user(), await user()]).toEqual(["ada", "ada"]);
  await twin.user("ada").revokeAll();
  expect(await user()).toBe("nobody");
});

test("the wait for another process's repair ends with the client's timeout", async () => {
  await open({ from: undefined }).set("id", { user: "ada", cookie: { originalMaxAge: null } } as SessionData);
  await new Promise<void>((isLocked) => {
    old.beforeSet = () => new Promise(() => isLocked());
    void open().get("id");
  });
  await expect(open({ holdfast: client(200) }).get("id")).rejects.toMatchObject({ status: 503 });
  old.beforeSet = async () => {};
  twin.advance(16_000);
  expect(await open().get("id")).toMatchObject({ user: "ada" });
});

test("sync takes an async iterable, and passes on logouts", async () => {
  const store = open();
  async function* ids(): AsyncGenerator<string> {
    for (let i = 0; i < 201; i++) {
      old.put(`id${i}`, { user: `user${i}` });
      yield `id${i}`;
    }
  }
  expect(await store.sync(ids())).toEqual({ synced: 201, failed: [] });
  old.texts.delete("id0");
  expect([await store.sync([]), await store.length()]).toEqual([{ synced: 200, failed: [] }, 200]);
}, 30_000);

test("mistakes get errors", async () => {
  expect(() => open({ from: {} as Store })).toThrow("must be a store");
  expect(() => open({ consistency: "local" })).toThrow("stale read");
  await expect(open({ from: undefined }).sync([])).rejects.toThrow("needs the option `from`");
  await expect(open({ from: undefined }).undoMove([])).rejects.toThrow("needs the option `from`");
  await expect(open().sync("id")).rejects.toThrow("needs a list");
  await expect(open().sync([{ sid: "id" }] as never)).rejects.toThrow("as strings");
  await expect(open().clear()).rejects.toThrow("has no `clear`");
  const ofFastify = { encryptedSessionId: "id", isModified: () => true } as never;
  await expect(open().set("id", ofFastify)).rejects.toThrow("only with express-session");
});
