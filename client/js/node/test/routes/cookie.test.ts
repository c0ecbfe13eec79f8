import { createHoldfast, type WebOptions } from "@holdfast/node/routes";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { IncomingMessage, ServerResponse } from "node:http";
import { Socket } from "node:net";
import { beforeEach, expect, test, vi } from "vitest";
import logins from "../../../../testdata/plainhttp.json" with { type: "json" }; // as in the tests of other clients

type Cookie = NonNullable<WebOptions["cookie"]>;

const shop = "https://shop.example/api/session";
const visit = (cookie = "", method = "GET"): Request => new Request(shop, { method, headers: { cookie } });

let twin: Twin;
beforeEach(() => {
  twin = createTwin();
});
const site = (cookie?: Cookie, options: WebOptions = {}) => createHoldfast({ client: twin, cookie, ...options });
/** Logs in, and returns the Set-Cookie headers, without the secrets. */
async function logIn(options: Cookie, more?: WebOptions, sent = ""): Promise<string[]> {
  const answer = new Headers();
  await site(options, more).signIn(visit(sent), answer, { user_id: "ada", absolute_timeout: "1h" });
  return answer.getSetCookie().map((line) => line.replace(/=(?:hfs_|[\da-f]{16}\.)[^;]+/, "=…"));
}

test("name, domain, path, SameSite and lifetime of the cookies are as the application says", async () => {
  const wide = {
    name: "__Secure-shop",
    domain: ".Shop.example",
    path: "/app",
    sameSite: "strict",
    maxAge: 60,
  } as const;
  const attributes = "Path=/app; Domain=shop.example; Max-Age=60; HttpOnly; SameSite=Strict; Secure";
  expect(await logIn(wide)).toEqual([`__Secure-shop=…; ${attributes}`, `__Secure-shop-index=…; ${attributes}`]);
  expect((await logIn({ maxAge: -1 }))[0], "until the browser is closed").toBe(
    "__Host-holdfast=…; Path=/; HttpOnly; SameSite=Lax; Secure",
  );
  expect((await logIn({ maxAge: 7200 }))[0], "no longer than the session").toMatch(/Max-Age=(3600|3599);/);
  expect((await logIn({ ...wide, sameSite: "none" }, { insecureCookies: true }))[0], "over http").toBe(
    "shop=…; Path=/app; Domain=shop.example; Max-Age=60; HttpOnly; SameSite=Lax",
  );
});

test.each<[string, Cookie]>([
  ["name", { domain: "shop.example" }],
  ["name", { path: "/app" }],
  ["name", { name: "a b" }],
  ["formerName", { formerName: "__Host-holdfast" }],
  ["domain", { name: "shop", domain: "127.0.0.1" }],
  ["domain", { name: "shop", domain: "shop.example; Secure" }],
  ["path", { name: "shop", path: "/;" }],
  ["sameSite", { sameSite: "Lax" as "lax" }],
  ["partitioned", { partitioned: true }],
  ["maxAge", { maxAge: 0.5 }],
])("what browsers would refuse is an error that names %s: %j", (option, cookie) => {
  expect(() => site(cookie)).toThrow(`cookie.${option} `);
});

test("a login under the former name goes on, also while some processes know only that", async () => {
  const { token } = await twin.create({ user_id: "ada" });
  const before = `__Host-holdfast=${token}`;
  const { auth, handler, signOut } = site({
    name: "__Secure-shop",
    domain: "shop.example",
    formerName: "__Host-holdfast",
  });
  expect(await auth(visit(before))).toMatchObject({ user_id: "ada" });
  const cookies = (await handler(visit(before))).headers.getSetCookie();
  expect(cookies, "the old one stays").toEqual([expect.stringContaining(`__Secure-shop=${token}; Path=/; Domain=`)]);
  const both = `${before}; __Secure-shop=${token}`;
  expect((await handler(visit(both))).headers.getSetCookie()).toEqual([]);

  const answer = new Headers();
  await signOut(visit(both), answer);
  const gone = answer.getSetCookie().map((line) => line.replace(/ Path=\/;| HttpOnly.*/g, ""));
  expect(gone).toEqual([
    "__Host-holdfast=; Max-Age=0;",
    "__Secure-shop=; Domain=shop.example; Max-Age=0;",
    "__Secure-shop-index=; Domain=shop.example; Max-Age=0;",
  ]);
  expect(await auth(visit(both))).toBeNull();
});

