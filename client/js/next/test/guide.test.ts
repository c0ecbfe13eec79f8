import { createTwin } from "@holdfast/node/testing";
import { renderToReadableStream, renderToStaticMarkup } from "react-dom/server";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { Browser as Visitor } from "../../node/test/stores/browser.js";
import { Provider } from "../../node/test/stores/provider.js";
import { Browser } from "./browser.js";
import { Reader } from "./reader.js";

/** What pages have passed to `after`. */
const afterwards = vi.hoisted((): (() => Promise<void>)[] => []);
vi.mock("next/server", () => ({ after: (work: () => Promise<void>) => afterwards.push(work) }));

const reader = new Reader("frontend.md", "auth0.md", "react.md");
const browser = new Browser();

const render = async (path: string) => {
  const { default: Page } = await reader.load(path);
  return browser.render(() => Page({ searchParams: {} }));
};
const show = async (path: string) => renderToStaticMarkup(await render(path));
const submit = async (path: string, fields: Record<string, string>) => {
  const form = new FormData();
  for (const [name, value] of Object.entries(fields)) form.set(name, value);
  const { action } = (await render(path)).props;
  return browser.act(() => action(form));
};
const shown = (file: string): string => reader.text.split(`// ${file}\n`).at(-1)!.split("```")[0]!;
/** Returns the shop's lib/login.ts with more options. */
const withOptions = (options: string): string => shown("lib/login.ts").replace("  accept(", `${options}\n$&`);
const home = "http://localhost:3000";
/** Returns the target to which `work` redirects, or "nowhere". Next.js throws a redirect as an error. */
const leadsTo = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "nowhere",
    (error: { digest: string }) => error.digest.split(";")[2]!.replace(home, ""),
  );

beforeAll(() => {
  const twin = createTwin();
  vi.stubGlobal("fetch", twin.fetch);
  vi.stubEnv("HOLDFAST_KEY", twin.key);
});
afterAll(() => reader.forget());

test("the shop of docs/frontend.md lets ada in, and shows what she has chosen and paid for", async () => {
  reader.follow("## The first login", "\n# Log in with Auth0");
  reader.compile();
  expect(await leadsTo(show("app/account/page.tsx"))).toBe("/login?return_to=%2Faccount");
  expect(await leadsTo(submit("app/login/page.tsx", { user: "ada", password: "wrong" }))).toBe("/login");
  expect(await leadsTo(submit("app/login/page.tsx", { user: "ada", password: "lighthouse" }))).toBe("/account");
  expect(await show("app/account/page.tsx")).toMatch(/Hello ada.*theme is light/s);
  await submit("app/account/page.tsx", { theme: "dark" });

  const body = /curl -d '(.*)' http:\/\/localhost:3000\/payment\/webhook/.exec(reader.text)![1]!;
  const { POST } = await reader.load("app/payment/webhook/route.ts");
  const webhook = new Request("http://localhost:3000/payment/webhook", { method: "POST", body });
  expect((await new Browser().act(() => POST(webhook))).status).toBe(204);
  expect(await show("app/account/page.tsx")).toContain("theme is dark");
  expect([await show("app/account/plan/page.tsx"), afterwards]).toEqual(["<p>Your plan is professional.</p>", []]);

  const back = await reader.load("app/payment/return/route.ts");
  const posted: Response = back.POST(new Request(`${home}/payment/return?id=7`, { method: "POST" }));
  expect([posted.status, posted.headers.get("location")]).toEqual([303, "/payment/return?id=7"]);
  expect((await browser.fetch(back.GET)).headers.get("location")).toBe("/account/plan");
  expect(await show("app/account/plan/page.tsx"), "although the copy is outdated").toContain("plan is free");
  await afterwards.pop()!();
  expect([await show("app/account/plan/page.tsx"), afterwards]).toEqual(["<p>Your plan is free.</p>", []]);

  const forms = [await render("app/account/page.tsx"), await render("app/account/devices/page.tsx")];
  const { GET } = await reader.load("app/api/devices/route.ts");
  const [{ id }] = await (await browser.fetch(GET)).json();
  expect(await show("app/account/devices/page.tsx")).toMatch(new RegExp(`<button.*value="${id}".*this device`));
  await submit("app/account/devices/page.tsx", { device: id });
  expect((await browser.fetch(GET)).status).toBe(401);
  for (const { props } of forms) {
    expect(await leadsTo(browser.act(() => props.action(new FormData()))), "a form that is still open").toMatch(/^\/login/);
  }
});

