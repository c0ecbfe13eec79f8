import type { Holdfast } from "@holdfast/node";
import type { HoldfastStore } from "@holdfast/node/express-session";
import { createTwin } from "@holdfast/node/testing";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { startCluster } from "../../../testing/cluster.js";
import { Browser } from "./browser.js";
import { balance, Provider } from "./provider.js";

const network = globalThis.fetch;
const program = new URL("document.generated.mjs", import.meta.url);

/** Returns the JavaScript blocks of a document. */
const examples = (document: string, heading = ""): string[] => {
  const text = readFileSync(new URL(document, import.meta.url), "utf8");
  return Array.from(text.slice(text.indexOf(heading)).matchAll(/```js\n([\s\S]*?)```/g), ([, code]) => code!);
};

/** The packages of Express 5 and 4. Express 4 doesn't catch the errors of async routes. */
const versions = ["express", "express-4"];

const run = (code: string, express = "express"): Promise<Record<string, unknown>> => {
  writeFileSync(program, code.replace('from "express"', `from "${express}"`));
  return import(/* @vite-ignore */ `${program.pathname}?${crypto.randomUUID()}`);
};

let cluster: typeof fetch;
beforeEach(() => {
  const twin = createTwin();
  cluster = twin.fetch;
  vi.stubGlobal("fetch", cluster);
  const settings = {
    HOLDFAST_KEY: twin.key,
    SESSION_SECRET: "a".repeat(32),
    AUTH0_SECRET: "b",
    BETTER_AUTH_SECRET: "c".repeat(32),
  };
  const auth0 = {
    BETTER_AUTH_URL: "https://a",
    AUTH0_DOMAIN: "a.example",
    AUTH0_CLIENT_ID: "a",
    AUTH0_CLIENT_SECRET: "a",
    APP_BASE_URL: "https://a",
  };
  Object.entries({ ...settings, ...auth0, PORT: "0" }).forEach(([name, value]) => vi.stubEnv(name, value));
});
afterEach(() => rmSync(program, { force: true }));

/** Replaces the twin, which `httpTransport` can't reach. */
async function useRealNodes(): Promise<void> {
  vi.stubGlobal("fetch", network);
  const nodes = await startCluster();
  onTestFinished(() => nodes.stop());
  vi.stubEnv("HOLDFAST_ADDR", nodes.addresses.join());
  vi.stubEnv("HOLDFAST_KEY", nodes.service);
}

/** Makes the store's next read fail as in an outage. */
function failOnce(store: unknown): void {
  const outage = Object.assign(new Error("no node responds"), { status: 503 });
  vi.spyOn(store as HoldfastStore, "get").mockImplementationOnce(async (_, done) => (done?.(outage), null));
}
const retryForm = /<form method="post">.*may still be logged in/;

test.each(versions)("the shop of docs/express.md lets ada in, and out everywhere: %s", async (express) => {
  await useRealNodes();
  const listen = vi.spyOn(Server.prototype, "listen");
  const guide = "../../../../../docs/express.md";
  const devices = examples(guide, "## Show a user's devices")[0];
  const { store } = await run(`${examples(guide)[0]}${devices}export { store };`, express);
  const server = listen.mock.contexts.at(-1) as Server;
  const ask = async (path: string, form?: Record<string, string>): Promise<string> => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
    return (await browser.ask(network, url, form && new URLSearchParams(form))).text();
  };
  const browser = new Browser();
  expect(await ask("/")).toContain("Log in");
  await ask("/login", { user: "ada", password: "wrong" });
  expect(await ask("/")).toContain("Log in");
  await ask("/login", { user: "ada", password: "lighthouse" });
  expect(await ask("/")).toContain("Hello ada, this is visit 1.");
  expect(await ask("/devices")).toMatch(/127\.0\.0\.1, since 20/);
  const [, id] = /value="(\w+)" required>[^<]*\(this device\)/.exec(await ask("/devices"))!;
  await ask("/devices", { id: id! });
  expect(await ask("/devices")).toMatch(/Redirecting to \/$/);
  expect(await ask("/devices", { id: id! }), "a stale form").toContain("Error");
  expect(await ask("/")).toContain("Log in");
  await ask("/login", { user: "ada", password: "lighthouse" });
  for (const path of ["/logout", "/logout-everywhere"]) {
    failOnce(store);
    expect(await ask(path, {})).toMatch(retryForm);
  }
  for (const click of ["first", "second"]) {
    expect(await ask("/logout-everywhere", {}), click).toContain("Redirecting to /");
    expect(await ask("/")).toContain("Log in");
  }
  server.close();
});

