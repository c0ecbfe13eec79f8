import { Holdfast } from "@holdfast/node";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { createTokens, type EdgeTokens } from "@holdfast/next/edge";
import { NextRequest } from "next/server";
import { beforeEach, expect, test, vi } from "vitest";

let twin: Twin;
let tokens: EdgeTokens<{ plan: string }>;
let asked: string[];
let cookies: Map<string, string>;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["Date", "performance"] });
  twin = createTwin({ protectedKeys: ["plan"] });
  asked = [];
  cookies = new Map();
  const fetch: typeof globalThis.fetch = (url, init) => {
    asked.push(new URL(String(url)).pathname);
    return twin.fetch(url, init);
  };
  tokens = createTokens({ audience: "shop", claims: ["plan"], fetch, key: twin.key, addresses: "http://twin.invalid" });
  return () => void vi.useRealTimers();
});

/** Opens a page: the proxy runs, and then the page reads the claims. */
async function visit() {
  const cookie = [...cookies].map((pair) => pair.join("=")).join("; ");
  const response = await tokens.tokenProxy(new NextRequest("https://shop.example/edge", { headers: { cookie } }));
  for (const { name, value, maxAge } of response.cookies.getAll()) {
    maxAge === 0 ? cookies.delete(name) : cookies.set(name, value);
  }
  if (!response.ok) return response.status;
  const stored = cookie ? "private, no-store" : null;
  expect(response.headers.get("cache-control"), "a shared cache must not store a user's response").toBe(stored);
  const passed = response.headers.get("x-middleware-request-cookie") ?? cookie;
  return tokens.tokenAuth(new Request("https://shop.example/edge", { headers: { cookie: passed } }));
}

const logIn = async (user: string) => {
  const { token } = await twin.create({ user_id: user, data: { plan: "pro" } });
  cookies.set("__Host-holdfast", token);
  return twin.session(token);
};
const name = "__Host-holdfast-token";

test("the proxy keeps a token in a cookie, and renews it in time", async () => {
  expect(await visit()).toBeNull();
  expect(asked).toEqual([]);
  await logIn("ada");
  expect(await visit(), "in the first request already").toMatchObject({ sub: "ada", data: { plan: "pro" } });
  const first = cookies.get(name);
  expect(await visit()).toMatchObject({ sub: "ada" });
  expect(asked).toEqual(["/api/tokens/", "/.well-known/jwks.json"]);
  vi.advanceTimersByTime(201_000);
  expect(await visit()).toMatchObject({ sub: "ada" });
  expect(cookies.get(name)).not.toBe(first);
});

test("the token of an earlier login is not used, and after a logout there is none", async () => {
  await logIn("ada");
  await visit();
  const eve = await logIn("eve");
  expect(await visit()).toMatchObject({ sub: "eve" });
  cookies.delete("__Host-holdfast");
  expect(await visit()).toBeNull();
  expect(cookies.has(name)).toBe(false);

  await logIn("eve");
  await eve.revokeAll();
  expect(await visit(), "the session has ended elsewhere").toBeNull();
});

test("staff who acted for a user is back in the own session when that one has ended", async () => {
  const staff = await logIn("grace");
  const acting = await staff.impersonate({ user_id: "ada", reason: "ticket 7" });
  cookies.set("__Host-holdfast-acting", acting.token);
  expect(await visit()).toMatchObject({ sub: "ada", act: { sub: "grace" } });
  await twin.user("ada").revokeAll();
  vi.advanceTimersByTime(201_000);
  expect(await visit()).toMatchObject({ sub: "grace" });
});

test("while no node answers, the token stays in use, and nobody is taken for signed out", async () => {
  await logIn("ada");
  await visit();
  vi.advanceTimersByTime(201_000);
  twin.outage = true;
  expect(await visit()).toMatchObject({ sub: "ada" });
  vi.advanceTimersByTime(110_000);
  expect(await visit()).toBe(503);
  twin.outage = false;
  expect(await visit()).toMatchObject({ sub: "ada" });
});

test("without a matcher, the app's scripts stay cacheable, and load during an outage", async () => {
  const headers = { cookie: `__Host-holdfast=${(await twin.create({ user_id: "ada" })).token}` };
  for (const outage of [true, false]) {
    twin.outage = outage;
    const response = await tokens.tokenProxy(new NextRequest("https://shop.example/_next/static/a.js", { headers }));
    expect([response.status, response.headers.get("cache-control")]).toEqual([200, null]);
  }
});

test("both functions reject another origin's write", async () => {
  const headers = { origin: "https://blog.shop.example", "sec-fetch-site": "same-site" };
  const request = new NextRequest("https://shop.example/edge", { method: "POST", headers });
  expect((await tokens.tokenProxy(request)).status).toBe(403);
  await expect(tokens.tokenAuth(request)).rejects.toMatchObject({ code: "cross_origin" });
});

test("the option tenant selects the sessions, and the error names it", async () => {
  const options = { audience: "shop", fetch: twin.fetch, key: twin.key, addresses: "http://twin.invalid" };
  cookies.set("__Host-holdfast", (await twin.create({ user_id: "ada", tenant_id: "north" })).token);
  tokens = createTokens({ ...options, tenant: "north" });
  expect(await visit()).toMatchObject({ sub: "ada" });
  tokens = createTokens({ ...options, tenant: "south" });
  await expect(visit()).rejects.toThrow("the option `tenant`");
});

test("an edge runtime needs no service key", async () => {
  const { token } = await twin.create({ user_id: "ada" });
  const keyless = new Holdfast({ fetch: twin.fetch });
  expect((await keyless.session(token).shortToken({ audience: "shop" })).token).toMatch(/^ey/);
});

test.each(["Łódź", "5 €", "a;b", "50% off"])("the proxy passes on another cookie with %s as it was sent", async (value) => {
  const { token } = await twin.create({ user_id: "ada" });
  const other = `other=${encodeURIComponent(value)}`;
  const headers = { cookie: `${other}; __Host-holdfast-token=old; __Host-holdfast=${token}` };
  const response = await tokens.tokenProxy(new NextRequest("https://shop.example/edge", { headers }));
  const short = response.cookies.get("__Host-holdfast-token")!.value;
  expect(response.headers.get("x-middleware-request-cookie")).toBe(
    `${other}; __Host-holdfast=${token}; __Host-holdfast-token=${short}`,
  );
});