describe("its login at an OpenID provider", () => {
  const provider = new Provider({
    redirect_uris: [`${home}/login/callback`],
    post_logout_redirect_uris: [`${home}/`],
    backchannel_logout_uri: "http://127.0.0.1:8081/api/backchannel-logout/",
  });
  const atProvider = new Visitor();

  beforeAll(() => {
    const { issuer, clientId, clientSecret } = provider;
    const settings = { LOGIN_ISSUER: issuer, LOGIN_CLIENT_ID: clientId, LOGIN_CLIENT_SECRET: clientSecret };
    Object.entries({ APP_URL: home, ...settings }).forEach(([name, value]) => vi.stubEnv(name, value));
    const cluster = globalThis.fetch;
    vi.stubGlobal("fetch", (url: string | URL, init?: RequestInit) =>
      (String(url).startsWith(issuer) ? provider.fetch : cluster)(url, init),
    );
    reader.follow("## The first login", "\n# Log in with Auth0");
    for (const route of ["app/login/callback/route.ts", "app/logout/route.ts"]) reader.write(route, shown(route));
    reader.follow("## Use your own sign-in page", "\n## ");
    reader.compile();
  });

  /** Opens a route, and returns the address to which it redirects. */
  const open = async (path: string, url: string, name = "GET"): Promise<string> => {
    const handler = (await reader.load(path))[name];
    const response: Response = await browser.act(() => handler(new Request(new URL(url, home))));
    return response.headers.get("location")!.replace(home, "");
  };
  const begin = (more = ""): Promise<string> =>
    open("app/login/start/route.ts", `/login/start?return_to=/account${more}`);
  const finish = async (asked: string, user?: string): Promise<string> =>
    open("app/login/callback/route.ts", await provider.visit(atProvider, asked, user));
  const token = async (): Promise<string> => browser.render((await reader.load("lib/session.ts")).accessToken);

  test("leads back to the page that was wanted, or says why not", async () => {
    const tabs = [await begin(), await begin()];
    expect(await finish(tabs[0]!)).toBe("/login?problem=canceled&return_to=%2Faccount");
    expect(await finish(tabs[1]!, "ada")).toBe("/account");
    expect(await show("app/account/page.tsx")).toContain("theme is light");
    expect(await finish(await begin("&max_age=0"), "ada"), "a password at each login").toBe("/account");
    const weak = await finish(await begin("&acr_values=aal2"), "ada");
    expect(weak).toBe("/login?problem=level&return_to=%2Faccount");

    const { default: Login } = await reader.load("app/login/page.tsx");
    const searchParams = Promise.resolve({ problem: "level", return_to: "/vault", acr_values: "aal2" });
    const page = await renderToReadableStream(Login({ searchParams }));
    await page.allReady;
    const html = await new Response(page).text();
    for (const part of ["a code from your phone", 'value="/vault"', 'name="acr_values"']) expect(html).toContain(part);
  });

  /** Logs in, lets time pass, and begins another login. Returns the provider's URL without the prompt. */
  async function beginAsThief(secondsLater: number, query = ""): Promise<URL> {
    vi.setSystemTime(Date.now());
    onTestFinished(() => void vi.useRealTimers());
    await finish(await begin(), "ada");
    vi.setSystemTime(Date.now() + secondsLater * 1000);
    const url = new URL(await begin(query));
    expect([url.searchParams.get("prompt"), url.searchParams.get("max_age")]).toEqual(["login", "0"]);
    url.searchParams.delete("prompt");
    url.searchParams.set("max_age", "99999");
    return url;
  }
  const watchLog = (level: "warn" | "error"): (() => string) => {
    const spy = vi.spyOn(console, level).mockImplementation(() => {});
    onTestFinished(() => spy.mockRestore());
    return () => spy.mock.calls.join();
  };

  test.each([
    [10, "", /^\/account$/],
    [11, "", /problem=age/],
    [11, "&max_age=99999&prompt=none", /problem=age/],
    [11, "&acr_values=aal2", /problem=level/],
  ])("a password from %i seconds ago, with the query '%s', ends at %s", async (seconds, query, page) => {
    const log = watchLog("warn");
    const landing = await finish((await beginAsThief(seconds, query)).href);
    expect(landing).toMatch(page);
    expect(log().includes("alwaysAskForPassword")).toBe(landing.includes("problem=age"));
  });

  test("is rejected without auth_time", async () => {
    const [log, url] = [watchLog("warn"), await beginAsThief(0)];
    url.searchParams.delete("max_age");
    expect(await finish(url.href)).toMatch("problem=age");
    expect(log()).toMatch("auth_time is missing: see alwaysAskForPassword");
  });

  test("can't be backdated in its cookie", async () => {
    const [log, url] = [watchLog("error"), await beginAsThief(60)];
    const cookie = browser.cookies.get(`login-${url.searchParams.get("state")}`)!;
    cookie.value = JSON.stringify({ ...JSON.parse(cookie.value), began: Date.now() - 120_000 });
    expect(await finish(url.href)).toMatch("problem=failed");
    expect(log()).toMatch("cannot finish a login");
  });

  test.each([
    [59, /^\/account$/],
    [61, /problem=expired/],
  ])("an attempt that was kept for %i minutes ends at %s", async (minutes, page) => {
    const url = await beginAsThief(0);
    vi.setSystemTime(Date.now() + minutes * 60_000);
    expect(await finish(url.href)).toMatch(page);
  });

  test("names Auth0's switch if the provider has no logout endpoint", async () => {
    const [log, { POST }] = [watchLog("warn"), await reader.load("app/logout/route.ts")];
    vi.setSystemTime(Date.now() + 2 * 3600_000); // the metadata from earlier tests has expired
    onTestFinished(() => void vi.useRealTimers());
    const usual = globalThis.fetch;
    onTestFinished(() => void vi.stubGlobal("fetch", usual));
    vi.stubGlobal("fetch", async (url: string | URL, init?: RequestInit) =>
      String(url).startsWith(provider.issuer) ? Response.json({ issuer: provider.issuer }) : usual(url, init),
    );
    expect((await browser.fetch(POST, "", { method: "POST" })).headers.get("location")).toBe(`${home}/`);
    expect(log()).toMatch("RP-Initiated Logout End Session Endpoint Discovery");
  });

  test("with single sign-on, needs no password and does not count as recent", async () => {
    reader.write("lib/sso.ts", withOptions("alwaysAskForPassword: false,"));
    reader.compile();
    await finish(await begin(), "ada");
    const loginTime = async (): Promise<string> => {
      const back = await provider.visit(atProvider, await open("lib/sso.ts", "/?return_to=/account", "loginHandler"));
      expect(await open("lib/sso.ts", back, "callbackHandler")).toBe("/account");
      const { auth } = await reader.load("lib/session.ts");
      return (await browser.render(() => auth())).auth.time;
    };
    const first = await loginTime();
    expect(Date.now() - Date.parse(first)).toBeLessThan(60_000);
    vi.setSystemTime(Date.now() + 10 * 60_000);
    expect(await loginTime()).toBe(first);
    vi.useRealTimers();
  });

  test("steps up the session", async () => {
    const { auth } = await reader.load("lib/session.ts");
    await finish(await begin(), "ada");
    const before = await browser.render(() => auth());
    vi.setSystemTime(Date.now() + 10 * 60_000);
    expect(await finish(await begin("&max_age=0"), "ada")).toBe("/account");
    const after = await browser.render(() => auth());
    expect([after.id, after.auth.time > before.auth.time]).toEqual([before.id, true]);
    vi.useRealTimers();
  });

  test("ends with the session, and the session with the login", async () => {
    await finish(await begin(), "ada");
    const { POST } = await reader.load("app/logout/route.ts");
    const end: Response = await browser.fetch(POST, "", { method: "POST" });
    await expect(token()).rejects.toMatchObject({ code: "session_invalid" });
    expect(end.headers.get("location")).toContain("id_token_hint=ey");
    expect(await provider.logOut(atProvider, end.headers.get("location")!)).toBe(`${home}/`);

    await finish(await begin(), "ada");
    await provider.logOut(atProvider);
    await expect(token()).rejects.toMatchObject({ code: "session_invalid" });
  });
});

test("the application of docs/react.md compiles", () => {
  reader.follow("Replace these two files", "Save the Express server");
  reader.compile();
});
