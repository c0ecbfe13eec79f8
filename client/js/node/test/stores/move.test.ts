import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import { Holdfast } from "@holdfast/node";
import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { type SessionData, Store } from "express-session";
import fastify from "fastify";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Shop } from "./express-session.js";

type Done = (error?: unknown, session?: SessionData | null) => void;

/** A store that keeps JSON. `alter` changes what it returns, as real stores do. */
class OldStore extends Store {
  readonly texts = new Map<string, string>();
  writes = 0;
  error: Error | undefined;
  alter = (session: SessionData): SessionData => session;
  beforeSet = async (): Promise<void> => {};

  get(sid: string, done: Done): void {
    const text = this.texts.get(sid);
    done(this.error, text ? this.alter(JSON.parse(text)) : null);
  }

  async set(sid: string, session: SessionData, done: Done): Promise<void> {
    await this.beforeSet();
    this.writes++;
    this.put(sid, session);
    done();
  }

  destroy(sid: string, done: Done): void {
    this.texts.delete(sid);
    done();
  }

  put(sid: string, fields: object): void {
    this.texts.set(sid, JSON.stringify({ cookie: { originalMaxAge: 3_600_000, expires: new Date(0) }, ...fields }));
  }
}

let twin: Twin;
let old: OldStore;
/** The method and address of each request to Holdfast. */
let sent: string[];
let refuses: (request: string, body: string) => boolean;
beforeEach(() => {
  [twin, old, sent, refuses] = [createTwin(), new OldStore(), [], () => false];
});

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
  Object.assign(old, { options: { touchAfter: 60 } });
  old.alter = (session) => Object.assign(session, { lastModified: new Date(clock++), sorted: { a: 1, b: 2 } });
  const parse = (text: string): SessionData => JSON.parse(text, (field, value) => (field === "at" ? new Date(value) : value));
  const store = open({ secret: "secret", serializer: { parse, stringify: JSON.stringify } });
  await store.set("id", { at: new Date(1), sorted: { b: 2, a: 1 }, none: undefined, cookie: { originalMaxAge: null } } as never);
  [sent, old.writes] = [[], 0];
  await store.get("id");
  const session = await store.get("id");
  expect(session).toMatchObject({ at: new Date(1) });
  expect(session).not.toHaveProperty("lastModified");
  expect([old.writes, sent.filter((request) => !request.startsWith("GET"))]).toEqual([0, []]);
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

test("an outage of the old store is an error, and no logout", async () => {
  const store = open();
  old.put("id", { user: "ada" });
  await store.get("id");
  old.error = new Error("down");
  await expect(store.get("id")).rejects.toThrow("down");
  await expect(store.sync(["id"])).rejects.toThrow("down");
  old.error = undefined;
  expect(await store.get("id")).toMatchObject({ user: "ada" });
});

test("sync skips a damaged session, and copies the others", async () => {
  old.put("id", { user: "ada" });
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

test("sync takes the ids as it needs them, and passes on logouts", async () => {
  const store = open();
  let copiedBeforeLast = 0;
  async function* ids(): AsyncGenerator<string> {
    for (let i = 0; i < 201; i++) {
      old.put(`id${i}`, { user: `user${i}` });
      copiedBeforeLast = i === 200 ? await store.length() : 0;
      yield `id${i}`;
    }
  }
  expect(await store.sync(ids())).toEqual({ synced: 201, failed: [] });
  expect(copiedBeforeLast).toBe(200);
  old.texts.delete("id0");
  expect([await store.sync([]), await store.length()]).toEqual([{ synced: 200, failed: [] }, 200]);
}, 30_000);

test("mistakes get errors", async () => {
  expect(() => open({ from: {} as Store })).toThrow("must be a store");
  expect(() => open({ consistency: "local" })).toThrow("stale read");
  await expect(open({ from: undefined }).sync([])).rejects.toThrow("needs the option `from`");
  await expect(open().sync("id")).rejects.toThrow("needs a list");
  await expect(open().sync([{ sid: "id" }] as never)).rejects.toThrow("as strings");
  await expect(open().clear()).rejects.toThrow("has no `clear`");
  const ofFastify = { encryptedSessionId: "id", isModified: () => true } as never;
  await expect(open().set("id", ofFastify)).rejects.toThrow("only with express-session");
});
