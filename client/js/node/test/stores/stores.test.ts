import { Holdfast } from "@holdfast/node";
import {
  type HoldfastStorage,
  holdfastStorage,
  type HoldfastStorageOptions,
  withHoldfast,
} from "@holdfast/node/better-auth";
import { HoldfastStore } from "@holdfast/node/express-session";
import { createTwin, type Twin } from "@holdfast/node/testing";
import type { BetterAuthOptions } from "better-auth";
import type { SessionData } from "express-session";
import { setImmediate as nextTurn } from "node:timers/promises";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import * as auth0 from "./auth0.js";
import * as betterAuth from "./better-auth.js";
import { Browser } from "./browser.js";
import { expressContract, Shop } from "./express-session.js";
import { linkContract } from "./links.js";
import { regenerate, renewalContract } from "./renewals.js";

const minute = 60_000;

let twin: Twin;
/** The requests that the stores have sent. `writes` contains only the writes. */
let sent: string[];
let writes: string[];
beforeEach(() => {
  twin = createTwin();
  [sent, writes] = [[], []];
});

function open(): Holdfast {
  const fetch: typeof globalThis.fetch = async (url, init) => {
    const headers = JSON.stringify(init?.headers);
    const body = new TextDecoder("latin1").decode(await new Response(init?.body).arrayBuffer());
    sent.push(`${init?.method} ${url} ${headers} ${body}`);
    if (init?.method !== "GET") {
      writes.push(`${init?.method} ${url}`);
    }
    return twin.fetch(url, init);
  };
  return new Holdfast({ fetch, key: twin.key });
}

describe("with the twin", () => {
  const { fetch, key } = createTwin();
  const open = (): Holdfast => new Holdfast({ fetch, key });
  expressContract(open);
  auth0.auth0Contract(open);
  betterAuth.betterAuthContract(open);
  linkContract(open);
  renewalContract(open);
});

describe("what leaves the process", () => {
  test("is no id of express-session", async () => {
    const shop = new Shop(open());
    const browser = await shop.logIn("ada");
    const [id] = /(?<=s%3A)[^.]+/.exec(browser.cookie)!;
    expect(sent.join()).toContain('"user":"ada"');
    expect(sent.join()).not.toContain(decodeURIComponent(id));
    shop.close();
  });

  test("is, with a secret, nothing that can be read without it", async () => {
    const secret = ["new", "old"];
    const shops = [
      new Shop(open(), { secret: "old" }),
      new Shop(open(), { secret }),
      new Shop(open(), { secret: "other" }),
    ];
    const [old, both, other] = shops as [Shop, Shop, Shop];
    const browser = await old.logIn("ada");
    expect(await both.see(browser)).toEqual({ user: "ada" });
    expect(await other.see(browser)).toEqual({});
    expect(sent.join()).not.toContain('"user"');
    shops.forEach((shop) => shop.close());
  });

  test("is no token of Auth0 or better-auth", async () => {
    const [site] = auth0.openSites(open);
    const browser = await site!.logIn("auth0|ada");
    await site!.see(browser);
    const [other] = betterAuth.openSites(open);
    const token = (await other!.signUp("ada@example.com")).cookie.split("=")[1]!.split(".")[0]!;
    expect(sent.length).toBeGreaterThan(4);
    expect(sent.join()).not.toMatch(/tokenSet|"token"/);
    expect(sent.join()).not.toContain(token);
  });
});