test.each([
  [true, "express"],
  [false, "express"],
  [true, "express-4"],
])("examples/express-shop logs in and out with a provider (always asks: %s): %s", async (asks, express) => {
  await useRealNodes();
  const home = "https://shop.example";
  const provider = new Provider({
    redirect_uris: [`${home}/login/callback`],
    post_logout_redirect_uris: [`${home}/`],
    backchannel_logout_uri: `${home}/backchannel-logout`,
  });
  const { issuer, clientId, clientSecret } = provider;
  const settings = { SHOP_URL: home, LOGIN_ISSUER: issuer, LOGIN_CLIENT_ID: clientId, LOGIN_CLIENT_SECRET: clientSecret };
  Object.entries(settings).forEach(([name, value]) => vi.stubEnv(name, value));
  const listen = vi.spyOn(Server.prototype, "listen");
  const shop = readFileSync(new URL("../../../../../examples/express-shop/shop.mjs", import.meta.url), "utf8");
  const { store } = await run(`${shop.replace("PASSWORD = true", `PASSWORD = ${asks}`)}export { store };`, express);
  const server = listen.mock.contexts.at(-1) as Server;
  const site = balance(server);
  vi.stubGlobal("fetch", (url: string | URL, init?: RequestInit) => {
    const { origin } = new URL(url);
    return (origin === home ? site : `${origin}/` === issuer ? provider.fetch : cluster)(url, init);
  });

  const ask = (browser: Browser, path: string, form?: object): Promise<Response> => browser.ask(site, home + path, form);
  const back = (browser: Browser, url: string): Promise<Response> => browser.ask(site, url);
  /** Returns the text of the account page, or the address of the provider. */
  const see = async (browser: Browser): Promise<string> => {
    const answer = await ask(browser, "/account?tab=orders");
    return answer.headers.get("location") ?? answer.text();
  };
  const logIn = async (user: string): Promise<Browser> => {
    const browser = new Browser();
    const tabs = [await see(browser), await see(browser)];
    for (const tab of tabs) {
      const answer = await back(browser, await provider.visit(browser, tab, user));
      expect(answer.headers.get("location")).toBe(`${home}/account?tab=orders`);
    }
    expect(await see(browser)).toContain("You are logged in.");
    return browser;
  };

  const working = globalThis.fetch;
  vi.stubGlobal("fetch", () => Promise.reject(new Error("the provider is down")));
  for (const [path, form] of [["/account"], ["/logout", {}], ["/backchannel-logout", {}]] as const) {
    expect((await ask(new Browser(), path, form)).status, path).toBe(500);
  }
  vi.stubGlobal("fetch", working);
  const guest = new Browser();
  const state = new URL(await see(guest)).searchParams.get("state");
  expect((await ask(guest, `/login/callback?state=${state}&code=wrong`)).status).toBe(500);

  const [laptop, phone] = [await logIn("ada"), await logIn("ada")];
  await provider.logOut(laptop);
  expect(await see(laptop), "logged out at the provider").toContain(issuer);
  expect(await see(phone), "another login of the same user").toContain("You are logged in.");
  const forged = await phone.ask(site, `${home}/logout`, {}, { headers: { "Sec-Fetch-Site": "same-site" } });
  expect([forged.status, await see(phone)]).toEqual([403, expect.stringContaining("You are logged in.")]);
  const prefetch = await laptop.ask(site, `${home}/account`, undefined, { headers: { "Sec-Purpose": "prefetch" } });
  expect([prefetch.status, prefetch.headers.getSetCookie()]).toEqual([403, []]);
  provider.idTokenBytes = 3001;
  const long = await logIn("grace");
  provider.idTokenBytes = 0;
  expect((await ask(long, "/logout", {})).headers.get("location")).toMatch(/session\/end\?(?!.*id_token_hint)/);
  failOnce(store);
  expect(await (await ask(phone, "/logout", {})).text()).toMatch(retryForm);
  expect((await ask(phone, "/logout")).headers.get("location")).toBe("/account");
  failOnce(store);
  expect(await see(phone)).toMatch(/Reload this page.*href="\/"/);
  const end = (await ask(phone, "/logout", {})).headers.get("location")!;
  expect(await provider.logOut(phone, end)).toBe(`${home}/`);
  const cancelled = await back(phone, await provider.visit(phone, await see(phone)));
  expect([cancelled.status, await cancelled.text()]).toEqual([403, expect.stringContaining("Try again")]);
  for (const form of ["", "logout_token=a.b.c"]) {
    expect((await ask(phone, "/backchannel-logout", new URLSearchParams(form))).status).toBe(400);
  }

  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  vi.setSystemTime(Date.now());
  onTestFinished(() => void (vi.useRealTimers(), warn.mockRestore()));
  const skip = (seconds: number): void => void vi.setSystemTime(Date.now() + seconds * 1000);
  const finish = async (browser: Browser, url: string, user?: string): Promise<number> =>
    (await back(browser, await provider.visit(browser, url, user))).status;
  const strictly = asks ? 403 : 302;

  const lost = await logIn("grace");
  skip(11);
  for (const [edit, logged] of [["", ""], ["&max_age=999", "11 seconds older"], ["&", "is missing"]] as const) {
    await (store as HoldfastStore).revokeAll("grace");
    const url = await see(lost);
    expect(await finish(lost, edit ? url.replace(/&(prompt|max_age)=\w+/g, "") + edit : url), "no password").toBe(strictly);
    if (asks) expect(String(warn.mock.lastCall)).toContain(logged);
  }
  // The provider's clock is behind, the user is slow, or the attempt has expired.
  for (const [seconds, status] of [[-10, 302], [-15, strictly], [600, 302], [601, 403]] as const) {
    const browser = new Browser();
    const url = await see(browser);
    skip(seconds);
    expect(await finish(browser, url, "grace"), `a password after ${seconds} seconds`).toBe(status);
  }
  if (asks) expect(warn).toHaveBeenCalledWith(expect.stringMatching(/15 seconds older.*clock.*ALWAYS_ASK/));
  server.close();
});

