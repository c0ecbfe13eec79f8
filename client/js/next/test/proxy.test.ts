import { createTwin } from "@holdfast/node/testing";
import { createHoldfast, returnPath } from "@holdfast/next";
import { NextRequest } from "next/server";
import { expect, test, vi } from "vitest";
import { Browser } from "./browser.js";

const request = (browser: Browser, method = "GET") => {
  const cookie = [...browser.cookies.values()].map(({ name, value }) => `${name}=${value}`).join("; ");
  return new NextRequest("https://shop.example/account?tab=2", { method, headers: { cookie } });
};
const location = (response: Response) => response.headers.get("location");
const signIn = "https://shop.example/login?return_to=%2Faccount%3Ftab%3D2";

test("the optimistic proxy looks for a cookie, and the strict one asks", async () => {
  const twin = createTwin();
  const browser = new Browser();
  const holdfast = createHoldfast({ client: twin });
  for (const proxy of [holdfast.proxy, holdfast.strictProxy])
    expect(location(await proxy(request(browser)))).toBe(signIn);

  const { id } = await browser.act(() => holdfast.signIn({ user_id: "ada" }));
  for (const proxy of [holdfast.proxy, holdfast.strictProxy])
    expect(location(await proxy(request(browser)))).toBeNull();

  const { last_active_at } = (await twin.byId(id).get())!;
  twin.advance(600_000);
  await holdfast.strictProxy(request(browser));
  expect(await twin.byId(id).get(), "the page itself counts").toMatchObject({ last_active_at });

  await twin.byId(id).revoke();
  expect(location(await holdfast.proxy(request(browser)))).toBeNull();
  const redirect = await holdfast.strictProxy(request(browser));
  expect(location(redirect)).toBe(signIn);
  expect(redirect.headers.get("cache-control"), "else going forward after the login repeats it").toBe("no-store");

  twin.outage = true;
  const log = vi.spyOn(console, "error").mockReturnValue();
  expect(await (await holdfast.strictProxy(request(browser))).json()).toMatchObject({ status: 503 });
  const page = request(browser);
  page.headers.set("accept", "text/html,*/*;q=0.8");
  const trouble = await holdfast.strictProxy(page);
  expect([trouble.status, await trouble.text()]).toEqual([503, expect.stringContaining("This page tries again by itself.")]);
  expect(log.mock.calls).toEqual(Array(2).fill([expect.stringContaining("session store failed: no_leader")]));
  log.mockRestore();
});

test("userProxy redirects guests, but not users or staff whose impersonation has ended", async () => {
  const twin = createTwin();
  const browser = new Browser();
  const holdfast = createHoldfast({ client: twin });
  await browser.act(() => holdfast.signIn({ data: { cart: ["tea"] } }));
  expect(location(await holdfast.userProxy(request(browser)))).toBe(signIn);
  expect((await holdfast.strictProxy(request(browser))).status).toBe(200);

  await browser.act(() => holdfast.signIn({ user_id: "ada" }));
  expect((await holdfast.userProxy(request(browser))).status).toBe(200);
  const { id } = await browser.act(() => holdfast.impersonate({ user_id: "grace", reason: "ticket 7" }));
  await twin.byId(id).revoke();
  expect((await holdfast.userProxy(request(browser))).status).toBe(200);
});

test.each<[name: string, status: number, headers: Record<string, string>]>([
  ["a fetch", 401, { "sec-fetch-dest": "empty", referer: "https://shop.example/" }],
  ["the refresh after a logout", 307, { "sec-fetch-dest": "empty", referer: "https://shop.example/account?tab=2" }],
  ["a prefetch", 204, { "next-url": "/" }],
  ["a page load through a service worker", 307, { "sec-fetch-dest": "empty", accept: "text/html" }],
  ["a page load", 307, { "sec-fetch-dest": "document", accept: "text/html" }],
])("userProxy responds to %s with %d, while the other proxies redirect", async (_, status, headers) => {
  const { userProxy, strictProxy, proxy } = createHoldfast({ client: createTwin() });
  const visit = new NextRequest("https://shop.example/account", { headers });
  const responses = await Promise.all([userProxy(visit), strictProxy(visit), proxy(visit)]);
  expect(responses.map((response) => response.status)).toEqual([status, 307, 307]);
  expect((await userProxy(new NextRequest("https://shop.example/login", { headers }))).status).toBe(200);
});

const form = { accept: "text/html", referer: "https://shop.example/cart" };