describe("in an overload, express-session's save", () => {
  test.for<[string, string | undefined, string | undefined, number]>([
    ["that logs out, as Passport's does, doesn't wait for a turn", "ada", undefined, 4],
    ["of a user waits for its turn", "ada", "ada", 1],
    ["of a guest waits for its turn", undefined, undefined, 1],
  ])("%s", async ([, before, after, retries]) => {
    const user = (session: SessionData): string | undefined => Reflect.get(session, "user");
    const ids = ["a", "b", "c", "d"];
    await Promise.all(ids.map((id) => new HoldfastStore({ holdfast: open(), user }).set(id, { user: before } as unknown as SessionData)));
    let puts = 0;
    const overloaded = { status: 503, headers: { "Content-Type": "application/problem+json" } };
    const fetch: typeof globalThis.fetch = async (url, init) =>
      init?.method === "PUT" && ++puts ? Response.json({ code: "overloaded" }, overloaded) : twin.fetch(url, init);
    const store = new HoldfastStore({ holdfast: new Holdfast({ fetch, key: twin.key, warn() {} }), user });
    const sessions = await Promise.all(ids.map((id) => store.get(id)));

    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    onTestFinished(() => void vi.useRealTimers());
    ids.forEach((id, i) => store.set(id, Object.assign(sessions[i]!, { user: after, page: 2 })));
    while (puts < ids.length) {
      await nextTurn();
    }
    await vi.advanceTimersByTimeAsync(125); // enough for one retry of each
    expect(puts - ids.length).toBe(retries);
  });
});