test.each(versions)("the server of docs/react.md keeps the session of a React application: %s", async (express) => {
  const listen = vi.spyOn(Server.prototype, "listen");
  await run(examples("../../../../../docs/react.md")[0]!.replace("listen(3001)", "listen(0)"), express);
  const server = listen.mock.contexts.at(-1) as Server;
  const browser = new Browser();
  const ask = async (method: string, path: string, body?: object, from = "same-origin") => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
    const answer = await browser.ask(network, url, body, { method, headers: { "Sec-Fetch-Site": from } });
    return [answer.status, /"theme":"(\w+)"/.exec(await answer.text())?.[1]];
  };
  expect(await ask("GET", "/api/session")).toEqual([401, undefined]);
  expect(await ask("GET", "/api/orders")).toEqual([401, undefined]);
  const form = { user: "ada", password: "lighthouse" };
  expect(await ask("POST", "/login", form, "cross-site")).toEqual([403, undefined]);
  expect(await ask("POST", "/login", form)).toEqual([204, undefined]);
  expect(await ask("GET", "/api/session")).toEqual([200, "light"]);
  expect((await ask("GET", "/api/orders"))[0]).toBe(200);
  expect(await ask("PATCH", "/api/session", { theme: "dark" })).toEqual([200, "dark"]);
  expect(await ask("PATCH", "/api/session", { theme: "red" }, "cross-site")).toEqual([403, undefined]);
  expect(await ask("POST", "/api/session/refresh")).toEqual([200, "dark"]);
  vi.stubGlobal("fetch", () => Response.json({ code: "key_invalid" }, { status: 401 }));
  expect(await ask("GET", "/api/session"), "a wrong key is no log out").toEqual([503, undefined]);
  expect((await ask("GET", "/api/orders"))[0]).toBeGreaterThanOrEqual(500);
  vi.stubGlobal("fetch", cluster);
  expect(await ask("DELETE", "/api/session")).toEqual([204, undefined]);
  expect(await ask("GET", "/api/session")).toEqual([401, undefined]);
  server.close();
});

test("the other set-ups in the documents run", async () => {
  const [short, fastify, production] = ["# Your own application", "# Fastify", "# In production"].map(
    (heading) => examples("../../../../../docs/express.md", heading)[0],
  );
  const [auth0, betterAuth] = examples("../../../../../docs/javascript.md", "## Stores for frameworks");
  await run(`import express from "express"; const app = express();\n${short}\n${production}`);
  await run(`import fastify from "fastify"; const app = fastify();\n${fastify}\nawait app.ready();`);
  expect(await run(auth0!)).toHaveProperty("auth0");
  expect(await run(betterAuth!)).toHaveProperty("auth");
});

test("the example of the project's README logs ada in and out", async () => {
  const { holdfast, token, session } = await run(`${examples("../../../../../README.md")[0]}export { holdfast, token, session };`);
  expect(session).toMatchObject({ user_id: "ada" });
  expect(await (holdfast as Holdfast).session(token as string).get()).toBeNull();
});

test.each(versions)("the routes of the reference list and end devices: %s", async (express) => {
  const before = `import express from "express"; const app = express(); const checkPassword = () => "ada";`;
  const [routes] = examples("../../../../../docs/javascript.md", "## Sessions in any framework");
  const { server } = await run(`${before}\n${routes}export const server = app.listen(0);`, express);
  onTestFinished(() => void (server as Server).close());
  const browser = new Browser();
  const ask = (method: string, path: string): Promise<Response> =>
    browser.ask(network, `http://127.0.0.1:${((server as Server).address() as AddressInfo).port}${path}`, undefined, { method });
  expect((await ask("GET", "/devices")).status).toBe(401);
  expect((await ask("DELETE", `/devices/${crypto.randomUUID()}`)).status).toBe(401);
  await ask("POST", "/login");
  const [device] = (await (await ask("GET", "/devices")).json()) as { id: string }[];
  expect(device).toMatchObject({ user_id: "ada", is_current: true });
  expect((await ask("DELETE", `/devices/${crypto.randomUUID()}`)).status).toBe(404);
  expect((await ask("DELETE", `/devices/${device!.id}`)).status).toBe(204);
});

test("every async Express route in the manual takes `next`", () => {
  const docs = new URL("../../../../../docs/", import.meta.url);
  for (const page of readdirSync(docs).filter((name) => name.endsWith(".md"))) {
    const routes = readFileSync(new URL(page, docs), "utf8").match(/^ *(app|router)\.\w+\(.*async \(.*, res\w*\).*/gm);
    expect(routes, page).toBeNull();
  }
});
