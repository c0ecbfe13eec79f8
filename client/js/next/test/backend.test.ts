/** Tests what an application needs to share its sessions with another backend. */
import { createHoldfast } from "@holdfast/next";
import { createTwin } from "@holdfast/node/testing";
import { NextRequest } from "next/server";
import { expect, test, vi } from "vitest";
import { Browser } from "./browser.js";

const link = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" };

test.each<[name: string, hasToken: boolean, headers: Record<string, string>]>([
  ["an action", true, { "sec-fetch-site": "same-origin", origin: "https://shop.example" }],
  ["an action over plain HTTP", true, { origin: "http://shop.example" }],
  ["a link or a redirect from another site", true, link],
  ["a trusted origin", true, { "sec-fetch-site": "same-site", origin: "https://app.shop.example" }],
  ["a form on another site", false, { ...link, origin: "https://other.example" }],
  ["a form that hides its origin", false, { ...link, origin: "null" }],
  ["a form on another site over plain HTTP", false, { origin: "http://other.example" }],
  ["another subdomain", false, { "sec-fetch-site": "same-site", origin: "https://blog.shop.example" }],
  ["an image on another site", false, { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors" }],
])("sessionHeaders for %s contains the token: %s", async (_, hasToken, headers) => {
  const sessions = createHoldfast({ client: createTwin(), warn: vi.fn(), trustedOrigins: ["https://app.shop.example"] });
  const browser = new Browser({ host: "shop.example", ...headers });
  await browser.act(() => sessions.signIn({ user_id: "ada" }));
  expect("Authorization" in (await browser.act(() => sessions.sessionHeaders()))).toBe(hasToken);
});

test.each([
  ["https://blog.shop.example", 403],
  ["https://app.shop.example", 200],
])("requireFresh responds to a form on %s with %d", async (origin, status) => {
  const client = createTwin();
  const { requireFresh } = createHoldfast({ client, trustedOrigins: ["https://app.shop.example"] });
  const { token } = await client.create({ user_id: "ada", auth: { time: new Date().toISOString() } });
  const headers = { ...link, "sec-fetch-site": "same-site", origin, cookie: `__Host-holdfast=${token}` };
  const request = new Request("https://shop.example/pay", { method: "POST", headers });
  expect((await requireFresh("15m")(() => new Response())(request)).status).toBe(status);
});

test("sessionHeaders selects the same session as auth", async () => {
  const twin = createTwin();
  const sessions = createHoldfast({ client: twin });
  const browser = new Browser();
  const headers = (): Promise<Record<string, string>> => browser.render(() => sessions.sessionHeaders());
  const own = await browser.act(() => sessions.signIn({ user_id: "ada" }));
  const acting = await browser.act(() => sessions.impersonate({ user_id: "grace", reason: "ticket 7" }));
  for (const { id } of [acting, own]) {
    expect((await headers())["Authorization"]).toContain(`Session hfs_${id}.`);
    await twin.byId(id).revoke();
  }
  expect(await headers()).toEqual({ "User-Agent": "Firefox/150.0", "X-Forwarded-For": "192.0.2.7" });
});

test("after an impersonation has ended, writes get no session instead of the staff member's", async () => {
  const twin = createTwin();
  const sessions = createHoldfast({ client: twin });
  const headers = { origin: "https://shop.example", "sec-fetch-site": "same-origin" };
  const browser = new Browser(headers);
  await browser.act(() => sessions.signIn({ user_id: "ada" }));
  const { id } = await browser.act(() => sessions.impersonate({ user_id: "grace", reason: "ticket 7" }));
  await twin.byId(id).revoke();

  const cookie = [...browser.cookies.values()].map(({ name, value }) => `${name}=${value}`).join("; ");
  const post = (accept = "*/*") =>
    new NextRequest("https://shop.example/pay", { method: "POST", headers: { ...headers, cookie, accept } });
  expect((await sessions.userProxy(post())).status, "the write is left to its route").toBe(200);
  for (const [accept, status] of [["*/*", 401], ["text/html", 303]] as const) {
    const guarded = await sessions.refuseImpersonation(() => new Response())(post(accept));
    expect([guarded.status, guarded.headers.get("set-cookie")]).toEqual([status, expect.stringContaining("Max-Age=10;")]);
  }
  const load = async (mode: string): Promise<string | null> => {
    const request = new NextRequest("https://shop.example/pay", { headers: { cookie, "sec-fetch-mode": mode } });
    return (await sessions.strictProxy(request)).headers.get("set-cookie");
  };
  expect([await load("cors"), await load("navigate")]).toEqual([null, expect.stringContaining("-acting=;")]);

  await browser.act(async () => {
    expect(await sessions.auth()).toBeNull();
    expect(await sessions.sessionHeaders()).not.toHaveProperty("Authorization");
    await expect(sessions.updateSession({ theme: "dark" })).rejects.toMatchObject({ status: 401 });
  });
  expect(await browser.act(() => sessions.auth()), "a second click").toBeNull();
  expect(browser.cookies.get("__Host-holdfast-acting")?.maxAge, "no page can delete the cookie").toBe(10);
  await browser.fetch(sessions.handlers.GET);
  expect(await browser.act(() => sessions.auth())).toMatchObject({ user_id: "ada" });
});

test("after an impersonation, a logout ends the staff member's session, but not everywhere", async () => {
  const twin = createTwin();
  const { auth, signIn, impersonate, signOut } = createHoldfast({ client: twin });
  const browser = new Browser();
  await browser.act(() => signIn({ user_id: "ada" }));
  await browser.act(() => impersonate({ user_id: "grace", reason: "ticket 7" }));
  await browser.act(() => signOut());
  expect(await browser.render(() => auth()), "a live impersonation ends alone").toMatchObject({ user_id: "ada" });

  await browser.act(() => impersonate({ user_id: "grace", reason: "ticket 8" }));
  await twin.user("grace").revokeAll();
  expect(await browser.render(() => auth())).toMatchObject({ user_id: "ada" });
  await expect(browser.act(() => signOut({ everywhere: true }))).rejects.toMatchObject({ status: 401 });
  expect((await twin.user("ada").sessions()).sessions).toHaveLength(1);
  await browser.act(() => signOut());
  expect([(await twin.user("ada").sessions()).sessions, [...browser.cookies.keys()]]).toEqual([[], []]);
});

test("a bare route handler rejects another origin's form, unless it passes anyOrigin", async () => {
  const { auth, signIn, updateSession } = createHoldfast({ client: createTwin() });
  const form = { ...link, origin: "null", "content-length": "3" };
  const browser = new Browser(form);
  await expect(browser.act(() => signIn({ user_id: "ada" }))).rejects.toThrow("{ anyOrigin: true }");
  await browser.act(async () => {
    await signIn({ user_id: "ada" }, { anyOrigin: true });
    await updateSession({ plan: "pro" });
  });
  expect(await browser.act(() => auth({ anyOrigin: true }))).toMatchObject({ data: { plan: "pro" } });
  await expect(browser.act(() => auth())).rejects.toMatchObject({ code: "cross_origin" });
  expect(await new Browser({ ...form, "next-action": "7" }).act(() => auth()), "Next.js checks actions").toBeNull();
});

test.each([undefined, "strong"] as const)("consistency %s applies to every check of the session", async (consistency) => {
  const twin = createTwin();
  const fetch = vi.fn(twin.fetch);
  const sessions = createHoldfast({ fetch, key: twin.key, consistency });
  const browser = new Browser();
  await browser.act(() => sessions.signIn({ user_id: "ada" }));
  const cookie = [...browser.cookies.values()].map(({ name, value }) => `${name}=${value}`).join("; ");
  const request = new NextRequest("https://shop.example/account", { headers: { cookie } });
  const setCookie = vi.spyOn(browser.cookies, "set");
  const isStrong = async (check: () => Promise<unknown>): Promise<boolean> => {
    fetch.mockClear();
    await browser.act(check);
    return new Headers(fetch.mock.lastCall?.[1]?.headers).get("holdfast-consistency") === "strong";
  };
  for (const check of [
    () => sessions.auth(),
    () => sessions.protect(),
    () => sessions.userProxy(request),
    () => sessions.strictProxy(request),
    () => sessions.refuseImpersonation(() => new Response())(request),
  ]) {
    expect(await isStrong(check), String(check)).toBe(consistency === "strong");
  }
  expect(await isStrong(() => sessions.auth({ consistency: "local" }))).toBe(false);
  expect(setCookie, "a cookie would make each action render the page again").not.toHaveBeenCalled();
});

test("consistency rejects a misspelled value", () => {
  expect(() => createHoldfast({ consistency: "Strong" as "strong" })).toThrow('must be "local" or "strong"');
});
