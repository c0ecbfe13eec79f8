import { createTwin, type Twin } from "@holdfast/node/testing";
import { createHoldfast, loginParameters, type NextSessions } from "@holdfast/next";
import { NextRequest, NextResponse } from "next/server";
import type { IncomingMessage, ServerResponse } from "node:http";
import { beforeEach, expect, test } from "vitest";
import { Browser } from "./browser.js";
import { Visitor } from "./visitor.js";

let twin: Twin;
let holdfast: NextSessions;
let browser: Browser;

beforeEach(() => {
  twin = createTwin();
  holdfast = createHoldfast({ client: twin, stepUpPath: "/again" });
  browser = new Browser();
});

const now = async () => (await twin.create()).session.created_at;
/** A login whose time is unknown. */
const imported = { user_id: "ada", auth: { method: "import" } };
const pay = async () => Response.json({ paid: true });

/** Sends a request with the browser's cookies to a guarded handler. */
async function ask(handler: (request: NextRequest) => Promise<Response>, method = "GET", headers = {}) {
  const cookie = [...browser.cookies.values()].map(({ name, value }) => `${name}=${value}`).join("; ");
  const here = { cookie, host: "shop.example", "x-forwarded-proto": "https", ...headers };
  const answer = await handler(new NextRequest("http://127.0.0.1:3000/pay?plan=pro", { method, headers: here }));
  return [answer.status, answer.headers.get("location") ?? ((await answer.json()) as { code?: string }).code];
}

const page = { "sec-fetch-mode": "navigate" };

test("a missing maximum age stops the application when it starts", () => {
  expect(() => holdfast.requireFresh(undefined as unknown as string)).toThrow('write it like "15m"');
});

test("a route handler asks scripts for a new login, and sends pages to it", async () => {
  const fresh = holdfast.requireFresh("15m")(pay);
  expect(await ask(fresh)).toEqual([401, "session_invalid"]);
  expect(await ask(fresh, "GET", page)).toEqual([303, "https://shop.example/login?return_to=%2Fpay%3Fplan%3Dpro"]);
  await browser.act(() => holdfast.signIn(imported));
  expect(await ask(fresh)).toEqual([403, "step_up_required"]);
  const again = "https://shop.example/again?return_to=";
  expect(await ask(fresh, "GET", page)).toEqual([303, `${again}%2Fpay%3Fplan%3Dpro&max_age=900`]);
  const form = { ...page, referer: "https://shop.example/cart" };
  expect(await ask(fresh, "POST", form), "a form cannot be sent again").toEqual([303, `${again}%2Fcart&max_age=900`]);

  const time = await now();
  await browser.act(() => holdfast.stepUp({ time, acr: "aal2" }));
  expect(await ask(fresh)).toEqual([200, undefined]);
  expect(await ask(holdfast.requireLevel("aal2")(pay))).toEqual([200, undefined]);
  expect(await ask(holdfast.requireLevel("aal3")(pay))).toEqual([403, "step_up_required"]);
  twin.outage = true;
  expect(await ask(fresh)).toEqual([503, "no_leader"]);
});

test("a page does the same by a redirect", async () => {
  const target = (work: () => Promise<unknown>) =>
    browser.render(work).then(
      () => "shown",
      (error: Error & { digest?: string }) => error.digest?.split(";")[2] ?? error.message,
    );
  const account = () => holdfast.protect({ returnTo: "/account", maxAge: "15m", levels: ["aal2"] });
  expect(await target(account)).toBe("/login?return_to=%2Faccount");
  await browser.act(() => holdfast.signIn(imported));
  expect(await target(account)).toBe("/again?return_to=%2Faccount&max_age=900&acr_values=aal2");
  const time = await now();
  await browser.act(() => holdfast.stepUp({ time, acr: "aal2" }));
  expect(await target(account)).toBe("shown");

  await browser.act(() => holdfast.impersonate({ user_id: "eve", reason: "ticket 7" }));
  expect(await target(() => holdfast.protect())).toBe("shown");
  expect(await target(account)).toContain("impersonated");
  expect(await target(() => holdfast.protect({ refuseImpersonation: true }))).toContain("impersonated");
  expect(await ask(holdfast.refuseImpersonation(pay), "GET", page)).toEqual([403, "impersonated"]);
  await browser.act(() => holdfast.signOut());
  expect(await browser.render(() => holdfast.auth())).toMatchObject({ user_id: "ada" });
});

test("the proxy and API routes of the Pages Router can ask for it, too", async () => {
  await browser.act(() => holdfast.signIn(imported));
  const proxy = holdfast.requireFresh("15m")(async () => NextResponse.next());
  expect(await ask(proxy, "GET", page)).toMatchObject([303, expect.stringContaining("/again?")]);

  const visitor = new Visitor();
  const done = (_: IncomingMessage, response: ServerResponse) => response.end("done");
  visitor.cookies.set("__Host-holdfast", browser.cookies.get("__Host-holdfast")!.value);
  const route = holdfast.refuseImpersonation(done);
  const fresh = holdfast.requireFresh("15m")(done);
  expect([await visitor.ask(route), visitor.read]).toEqual([200, "done"]);
  expect([await visitor.ask(fresh), visitor.read]).toEqual([403, expect.stringContaining("step_up_required")]);
});

test("a proxy whose handler returns nothing keeps the page out of shared caches", async () => {
  await browser.act(() => holdfast.signIn(imported));
  const cookie = `__Host-holdfast=${browser.cookies.get("__Host-holdfast")!.value}`;
  const proxy = holdfast.refuseImpersonation((_: NextRequest) => {});
  const answer = await proxy(new NextRequest("https://shop.example/handbook", { headers: { cookie } }));
  expect(answer?.headers.get("x-middleware-next")).toBe("1");
  expect(answer?.headers.get("cache-control")).toBe("private, no-store");
});

test("a short token in a cookie is replaced after a change, and ends with the login", async () => {
  const name = "__Host-holdfast-token";
  await browser.act(() => holdfast.signIn({ user_id: "ada" }));
  const changes: (() => Promise<unknown>)[] = [() => holdfast.updateSession({ plan: "pro" }), () => holdfast.signOut()];
  for (const change of changes) {
    browser.cookies.set(name, { name, value: "ey" });
    await browser.act(change);
    expect(browser.cookies.has(name)).toBe(false);
  }
});

test("the login page passes only such parameters on to the provider", () => {
  const read = (query: string) => loginParameters(`https://shop.example/again?${query}`);
  expect(read("return_to=/&max_age=900&acr_values=aal2+aal3")).toEqual({ max_age: "900", acr_values: "aal2 aal3" });
  expect(read("max_age=-1&acr_values=%00&prompt=none")).toEqual({});
});
