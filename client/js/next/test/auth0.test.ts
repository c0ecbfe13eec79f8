// Runs the samples that docs/auth0.md adds to its smallest app, and the migration from Auth0's SDK.
import { Auth0Client } from "@auth0/nextjs-auth0/server";
import type { NextSessions } from "@holdfast/next";
import { createTwin } from "@holdfast/node/testing";
import { NextRequest } from "next/server";
import { createElement } from "react";
import { renderToStaticMarkup } from "react-dom/server";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { Browser as Visitor } from "../../node/test/stores/browser.js";
import { Provider } from "../../node/test/stores/provider.js";
import { Browser } from "./browser.js";
import { Reader } from "./reader.js";

vi.mock("@holdfast/next/client", () => import("@holdfast/react")); // as docs/testing.md advises

const reader = new Reader("auth0.md", "migration.md");
const home = "https://shop.example";
const provider = new Provider({
  redirect_uris: [`${home}/login/callback`, `${home}/auth/callback`],
  grant_types: ["authorization_code", "refresh_token"],
});
const { issuer, clientId, clientSecret } = provider;
const profile = { name: "Ada", picture: "ada.png", email: "ada@example.com" };
const target = (response: Response): string => response.headers.get("location")!.replace(home, "");
const codeAfter = (text: string): string => reader.text.slice(reader.text.indexOf(text)).split(/```\w*\n/)[1]!;
const samples = { profile: "### Name, picture", organizations: "### Sign-up links", tokens: "### Call an API" };

beforeAll(() => {
  const twin = createTwin();
  vi.stubGlobal("fetch", (url: string | URL, init?: RequestInit) => (String(url).startsWith(issuer) ? provider : twin).fetch(url, init));
  const settings = { APP_URL: home, LOGIN_ISSUER: issuer, LOGIN_CLIENT_ID: clientId, LOGIN_CLIENT_SECRET: clientSecret };
  for (const [name, value] of Object.entries({ HOLDFAST_KEY: twin.key, ...settings })) vi.stubEnv(name, value);
  reader.follow("## The smallest app", "### Use your own sign-in page");
  const smallest = `import { redirect } from "next/navigation";\n${/\/\/ lib\/login.ts.*?\n\}\);\n/s.exec(reader.text)![0]}`;
  for (const [name, heading] of Object.entries(samples)) {
    reader.write(`lib/${name}.ts`, smallest.replace(/\}\);\n$/, `${codeAfter(heading)}$&`));
  }
  reader.follow("## From Auth0's SDK", "## From cookies"); // replaces lib/login.ts
  reader.compile();
});
afterEach(() => void vi.useRealTimers());
afterAll(() => reader.forget());

/** Returns a new browser in the app that has this file as its lib/login.ts. */
async function arrive(file: string) {
  const app = await reader.load(`lib/${file}.ts`);
  const sessions: NextSessions = app.sessions;
  const [browser, atProvider] = [new Browser(), new Visitor()];
  const begin = async (path = "/login") => target(await browser.act(() => app.loginHandler(new Request(home + path))));
  /** Without a user, the provider cancels instead of asking for a password. */
  async function finish(asked: string, user?: string): Promise<string> {
    const back = new Request(await provider.visit(atProvider, asked, user));
    return target(await browser.act(() => app.callbackHandler(back)));
  }
  return { sessions, browser, atProvider, begin, finish, session: async () => (await browser.render(() => sessions.auth()))! };
}

test.each([true, false])("a login copies the profile, and the address for the search if it's verified: %s", async (isVerified) => {
  provider.claims = { ...profile, email_verified: isVerified };
  const { begin, finish, session } = await arrive("profile");
  await finish(await begin(), "ada");
  const ada = await session();
  expect([ada.data, ada.email]).toEqual([profile, isVerified ? profile.email : undefined]);

  const [{ SessionProvider }, { Profile }] = [await import("@holdfast/react"), await reader.load("app/profile.tsx")];
  expect(renderToStaticMarkup(createElement(SessionProvider, { session: ada }, createElement(Profile)))).toBe("<p>Ada</p>");
});

test("the API route rejects visitors and guests", async () => {
  const { sessions, browser, begin, finish } = await arrive("profile");
  const { GET } = await reader.load("app/api/me/route.ts");
  expect((await browser.fetch(GET)).status).toBe(401);
  await browser.act(() => sessions.signIn({}));
  expect((await browser.fetch(GET)).status).toBe(401);
  await finish(await begin(), "ada");
  expect(await (await browser.fetch(GET)).json()).toEqual({ id: "ada" });
});

test("an invitation reaches the provider, and only a member gets in", async () => {
  const { begin, finish, session } = await arrive("organizations");
  const asked = await begin("/login?screen_hint=signup&organization=org_1&invitation=abc&audience=other");
  const sent = ["screen_hint", "organization", "invitation", "connection", "audience"].map((name) => new URL(asked).searchParams.get(name));
  expect(sent).toEqual(["signup", "org_1", "abc", null, null]);
  provider.claims = {};
  await expect(finish(asked, "eve")).rejects.toMatchObject({ digest: expect.stringContaining("/not-invited") });
  provider.claims = { org_id: "org_1" };
  await finish(await begin(), "eve");
  expect(await session()).toMatchObject({ user_id: "eve", tenant_id: "org_1" });
});

test.each([...Object.keys(samples), "login"])("with the sample %s, a step-up keeps the session", async (file) => {
  provider.claims = { org_id: "org_1" };
  const { begin, finish, session } = await arrive(file);
  await finish(await begin(), "ada");
  const before = await session();
  vi.setSystemTime(Date.now() + 10 * 60_000);
  expect(await finish(await begin("/login?max_age=60"), "ada")).toBe("/");
  const after = await session();
  expect([after.id, after.auth.time! > before.auth.time!]).toEqual([before.id, true]);
});

test("the server gets an access token, which is renewed once, and which the browser can't read", async () => {
  const { sessions, browser, begin, finish, session } = await arrive("tokens");
  const token = () => browser.render(() => sessions.accessToken());
  await finish((await begin()).replace("prompt=login", "prompt=login+consent"), "ada"); // as oidc-provider's row says
  const first = await token();
  expect(await token()).toBe(first);
  vi.setSystemTime(Date.now() + 59 * 60_000);
  await session(); // keeps the session alive
  vi.setSystemTime(Date.now() + 2 * 60_000);
  const [renewed, same] = await Promise.all([token(), token()]);
  expect([renewed === first, renewed === same]).toEqual([false, true]);
  const { GET } = await reader.load("app/api/session/route.ts");
  expect(await (await browser.fetch(GET)).text()).not.toContain(renewed);
});

test("a user of Auth0's SDK follows an old link, needs no password, and loses the old cookies", async () => {
  provider.claims = { ...profile, picture: "x".repeat(2000) }; // makes the SDK split its cookie
  const { browser, atProvider, begin, finish, session } = await arrive("login");
  const domain = new URL(issuer).host;
  const sdk = new Auth0Client({ domain, clientId, clientSecret, appBaseUrl: home, secret: "s".repeat(32), customFetch: provider.fetch });
  const atSdk = new Visitor();
  const ask = (url: string) => atSdk.ask((request) => sdk.middleware(new NextRequest(request)), url);
  await ask(await provider.visit(atProvider, target(await ask(`${home}/auth/login`)), "ada"));
  for (const [name, value] of new URLSearchParams(atSdk.cookie.replaceAll("; ", "&"))) browser.cookies.set(name, { name, value });
  expect([...browser.cookies.keys()]).toContain("__session__1");

  vi.setSystemTime(Date.now() + 3600_000);
  const { GET } = await reader.load("app/auth/login/route.ts");
  const link = target(GET(new Request(`${home}/auth/login?returnTo=/orders%3Fpage=2`)));
  expect(await finish(await begin(link))).toBe("/orders?page=2");
  expect([...browser.cookies.keys()].sort()).toEqual(["__Host-holdfast", "__Host-holdfast-index", "id-token-hint"]);
  const { user_id, created_at, idle_expires_at, absolute_expires_at } = await session();
  const hours = [idle_expires_at, absolute_expires_at].map((time) => Math.round((Date.parse(time) - Date.parse(created_at)) / 3600_000));
  expect([user_id, ...hours]).toEqual(["ada", 24, 72]);

  browser.cookies.set("__session", { name: "__session", value: "old" });
  await browser.fetch((await reader.load("app/logout/route.ts")).POST, "", { method: "POST" });
  expect([await session(), browser.cookies.has("__session")], "a logout deletes it too").toEqual([null, false]);

  const stranger = await arrive("login");
  expect(await stranger.finish(await stranger.begin()), "the provider doesn't know this browser").toContain("problem=canceled");
  expect(target((await reader.load("app/auth/callback/route.ts")).GET())).toBe("/login");
});