test("an impersonation under the former name goes on, until a rotation moves it or a logout ends it", async () => {
  const staff = await twin.create({ user_id: "staff" });
  const { token } = await twin.session(staff.token).impersonate({ user_id: "ada", reason: "ticket 7" });
  const sent = `old=${staff.token}; old-acting=${token}`;
  const { auth, handler, signOut } = site({ name: "new", formerName: "old" }, { rotate: true });
  const changes = (headers: Headers) => headers.getSetCookie().flatMap((line) => /^\w+(-acting)?=(hfs)?/.exec(line)?.[0] ?? []);
  expect(await auth(visit(sent))).toMatchObject({ user_id: "ada" });

  twin.advance(31_000);
  const rotated = await handler(new Request(`${shop}/refresh`, { method: "POST", headers: { cookie: sent } }));
  expect(changes(rotated.headers)).toEqual(["old-acting=", "new-acting=hfs"]);

  const answer = new Headers();
  await signOut(visit(sent), answer);
  expect(changes(answer)).toEqual(["old-acting=", "new-acting="]);
  expect(await auth(visit(sent))).toMatchObject({ user_id: "staff" });
});

test("a login goes on whose cookie got another domain or path, and so another token", async () => {
  for (const [cookie, newFirst] of [
    [{ name: "shop", domain: "shop.example" }, false],
    [{ name: "shop", path: "/app" }, true],
  ] as const) {
    const { token: before } = await twin.create({ user_id: "ada" });
    twin.advance(31_000);
    const { token } = await twin.session(before).refresh({ rotate: true });
    twin.advance(31_000); // more than 30 s after the rotation, the old token counts as stolen
    const cookies = [`shop=${before}`, `shop=${token}`];
    const sent = (newFirst ? cookies.reverse() : cookies).join("; ");
    expect(await site(cookie).auth(visit(sent)), sent).toMatchObject({ user_id: "ada" });
  }
});

test.each(logins.cases)("a login over http that browsers will forget is logged once: $about", async ({ headers, warns }) => {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  for (const insecureCookies of [true, false]) {
    const { signIn } = site(undefined, { insecureCookies });
    for (const user_id of ["ada", "bob"]) await signIn(new Request(shop, { headers: Object.entries(headers) }), new Headers(), { user_id });
  }
  const expected = warns ? [[expect.stringMatching(/http:.*set HOLDFAST_INSECURE_COOKIES=1/)]] : [];
  expect(warn.mock.calls).toEqual(expected);
  warn.mockRestore();
});

test("a cache that makes its key from a function's arguments never confuses two visits", () => {
  const sessions = site();
  const [ada, bob] = ["ada", "bob"].map((token) => JSON.stringify(sessions.visit(visit(`__Host-holdfast=hfs_${token}`))));
  expect(ada).not.toBe(bob);
  expect(ada, "loggers serialize it, too").not.toContain("hfs_");
});

test.each<[sent: string, set: string, expected: string]>([
  ["__Host-holdfast=hfs_a", "max-age=60", "max-age=60, private"],
  ["theme=dark; old=hfs_a", "max-age=60", "max-age=60, private"],
  ["__Host-holdfast-acting=hfs_a", "no-cache", "no-cache, private"],
  ["__Host-holdfast=hfs_a", "Public, max-age=60", "Public, max-age=60"],
  ["__Host-holdfast=hfs_a", "s-maxage=60", "s-maxage=60"],
  ["__Host-holdfast=hfs_a", "no-store", "no-store"],
  ["__Host-holdfast=; other=hfs_a", "max-age=60", "max-age=60"],
  ["", "max-age=60", "max-age=60"],
])("with the cookies %j, Cache-Control: %s becomes %s", async (cookie, set, expected) => {
  const sessions = site({ formerName: "old" });
  const { headers } = sessions.visit(visit(cookie)).finish(new Response("", { headers: { "Cache-Control": set } }));
  expect(headers.get("Cache-Control")).toBe(expected);

  const request = Object.assign(new IncomingMessage(new Socket()), { method: "GET", headers: { cookie } });
  const response = new ServerResponse(request);
  await expect(sessions.visit(request, { response }).accessToken()).rejects.toThrow();
  expect(response.writeHead(200, { "Cache-Control": set }).getHeader("Cache-Control")).toBe(expected);
});

test("a response is private if the second of an application's two cookies has a token", async () => {
  const cookie = `staff=${(await twin.create({ user_id: "ada" })).token}`;
  const request = Object.assign(new IncomingMessage(new Socket()), { method: "GET", headers: { cookie } });
  const response = new ServerResponse(request);
  for (const name of ["shop", "staff"]) await site({ name }).visit(request, { response }).auth();
  expect(response.writeHead(200).getHeader("Cache-Control")).toBe("private");
});