test.each<[method: string, path: string, headers: Record<string, string>, status: number, target: string | null]>([
  ["POST", "/account", { "next-action": "7f" }, 401, "/login?return_to=%2Faccount;push"],
  ["POST", "/account/orders", form, 303, "https://shop.example/login?return_to=%2Fcart"],
  ["POST", "/account", {}, 401, null],
  ["PUT", "/account", { "next-url": "/" }, 401, null],
  ["OPTIONS", "/account", {}, 401, null],
  ["PUT", "/logout", {}, 401, null],
  ["POST", "/logout/all", {}, 401, null],
  ["POST", "/logout", form, 200, null],
  ["POST", "/login", form, 200, null],
  ["POST", "/login", { "next-action": "7f" }, 200, null],
  ["POST", "/login/callback", form, 200, null],
])("a logged-out visitor's %s %s with %j gets status %i, and a user's passes", async (method, path, headers, status, target) => {
  const twin = createTwin();
  const { proxy, strictProxy, userProxy } = createHoldfast({ client: twin });
  const cookie = `__Host-holdfast=${(await twin.create({ user_id: "ada" })).token}`;
  const visit = (more = {}) => new NextRequest(`https://shop.example${path}`, { method, headers: { ...headers, ...more } });
  for (const each of [proxy, strictProxy, userProxy]) {
    const response = await each(visit());
    expect([response.status, location(response) ?? response.headers.get("x-action-redirect")]).toEqual([status, target]);
    expect((await each(visit({ cookie }))).status).toBe(200);
  }
});

test.each([
  ["/shop/login", "/login?return_to=%2Faccount;push"],
  ["https://id.example/вход;a", "https://id.example/%D0%B2%D1%85%D0%BE%D0%B4%3Ba?return_to=%2Faccount;push"],
])("below a basePath, an action finds the sign-in page %s", async (signInPath, target) => {
  vi.stubEnv("__NEXT_ROUTER_BASEPATH", "/shop");
  const action = { method: "POST", headers: { "next-action": "7f" }, nextConfig: { basePath: "/shop" } };
  const { proxy } = createHoldfast({ client: createTwin(), signInPath });
  const { headers } = await proxy(new NextRequest("https://shop.example/shop/account", action));
  vi.unstubAllEnvs();
  expect(headers.get("x-action-redirect")).toBe(target);
});

test.each<[name: string, signInPath: string, at: string, target: string | null]>([
  ["below a basePath", "/login", "/shop/account", "https://shop.example/shop/login?return_to=%2Faccount"],
  ["written with the basePath", "/shop/login", "/shop/account", "https://shop.example/shop/login?return_to=%2Faccount"],
  ["on another domain", "https://id.example/in", "/shop/account", "https://id.example/in?return_to=%2Faccount"],
  ["that the matcher selects, too", "/login", "/shop/login?return_to=%2Faccount", null],
])("finds a sign-in page %s", async (_, signInPath, at, target) => {
  vi.stubEnv("__NEXT_ROUTER_BASEPATH", "/shop"); // the compiler of Next.js inserts it
  const { proxy, strictProxy, requireFresh, protect } = createHoldfast({ client: createTwin(), signInPath });
  const headers = { host: "shop.example", "sec-fetch-mode": "navigate" };
  const visit = () => new NextRequest(`https://shop.example${at}`, { headers, nextConfig: { basePath: "/shop" } });
  for (const handler of [proxy, strictProxy]) expect(location(await handler(visit()))).toBe(target);
  const guarded = await requireFresh("15m")(async () => new Response())(visit());
  const inRoute = await new Browser({ host: "shop.example" })
    .act(() => protect({ returnTo: "/account" }))
    .catch(({ digest }) => digest.split(";")[2]);
  if (target) expect([location(guarded), inRoute]).toEqual([target, target]);
  vi.unstubAllEnvs();
});

test("a sign-in page may read another name than return_to", async () => {
  const signInPath = (path: string) => `/enter?${new URLSearchParams({ callbackUrl: path })}`;
  const { proxy, protect } = createHoldfast({ client: createTwin(), signInPath });
  const browser = new Browser();
  expect(location(await proxy(request(browser)))).toBe("https://shop.example/enter?callbackUrl=%2Faccount%3Ftab%3D2");
  const lost = await browser.render(() => protect({ returnTo: "/account" })).catch((error) => error.digest);
  expect(lost).toContain(";/enter?callbackUrl=%2Faccount;");
});

test.each([
  ["/account?tab=2", "/account?tab=2"],
  ["account", "/account"],
  ["", "/"],
  ["https://shop.example/x", "/x"],
  ["https://evil.example/", "/"],
  ["//evil.example", "/"],
  ["/\\evil.example", "/"],
  ["/.//evil.example", "/"],
  ["/x/..//evil.example", "/"],
  ["/.//shop.example/.//evil.example", "/"],
  ["javascript:alert(1)", "/"],
  ["http://[", "/"],
])("after the sign-in, return_to=%s leads to %s", (wanted, path) => {
  expect(returnPath(`https://shop.example/login?${new URLSearchParams({ return_to: wanted })}`)).toBe(path);
  const form = new FormData();
  form.set("return_to", wanted);
  expect(returnPath(form)).toBe(wanted.startsWith("https://shop.example") ? "/" : path);
});

test.each([
  ["/login/callback", 200],
  ["/login/start/", 200],
  ["/login/history", 307],
  ["/account/login/start", 307],
])("with a catch-all matcher, a logged-out visitor of %s gets status %i", async (path, status) => {
  const { proxy, strictProxy, userProxy } = createHoldfast({ client: createTwin() });
  for (const each of [proxy, strictProxy, userProxy]) {
    expect((await each(new NextRequest(`https://shop.example${path}`))).status).toBe(status);
  }
});