describe("express-session", () => {
  let shop: Shop;
  beforeEach(() => {
    shop = new Shop(open());
    return () => shop.close();
  });

  test("keeps a session for as long as somebody is active", async () => {
    const browser = await shop.logIn("ada");
    twin.advance(50 * minute);
    expect(await shop.see(browser)).toEqual({ user: "ada" });
    twin.advance(50 * minute);
    expect(await shop.see(browser)).toEqual({ user: "ada" });
    twin.advance(61 * minute);
    expect(await shop.see(browser)).toEqual({});
  });

  test("ends a session exactly maxAge after the last request", async () => {
    const browser = await shop.logIn("ada");
    for (const minutes of [0.9, 59.9]) {
      twin.advance(minutes * minute);
      expect(await shop.see(browser)).toEqual({ user: "ada" });
    }
    twin.advance(60 * minute);
    expect(await shop.see(browser)).toEqual({});
  });

  test("returns from get when a session ends, and null from then on", async () => {
    const cookie = { originalMaxAge: 30_000, expires: new Date(Date.now() + 30_000) };
    await shop.store.set("id", { cookie } as SessionData);
    expect((await shop.store.get("id"))!.cookie.expires).toEqual(cookie.expires);
    twin.advance(20_000);
    const { expires } = (await shop.store.get("id"))!.cookie;
    expect(Math.round((expires!.getTime() - Date.now()) / 10_000)).toBe(1); // nodes round down to seconds
    twin.advance(10_000);
    expect(await shop.store.get("id")).toBeNull();
  });

  test.for<[string, object, object]>([
    ["`expires` or `maxAge`", {}, { expires: new Date(NaN) }],
    ["`ttl`", { ttl: Number("1 day") }, {}],
    ["`ttl`", { ttl: () => undefined }, {}],
  ])("names the option %s if it is no time", async ([option, options, cookie]) => {
    const shop = new Shop(open(), options);
    await expect(shop.store.set("id", { cookie } as SessionData)).rejects.toThrow(option);
    expect(sent).toEqual([]);
    shop.close();
  });

  const objectId = { toString: () => "6578616d706c65" }; // like those of MongoDB
  test.for<[unknown, string?]>([
    ["ada", "ada"],
    [0, "0"],
    [7n, "7"],
    [objectId, "6578616d706c65"],
    [{ id: 7, name: "Ada" }, "7"],
    [{ _id: "6578616d706c65" }, "6578616d706c65"], // a document of Mongoose, after it was stored
    [{ name: "Ada" }],
    [Object.create(null)],
    [["ada", "bob"]],
    [{ toString: () => "{ _id: 7 }" }], // like a document of Mongoose
    [NaN],
    [() => "ada"],
  ])("logs out the user %o by an id, and refuses what is none", async ([user, id]) => {
    const store = new HoldfastStore({ holdfast: open(), user: () => user as string });
    const saved = store.set("id", {} as SessionData);
    if (id === undefined) {
      await expect(saved).rejects.toThrow("`user` must return an id, such as `session.user.id`");
      await expect(store.revokeAll(user as string)).rejects.toThrow("such as `session.user.id`");
    } else {
      await saved;
      expect([await store.revokeAll("bob"), await store.revokeAll(id)]).toEqual([0, 1]);
    }
  });

  test.for([undefined, null, false, ""])("a session whose user is %j belongs to nobody", async (user) => {
    const store = new HoldfastStore({ holdfast: open(), user: () => user as undefined });
    await store.set("id", {} as SessionData);
    await expect(store.revokeAll(user as unknown as string)).rejects.toThrow("such as `session.user.id`");
    expect(await store.length()).toBe(1);
  });

  test.for([undefined, JSON])("a session from before the option `user` gets its owner with one write", async (serializer) => {
    const before = new Shop(open(), { user: undefined, serializer });
    const after = new Shop(open(), { serializer });
    const browser = await before.logIn("ada");
    writes.length = 0;
    await after.see(browser);
    await after.see(browser);
    expect(writes).toEqual([expect.stringMatching(/^PUT/)]);
    expect(await after.store.ids()).toHaveLength(1);
    expect(await after.store.revokeAll("ada")).toBe(1);
    [before, after].forEach((each) => each.close());
  });

  test("does not extend a session again that is stored for the longest time already", async () => {
    const store = new HoldfastStore({ holdfast: open(), ttl: Infinity });
    await store.set("id", { user: "ada" } as SessionData);
    writes.length = 0;
    await store.touch("id", (await store.get("id"))!);
    expect(writes).toEqual([]);
  });

  test.for([false, true])(
    "writes nothing for who only looks around, but its time once a minute (resave: %j)",
    async (resave) => {
      const shop = new Shop(open(), { resave });
      const browser = await shop.logIn("ada");
      writes.length = 0;
      await shop.see(browser);
      await shop.see(browser);
      expect(writes).toEqual([]);
      twin.advance(2 * minute);
      await shop.see(browser);
      await shop.see(browser);
      expect(writes).toEqual([expect.stringMatching(/touch\/$/)]);
      shop.close();
    },
  );

  test("writes nothing for a page that reads the result of a merge", async () => {
    const browser = await shop.logIn("ada");
    await shop.run(browser, async ({ session }) => (await shop.ask(browser, "/cart", { item: "tea" }), (session.plan = "pro")));
    writes.length = 0;
    expect(await shop.see(browser)).toEqual({ user: "ada", cart: ["tea"], plan: "pro" });
    expect(writes).toEqual([]);
  });

  test.for(["touch", "save", "set"])("stores what the application's own `%s` changes", async (method) => {
    const browser = await shop.logIn("ada");
    writes.length = 0;
    await shop.run(browser, ({ session }) => {
      const target = (method === "set" ? shop.store : session) as unknown as Record<string, (...all: unknown[]) => unknown>;
      const original = target[method]!;
      const wrapper = (...all: unknown[]) => ((session.plan = "pro"), original.apply(target, all));
      target[method] = Object.defineProperty(wrapper, "name", { value: method });
      session.cart = ["tea"];
    });
    expect(writes).toHaveLength(1);
    expect(await shop.see(browser)).toEqual({ user: "ada", cart: ["tea"], plan: "pro" });
  });

  test("finds a session by its login for as long as it lives", async () => {
    const store = new HoldfastStore({ holdfast: open(), login: ({ sid }) => sid });
    await store.set("id", { cookie: { originalMaxAge: 3_600_000 }, sid: "laptop" } as SessionData);
    for (let times = 0; times < 3; times++) {
      twin.advance(50 * minute);
      await store.touch("id", (await store.get("id"))!);
    }
    await store.deleteByLogoutToken({ sid: "laptop" });
    expect(await store.get("id")).toBeNull();
  });

  test("remembers that a session is to live longer", async () => {
    const browser = await shop.logIn("ada");
    await shop.ask(browser, "/remember-me", {});
    await shop.see(browser);
    twin.advance(29 * 24 * 60 * minute);
    expect(await shop.see(browser)).toEqual({ user: "ada" });
  });

  test("answers when the session is saved, not before: a redirect leads to a page that knows of it", async () => {
    let hold: (save: () => void) => void;
    const held = new Promise<() => void>((arrive) => (hold = arrive));
    const slow = new Shop(
      new Holdfast({
        key: twin.key,
        fetch: async (url, init) => {
          if (init?.method === "PUT") await new Promise<void>((save) => hold(save));
          return twin.fetch(url, init);
        },
      }),
    );
    let answered = false;
    const answer = slow.logIn("ada").finally(() => (answered = true));
    const save = await held;
    await shop.see(new Browser()); // wait for as long as a response usually takes
    expect(answered).toBe(false);
    save();
    expect(await shop.see(await answer)).toEqual({ user: "ada" });
    slow.close();
  });

  test("shows the application's error page when the session could not be saved, and loses no login", async () => {
    const browser = await shop.logIn("ada");
    shop.paying = (finish) => {
      twin.outage = true;
      finish();
    };
    const answer = await shop.ask(browser, "/pay", {});
    expect(answer.status).toBe(503);
    expect(answer.headers.get("content-type")).toBe("text/plain; charset=utf-8");
    expect(await answer.text()).toMatch(/^sorry: the session store failed/);
    twin.outage = false;
    expect(await shop.see(browser)).toEqual({ user: "ada" });
  });

  test("fails one request of a visitor whose session is too large, and keeps the connection", async () => {
    const refusing = new Shop(
      new Holdfast({
        key: twin.key,
        fetch: async (url, init) => {
          const size = (init?.body as Uint8Array | null)?.length ?? 0;
          const problem = { code: "payload_too_large", detail: "an item holds at most 65536 bytes" };
          const headers = { "Content-Type": "application/problem+json", "Holdfast-Index": "0000000000000001.1" };
          return size > 65_536 ? Response.json(problem, { status: 413, headers }) : twin.fetch(url, init);
        },
      }),
    );
    const browser = await refusing.logIn("ada");
    const answer = await refusing.ask(browser, "/cart", { item: "a".repeat(70_000) });
    expect([answer.status, await answer.text()]).toEqual([500, expect.stringMatching(/at most 65536 bytes.*largest field is "cart"/)]);
    expect(answer.headers.get("connection")).toBe("keep-alive");
    expect(await refusing.see(browser)).toEqual({ user: "ada" });
    refusing.close();
  });

  test("shows the error page when a session holds what JSON does not know", async () => {
    const browser = await shop.logIn("ada");
    const answer = await shop.ask(browser, "/bigint");
    expect([answer.status, await answer.text()]).toEqual([500, expect.stringContaining("BigInt")]);
    expect(await shop.see(browser)).toEqual({ user: "ada" });
  });

  test("keeps the browser's cookie when its session could not be ended", async () => {
    const browser = await shop.logIn("ada");
    const { cookie } = browser;
    shop.arrive = () => (twin.outage = true);
    expect((await shop.ask(browser, "/login", { user: "bob" })).status).toBe(503);
    expect(browser.cookie).toBe(cookie);
    twin.outage = false;
    expect(await shop.see(browser)).toEqual({ user: "ada" });
  });

  test("shows pages on which nothing was put into the session, also when nothing can be saved", async () => {
    const shop = new Shop(open(), { saveUninitialized: true });
    twin.outage = true;
    expect((await shop.ask(new Browser(), "/")).status).toBe(200);
    expect((await shop.ask(new Browser(), "/nowhere")).status).toBe(404);
    shop.close();
  });

  test("lets a response that has begun end, and tells the application", async () => {
    const browser = await shop.logIn("ada");
    shop.arrive = () => (twin.outage = true);
    expect(await (await shop.ask(browser, "/stream")).text()).toBe("one two");
    await vi.waitFor(() => expect(shop.failures).toEqual([expect.objectContaining({ status: 503 })]));
  });

  test("shows pages while nothing can be saved also when the secret has changed", async () => {
    const [before, after] = ["old", ["new", "old"]].map((secret) => new Shop(open(), { secret })) as [Shop, Shop];
    const browser = await before.logIn("ada");
    after.arrive = () => (twin.outage = true);
    const answer = await after.ask(browser, "/");
    expect([answer.status, await answer.json()]).toEqual([200, { user: "ada" }]);
    [before, after].forEach((each) => each.close());
  });

  test("sends the first answer where an application gives two", async () => {
    const browser = await shop.logIn("ada");
    for (const path of ["/twice", "/twice-streamed"]) {
      const answer = await shop.ask(browser, path);
      expect([answer.status, answer.headers.get("x-second"), await answer.text()]).toEqual([200, null, '{"answer":"first"}']);
    }
    expect(await shop.see(browser)).toEqual({ user: "ada", plan: "max" });
  });

  test("takes the lifetime of each session from a function, whatever its cookie says", async () => {
    const shop = new Shop(open(), { ttl: ({ user }) => (user === "ada" ? 7200 : 600) });
    const [ada, bob] = [await shop.logIn("ada"), await shop.logIn("bob")];
    twin.advance(12 * minute);
    expect([await shop.see(ada), await shop.see(bob)]).toEqual([{ user: "ada" }, {}]);
    twin.advance(119 * minute);
    expect(await shop.see(ada)).toEqual({ user: "ada" });
    shop.close();
  });

  test("keeps a session without a cookie for a day", async () => {
    await shop.store.set("id", { user: "ada" } as SessionData);
    twin.advance(23 * 60 * minute);
    expect(await shop.store.get("id")).toEqual({ user: "ada" });
    twin.advance(61 * minute);
    expect(await shop.store.get("id")).toBeNull();
  });

  test("renews no session with disableTouch, but those that are changed", async () => {
    const shop = new Shop(open(), { disableTouch: true });
    const [ada, bob] = [await shop.logIn("ada"), await shop.logIn("bob")];
    twin.advance(50 * minute);
    await shop.see(ada);
    await shop.ask(bob, "/cart", { item: "tea" });
    twin.advance(50 * minute);
    expect([await shop.see(ada), await shop.see(bob)]).toEqual([{}, { user: "bob", cart: ["tea"] }]);
    shop.close();
  });

  test("stores sessions as a serializer writes them, also those from before it", async () => {
    const backwards = (text: string): string => [...text].reverse().join("");
    const serializer = {
      stringify: (session: object) => backwards(JSON.stringify(session)),
      parse: async (text: string) => JSON.parse(backwards(text)) as SessionData,
    };
    const browser = await shop.logIn("ada");
    const other = new Shop(open(), { serializer });
    expect(await other.see(browser)).toEqual({ user: "ada" });
    sent.length = 0;
    await other.ask(browser, "/cart", { item: "tea" });
    expect(sent.join()).toContain("aet");
    writes.length = 0;
    expect(await other.see(browser)).toEqual({ user: "ada", cart: ["tea"] });
    expect(writes).toEqual([]);
    expect((await shop.ask(browser, "/")).status).toBe(500);
    expect(String(shop.failures)).toContain("pass the same one to the store");
    other.close();
  });

  test("tells the ids of sessions to whoever has the secret, also of one that needs all the room", async () => {
    const large = "a".repeat(524_200);
    const cookie = { originalMaxAge: null };
    await shop.store.set("one", { cookie } as SessionData);
    await shop.store.set("two", { cookie, plan: large } as SessionData);
    await shop.store.set("large", { cookie, plan: large.slice(1000) } as SessionData);
    expect((await shop.store.ids()).sort()).toEqual(["large", "one"]);
    expect(await shop.store.get("two")).toMatchObject({ plan: large });
    const other = new Shop(open(), { secret: "another" });
    await other.store.set("three", { cookie } as SessionData);
    expect(await other.store.ids()).toEqual(["three"]);
    expect(sent.join()).not.toMatch(/"id":"(one|two|three)"/);
    other.close();
  });

  test.for([0, 30])("sets no cookie for the old id until five seconds after a login that takes %i seconds", async (seconds) => {
    const browser = new Browser();
    await shop.ask(browser, "/cart", { item: "tea" });
    const late = browser.copy();
    const getsCookie = async (): Promise<boolean> => (await shop.ask(late.copy(), "/cart", { item: "cake" })).headers.has("set-cookie");
    const response = await shop.run(browser, async (request) => {
      await regenerate(request);
      twin.advance(seconds * 1000);
      expect(await getsCookie()).toBe(false);
      request.session.user = "ada";
    });
    expect(response.status).toBe(200);
    twin.advance(4000);
    expect(await getsCookie()).toBe(false);
    twin.advance(1001);
    expect(await getsCookie()).toBe(true);
  });

  /** Returns a shop with linked logins. `intercept` may change or reject each put, given its Holdfast-Login. */
  function linkedShop(intercept: (login: string) => string | Response): Shop {
    const fetch: typeof globalThis.fetch = async (url, init) => {
      const headers = new Headers(init?.headers);
      const login = headers.has("holdfast-login") ? intercept(headers.get("holdfast-login")!) : undefined;
      typeof login === "string" && headers.set("holdfast-login", login);
      return login instanceof Response ? login : twin.fetch(url, { ...init, headers });
    };
    const shop = new Shop(new Holdfast({ fetch, key: twin.key }), { linkSessions: true });
    onTestFinished(() => shop.close());
    return shop;
  }
  const problem = (status: number, code: string): Response => Response.json({ code }, { status, headers: { "Content-Type": "application/problem+json" } });

  test("regenerate logs out even if the disks are too full for a move", async () => {
    const shop = linkedShop((login) => (login.includes("replaces") ? problem(507, "disk_low") : login));
    const browser = await shop.logIn("ada");
    expect((await shop.run(browser.copy(), regenerate)).status).toBe(200);
    expect(await shop.see(browser)).toEqual({});
  });

  test("ends the moved login if the next user is at the session limit", async () => {
    const shop = linkedShop((login) => (login === "user=bob" ? problem(409, "session_limit") : login));
    const browser = await shop.logIn("ada");
    expect((await shop.ask(browser, "/login", { user: "bob" })).status).toBe(409);
    await vi.waitFor(async () => expect((await twin.user("ada").sessions()).sessions).toEqual([]));
  });

  test("a moved login ends after five minutes if its request never saves", async () => {
    const shop = linkedShop((login) => login);
    const response = await shop.run(await shop.logIn("ada"), async (request) => {
      await regenerate(request);
      twin.advance(5 * minute);
      expect((await twin.user("ada").sessions()).sessions).toEqual([]);
    });
    expect(response.status).toBe(200);
  });

  test("takes trouble for no logout", async () => {
    const browser = await shop.logIn("ada");
    twin.outage = true;
    expect((await shop.ask(browser, "/")).status).toBe(503);
    twin.outage = false;
    expect(await shop.see(browser)).toEqual({ user: "ada" });
    const stranger = new Shop(new Holdfast({ fetch: twin.fetch, key: "hfk_wrong" }));
    void stranger.store.destroy("a failure that nobody waits for ends no process");
    expect((await stranger.ask(browser, "/")).status).toBe(500);
    stranger.close();
  });
});

