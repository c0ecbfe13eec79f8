import { createHoldfast } from "@holdfast/next";
import { createLogin } from "@holdfast/next/oidc";
import { HoldfastError } from "@holdfast/node";
import { createTwin } from "@holdfast/node/testing";
import { NextRequest } from "next/server";
import type { IncomingMessage, ServerResponse } from "node:http";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Browser } from "./browser.js";
import { Visitor } from "./visitor.js";

const twin = createTwin();
const sessions = createHoldfast({ client: twin });
const browser = new Browser();
const name = "__Host-holdfast";
const appUrl = "https://shop.example";
const logOut = async (): Promise<Response> => (await sessions.signOut(), new Response());
const routes = {
  logoutHandler: createLogin(sessions, { appUrl, issuer: "https://login.example", clientId: "shop", clientSecret: null })
    .logoutHandler,
  withSession: sessions.withSession(logOut),
  guard: sessions.refuseImpersonation(logOut),
  proxy: sessions.userProxy,
};
const navigation = { accept: "text/html", "sec-fetch-mode": "navigate", "sec-fetch-site": "same-origin" };
const retry = '<form method="post">';

beforeAll(async () => {
  await browser.act(() => sessions.signIn({ user_id: "ada" }));
  twin.outage = true;
  vi.spyOn(console, "error").mockReturnValue();
});
afterAll(() => void vi.restoreAllMocks());

async function ask(route: keyof typeof routes, method: string, headers: object): Promise<string> {
  const cookie = `${name}=${browser.cookies.get(name)!.value}`;
  const request = new NextRequest(`${appUrl}/leave`, { method, headers: { cookie, ...headers } });
  const response = await browser.act(() => routes[route](request));
  expect([response.status, response.headers.get("cache-control")]).toEqual([503, expect.stringContaining("no-store")]);
  expect(browser.cookies.has(name)).toBe(true);
  return response.text();
}

test.for(["logoutHandler", "withSession", "guard", "proxy"] as const)("%s lets a form repeat its POST", async (route) => {
  const page = await ask(route, "POST", { ...navigation, "content-length": "0" });
  expect(page).toContain("may still be logged in");
  expect(page).toContain(retry);
  expect(page, "a timer would send a GET").not.toContain("http-equiv");
  expect(JSON.parse(await ask(route, "POST", {})), "for a script").toMatchObject({ code: "no_leader" });
});

test.for([
  ["logoutHandler", { "content-length": "9" }, retry],
  ["withSession", { "content-length": "9" }, "Reload"], // the button would drop the form's fields
  ["proxy", { "content-length": "0", "sec-fetch-site": "same-site" }, "Reload"], // or hide the form's origin
] as const)("%s with %o offers %s", async ([route, headers, offer]) => {
  const page = await ask(route, "POST", { ...navigation, ...headers });
  expect([retry, "Reload"].filter((each) => page.includes(each))).toEqual([offer]);
});

test.for(["proxy", "guard", "withSession"] as const)("a link to %s gets a page that reloads, and claims no login", async (route) => {
  const page = await ask(route, "GET", navigation);
  expect(page).toMatch(/http-equiv="refresh".*<a href="\/">/);
  expect(page).not.toMatch(/logged in|<form/);
  expect(page, "for dark mode").toContain('<meta name="color-scheme" content="light dark">');
});

test.for([[507, "disk_low"], [429, "rate_limited"]] as const)("no timer repeats a handler after %i %s", async ([status, code]) => {
  const route = sessions.withSession(() => Promise.reject(new HoldfastError({ status, code })));
  const response = await browser.act(() => route(new NextRequest(appUrl, { headers: navigation })));
  const page = await response.text();
  expect(page).toContain("Reload this page");
  expect(page).not.toContain("http-equiv");
});

test("a guarded API route of the Pages Router sends a page too", async () => {
  const visitor = new Visitor();
  visitor.cookies.set(name, browser.cookies.get(name)!.value);
  const route = sessions.refuseImpersonation((_: IncomingMessage, response: ServerResponse) => response.end());
  const asForm = (request: IncomingMessage, response: ServerResponse): Promise<void> =>
    route(Object.assign(request, { headers: { ...request.headers, ...navigation } }), response); // fetch sets its own mode
  expect([await visitor.ask(asForm, "/", { method: "POST" }), visitor.read]).toEqual([503, expect.stringContaining(retry)]);
});
