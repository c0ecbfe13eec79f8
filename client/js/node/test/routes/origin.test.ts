import { createHoldfast } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { expect, test, vi } from "vitest";
import entries from "../../../../testdata/origins.json" with { type: "json" }; // as in the tests of nodes and Python
import { isCrossOrigin } from "../../src/adapter/origin.js";

const shop = "https://shop.example";
const twoProxies = { Host: "192.0.2.7", "X-Forwarded-Host": "shop.example, inside.example" };

test.each<[string, boolean, Record<string, string>]>([
  ["a page of its own", false, { "Sec-Fetch-Site": "same-origin" }],
  ["the user, by hand", false, { "Sec-Fetch-Site": "none" }],
  ["a page of a subdomain", true, { "Sec-Fetch-Site": "same-site", Origin: shop, Host: "shop.example" }],
  ["no browser", false, { Host: "shop.example" }],
  ["an old browser", false, { Origin: shop, Host: "shop.example" }],
  ["an old browser behind a proxy", false, { Origin: shop, Host: "192.0.2.7:3000", "X-Forwarded-Host": "shop.example" }],
  ["one behind two", false, { Origin: shop, ...twoProxies }],
  ["one behind a proxy that names the port", false, { Origin: shop, Host: "shop.example:443" }],
  ["a page on another port", true, { Origin: `${shop}:8443`, Host: "shop.example" }],
  ["a page of another host", true, { Origin: "https://evil.example", Host: "shop.example" }],
  ["a page of the inner host", true, { Origin: "https://inside.example", ...twoProxies }],
  ["a page in a sandbox", true, { Origin: "null", Host: "null" }],
  ["a page, but nobody knows where it was sent", true, { Origin: "https://undefined" }],
])("a write of %s: refused is %s", (_, refused, headers) => {
  expect(isCrossOrigin(new Headers(headers))).toBe(refused);
});

test("the functions reject another origin's write by default, until it's trusted or the route removes its headers", async () => {
  const client = createTwin();
  const headers: Record<string, string> = { host: "shop.example", origin: "https://id.example", "sec-fetch-site": "cross-site" };
  const request = Object.assign(new IncomingMessage(new Socket()), { method: "POST", headers });
  const logIn = (options = {}) => createHoldfast({ client, ...options }).signIn(request, new Headers(), { user_id: "ada" });
  await expect(logIn()).rejects.toMatchObject({ status: 403, code: "cross_origin" });
  expect(await logIn({ trustedOrigins: ["https://id.example"] })).toMatchObject({ user_id: "ada" });
  delete headers["origin"];
  delete headers["sec-fetch-site"];
  expect(await logIn()).toMatchObject({ user_id: "ada" });
});

const from = (origin: string, headers: Record<string, string> = {}, method = "POST"): Request =>
  new Request(shop, { method, headers: { origin, ...headers } });

test("anyOrigin lets a callback with Origin: null through, for that request only", async () => {
  const { auth, signIn, updateSession, visit } = createHoldfast({ client: createTwin() });
  const callback = from("null");
  await expect(signIn(callback, new Headers(), { user_id: "ada" })).rejects.toThrow("{ anyOrigin: true }");
  await signIn(callback, new Headers(), { user_id: "ada" }, { anyOrigin: true });
  expect(await updateSession(callback, new Headers(), { plan: "pro" })).toMatchObject({ user_id: "ada" });
  expect(await visit(from("null")).auth({ anyOrigin: true })).toBeNull();
  await expect(auth(from("null"))).rejects.toMatchObject({ code: "cross_origin" });
});

test.each([
  ["capacitor://localhost", true],
  ["https://app.example", true],
  ["ionic://localhost", false],
  ["capacitor://other", false],
  ["null", false],
])("with an app's own scheme in trustedOrigins, %s may write: %s", async (origin, passes) => {
  const trustedOrigins = ["capacitor://localhost/", "https://App.example:443"];
  const { auth } = createHoldfast({ client: createTwin(), trustedOrigins });
  expect(await auth(from(origin)).catch((error) => error.code)).toBe(passes ? null : "cross_origin");
});

test.each(Object.entries(entries.valid))("%j in trustedOrigins lets %s write", async (entry, origin) => {
  const { auth } = createHoldfast({ client: createTwin(), trustedOrigins: [entry] });
  expect(await auth(from(origin))).toBeNull();
});

test.each(entries.invalid)("trustedOrigins rejects %j", (origin) => {
  expect(() => createHoldfast({ client: createTwin(), trustedOrigins: [origin] })).toThrow("must be a list such as");
});

test("another origin's WebSocket gets no session, and one warning", async () => {
  const [client, warn] = [createTwin(), vi.fn()];
  const { auth } = createHoldfast({ client, warn, trustedOrigins: ["https://app.example"] });
  const headers = { upgrade: "websocket", cookie: `__Host-holdfast=${(await client.create({ user_id: "ada" })).token}` };
  const users = [];
  for (const origin of [shop, "https://app.example", "https://blog.shop.example", "null"]) {
    users.push((await auth(from(origin, headers, "GET")))?.user_id);
  }
  expect(users).toEqual(["ada", "ada", undefined, undefined]);
  expect(warn.mock.calls).toEqual([[expect.stringContaining("trustedOrigins")]]);
  expect(warn.mock.calls[0]?.[0]).toContain('(Origin "https://blog.shop.example", Host "shop.example")');
});

test.each<[Record<string, string>, string]>([
  [{ origin: `${shop}:8080` }, `(Origin "${shop}:8080", Host "shop.example")`],
  [{ "x-forwarded-host": "a, b" }, '(Origin "null", Host "shop.example", X-Forwarded-Host "a, b")'],
  [{ origin: `<b>"&'\x85` }, '(Origin "?b?????", '],
  [{ origin: "a".repeat(101) }, `(Origin "${"a".repeat(100)}", `],
])("the rejection of a write names its headers as short, plain text: %#", async (headers, named) => {
  await expect(createHoldfast({ client: createTwin() }).auth(from("null", headers))).rejects.toThrow(named);
});

test("after an impersonation has ended, a write warns once how staff gets back", async () => {
  const [client, warn] = [createTwin(), vi.fn()];
  const { auth } = createHoldfast({ client, warn });
  const staff = await client.create({ user_id: "ada" });
  const { token } = await client.session(staff.token).impersonate({ user_id: "eve", reason: "ticket 7" });
  await client.session(token).revoke();
  const cookie = `__Host-holdfast=${staff.token}; __Host-holdfast-acting=${token}`;
  expect([await auth(from(shop, { cookie })), await auth(from(shop, { cookie }))]).toEqual([null, null]);
  expect(warn.mock.calls).toEqual([[expect.stringContaining("use visit")]]);
});