describe("better-auth", () => {
  const day = 24 * 60 * minute;
  const variables = ["BETTER_AUTH_SECRETS", "BETTER_AUTH_SECRET", "AUTH_SECRET"];
  beforeEach(() => {
    variables.forEach((name) => vi.stubEnv(name, undefined));
    return () => vi.unstubAllEnvs();
  });

  test("keeps what has no lifetime for 400 days after it was last read", async () => {
    const storage = holdfastStorage({ holdfast: open(), secret: "a secret" });
    await storage.set("api-keys", '["1"]');
    await storage.set("code", "271828", 30 * 86_400);
    for (let times = 0; times < 3; times++) {
      twin.advance(399 * day);
      expect(await storage.get("api-keys")).toBe('["1"]');
      expect(await storage.get("code")).toBeNull();
    }
    writes.length = 0;
    await storage.get("api-keys");
    expect(writes).toEqual([]);
    expect(await storage.getAndDelete("api-keys")).toBe('["1"]');
  });

  test.for<[string, Record<string, string>]>([
    ["BETTER_AUTH_SECRET", { BETTER_AUTH_SECRET: "old" }],
    ["AUTH_SECRET", { AUTH_SECRET: "old" }],
    ["BETTER_AUTH_SECRETS", { BETTER_AUTH_SECRETS: "1:old" }],
    ["BETTER_AUTH_SECRETS, in which it is no longer the first", { BETTER_AUTH_SECRETS: "2:new, 1:old" }],
    ["what better-auth opens old values with", { BETTER_AUTH_SECRETS: "2:new", BETTER_AUTH_SECRET: "old" }],
  ])("finds its secret in %s", async ([, env]) => {
    await holdfastStorage({ holdfast: open(), secret: "old" }).set("key", "value", 60);
    Object.entries(env).forEach(([name, value]) => vi.stubEnv(name, value));
    expect(await holdfastStorage({ holdfast: open() }).get("key")).toBe("value");
  });

  test("names the picture that makes a session too large", async () => {
    const value = JSON.stringify({ session: { token: "t" }, user: { name: "Ada", image: "a".repeat(600_000) } });
    await expect(holdfastStorage({ holdfast: open(), secret: "a secret" }).set("t", value, 60)).rejects.toThrow('largest field is "user.image"');
  });

  test("takes the secrets of betterAuth, and says so when there is none", async () => {
    const secrets = [{ version: 2, value: "new" }, { version: 1, value: "old" }];
    await holdfastStorage({ holdfast: open(), secrets }).set("key", "value", 60);
    expect(await holdfastStorage({ holdfast: open(), secret: "new" }).get("key")).toBe("value");
    expect(await holdfastStorage({ holdfast: open(), secret: "old" }).get("key")).toBeNull();
    await expect(holdfastStorage({ holdfast: open() }).get("key")).rejects.toThrow("betterAuth(withHoldfast({ secret, … }))");
  });

  test("encrypts with the `secret` of betterAuth through withHoldfast, and opens what was stored before", async () => {
    const holdfast = open();
    const database = { user: [], session: [], account: [], verification: [] };
    const repeated = new betterAuth.Site(holdfast, database);
    const named = new betterAuth.Site(holdfast, database, (options) => withHoldfast(options, { holdfast }));
    const [ada, bob] = [await repeated.signUp("ada@example.com"), await named.signUp("bob@example.com")];
    expect([await named.see(ada), await repeated.see(bob)]).toEqual(["Ada", "Ada"]);
    expect(sent.join()).not.toContain('"token"');
    expect((await named.ask(ada.copy(), "/sign-out", {})).status).toBe(200);
    expect(await repeated.see(ada)).toBeNull();
  });

  test.for<[string, BetterAuthOptions, HoldfastStorageOptions, Record<string, string>]>([
    ["the `secrets` of betterAuth", { secrets: [{ version: 1, value: "first" }], secret: "old" }, {}, {}],
    ["BETTER_AUTH_SECRETS, as better-auth does", { secret: "old" }, {}, { BETTER_AUTH_SECRETS: "1:first" }],
    ["the `secret` of betterAuth", { secret: "first" }, {}, { BETTER_AUTH_SECRET: "old" }],
    ["BETTER_AUTH_SECRET", {}, {}, { BETTER_AUTH_SECRET: "first", AUTH_SECRET: "old" }],
    ["a secret of the storage's own", { secret: "old" }, { secret: "first" }, {}],
  ])("encrypts with %s before all others, and decrypts with each", async ([, options, storage, env]) => {
    const holdfast = open();
    const stored = (secret: string): HoldfastStorage => holdfastStorage({ holdfast, secret });
    await stored("old").set("before", "value", 60);
    Object.entries(env).forEach(([name, value]) => vi.stubEnv(name, value));
    const { secondaryStorage } = withHoldfast(options, { holdfast, ...storage });
    await secondaryStorage.set("now", "value", 60);
    expect(await stored("first").get("now")).toBe("value");
    expect(await secondaryStorage.get("before")).toBe("value");
  });

  test("withHoldfast says what to do without a secret, and beside another storage", async () => {
    const holdfast = open();
    const { secondaryStorage } = withHoldfast({}, { holdfast });
    await expect(secondaryStorage.set("key", "value", 60)).rejects.toThrow("the option `secret` of betterAuth");
    expect(() => withHoldfast({ secondaryStorage }, { holdfast })).toThrow("remove that option");
  });
});

