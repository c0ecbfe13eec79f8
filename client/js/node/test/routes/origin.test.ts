import { createHoldfast } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { expect, test } from "vitest";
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