describe("@auth0/nextjs-auth0", () => {
  const day = 24 * 60 * minute;

  test("keeps a session while somebody is active, but not for ever", async () => {
    const [site] = auth0.openSites(open);
    const browser = await site!.logIn("auth0|ada");
    await site!.ask(browser, "/");
    writes.length = 0;
    await site!.ask(browser, "/");
    expect(writes).toEqual([]);
    for (let days = 0; days < 2; days++) {
      twin.advance(0.9 * day);
      await site!.ask(browser, "/");
      expect(await site!.see(browser)).toBe("auth0|ada");
    }
    twin.advance(1.1 * day);
    expect(await site!.see(browser)).toBeNull();
  });

  test("lets a session live its whole time after the last request, but no longer than the login may last", async () => {
    const [site] = auth0.openSites(open);
    const browser = await site!.logIn("auth0|ada");
    for (let days = 0; days < 2; days++) {
      twin.advance(0.9 * minute);
      writes.length = 0;
      await site!.ask(browser, "/");
      expect(writes).toEqual([]);
      twin.advance(day - 0.1 * minute);
      await site!.ask(browser, "/");
      expect(await site!.see(browser)).toBe("auth0|ada");
    }
    const internal = { sid: "old", createdAt: Date.now() / 1000 - 3 * 86_400 + 30 };
    await site!.store.set("id", { user: { sub: "auth0|ada" }, tokenSet: { accessToken: "a", expiresAt: 0 }, internal });
    expect(await site!.store.get("id")).not.toBeNull();
    twin.advance(31_000);
    expect(await site!.store.get("id")).toBeNull();
  });

  test("refuses a logout that names neither a user nor a login", async () => {
    const [site] = auth0.openSites(open);
    await expect(site!.store.deleteByLogoutToken({ sub: undefined })).rejects.toThrow("needs `sub`");
  });

  test("does not bring back old tokens with a request that only shows that the user is there", async () => {
    const [{ store }, other] = auth0.openSites(open) as [auth0.Site, auth0.Site];
    const tokenSet = { accessToken: "first", expiresAt: 0 };
    const session = { user: { sub: "auth0|ada" }, tokenSet, internal: { sid: "laptop", createdAt: Date.now() / 1000 } };
    await store.set("id", session);
    const [one, two] = [(await store.get("id"))!, (await other.store.get("id"))!];
    await other.store.update("id", { ...two, tokenSet: { ...two.tokenSet, accessToken: "second" } });
    expect(await store.update("id", { ...one, theme: "dark" })).toBe(true);
    expect(await store.get("id")).toMatchObject({ tokenSet: { accessToken: "second" }, theme: "dark" });
    await store.delete("id");
    expect(await other.store.update("id", { ...two, theme: "light" })).toBe(false);
    expect(await store.get("id")).toBeNull();
  });
});

test("express-session gets a 503 from a nearly full disk", async () => {
  const full = { status: 507, headers: { "Content-Type": "application/problem+json" } };
  const holdfast = new Holdfast({ fetch: async () => Response.json({ code: "disk_low" }, full), key: twin.key });
  await expect(new HoldfastStore({ holdfast }).set("a", {} as SessionData)).rejects.toMatchObject({ status: 503, cause: { code: "disk_low" } });
});
