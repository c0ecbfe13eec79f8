// Tests @holdfast/next/oidc in a browser, with apps and providers of their own on the shop's nodes.
import { Holdfast } from "@holdfast/node";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Page } from "playwright-core";
import { beforeAll, expect, inject, onTestFinished, test } from "vitest";
import { Processes } from "../processes.mjs";
import { identify, Visitor } from "./visitor.js";

const example = join(import.meta.dirname, "..");
const next = [process.execPath, join(example, "node_modules/next/dist/bin/next")];
const [appPort, providerPort] = [inject("port") + 7, inject("port") + 8];
const origin = `http://localhost:${appPort}`;
const cluster = {
  HOLDFAST_ADDR: `127.0.0.1:${inject("port") + 10}`,
  HOLDFAST_KEY: readFileSync(join(inject("dir"), "nodes/service.key"), "utf8").trim(),
};
const smallest = join(inject("dir"), "smallest"); // inside the shop's folder, it would get the shop's proxy.ts

/** Builds the guide's smallest app without its variables. It gets single sign-on, and tabs that follow their session. */
beforeAll(() => {
  const guide = readFileSync(join(example, "../../docs/auth0.md"), "utf8");
  const files = (from: string): [string, string][] => {
    const section = guide.slice(guide.indexOf(from)).split("\n#")[0]!;
    return [...section.matchAll(/```tsx?\n\/\/ (\S+)\n(.*?)```/gs)].map(([, path, code]) => [path!, code!]);
  };
  const app = new Map(files("## The smallest app"));
  expect(app.size).toBe(5);
  app.set("lib/login.ts", app.get("lib/login.ts")!.replace("\n});", "\n  alwaysAskForPassword: false,\n});"));
  app.set("app/api/session/route.ts", `import { sessions } from "@/lib/login";
    export const { GET, DELETE } = sessions.handlers;`);
  app.set("app/page.tsx", "export default () => <h1>Home</h1>;");
  app.set("app/layout.tsx", `import { SessionProvider } from "@holdfast/next/client";
    import { sessions } from "@/lib/login";
    export default ({ children }: LayoutProps<"/">) =>
      <html><body><SessionProvider session={sessions.auth()}>{children}</SessionProvider></body></html>;`);
  const config = { cacheComponents: true, partialPrefetching: true, turbopack: { root: "/" }, agentRules: false };
  app.set("next.config.mjs", `export default ${JSON.stringify(config)};`);
  for (const [path, code] of app) {
    mkdirSync(dirname(join(smallest, path)), { recursive: true });
    writeFileSync(join(smallest, path), code);
  }
  cpSync(join(example, "tsconfig.json"), join(smallest, "tsconfig.json"));
  symlinkSync(join(example, "node_modules"), join(smallest, "node_modules"));
  const env = { ...process.env, NODE_ENV: "production", NEXT_TELEMETRY_DISABLED: "1" } as const;
  execFileSync(next[0]!, [next[1]!, "build", smallest], { env, encoding: "utf8", stdio: "pipe" });
}, 300_000);

/** Starts a provider and a built app, for one test. */
async function start(app: string, more: Record<string, string>): Promise<void> {
  const processes = new Processes(join(inject("dir"), "login"));
  onTestFinished(() => processes.stop());
  const issuer = `http://127.0.0.1:${providerPort}`;
  const env = {
    ...{ ...cluster, HOLDFAST_INSECURE_COOKIES: "true", NEXT_TELEMETRY_DISABLED: "1" },
    ...{ APP_URL: origin, SHOP_URL: origin, LOGIN_ISSUER: issuer, LOGIN_CLIENT_ID: "shop", ...more },
  };
  await processes.run("provider", issuer, [process.execPath, "stand-ins/login.mjs"], { ...env, PORT: providerPort });
  const serve = [...next, "start", app, "-H", "127.0.0.1", "-p", `${appPort}`];
  await processes.run("app", `http://127.0.0.1:${appPort}`, serve, env);
}

/** Logs in on a new device, and returns two tabs that follow the session. */
async function openTabs(email: string): Promise<{ visitor: Visitor; tabs: [Page, Page] }> {
  const visitor = await Visitor.arrive();
  const tabs: [Page, Page] = [await visitor.context.newPage(), await visitor.context.newPage()];
  await tabs[0].goto(`${origin}/account`);
  await Promise.all([tabs[0].waitForResponse("**/api/session?events"), identify(tabs[0], email)]);
  await tabs[1].goto(`${origin}/account`);
  for (const tab of tabs) await tab.waitForSelector(`text=Hello shop|${email}`);
  return { visitor, tabs };
}

const sessionsOf = async (email: string): Promise<unknown[]> => {
  const holdfast = new Holdfast({ addresses: cluster.HOLDFAST_ADDR, key: cluster.HOLDFAST_KEY });
  return (await holdfast.user(`shop|${email}`).sessions({ consistency: "strong" })).sessions;
};

const hasSecret = { LOGIN_CLIENT_SECRET: "secret" };
const asksForClick = (tab: Page): Promise<unknown> => tab.waitForSelector("text=Please log in to continue.");

test.each([
  ["takes 1.5 seconds", {}],
  ["doesn't exist", { WITHOUT_LOGOUT: "1" }],
])("with single sign-on, an open tab doesn't undo a logout, if the provider's logout %s", async (_, provider) => {
  await start(smallest, { ...hasSecret, ...provider });
  const email = `${crypto.randomUUID()}@example.com`;
  const { visitor, tabs } = await openTabs(email);
  // Playwright can't delay the target of a redirect. Delaying the redirect also keeps the first tab on its page.
  await visitor.context.route(`${origin}/logout`, async (route) => {
    const response = await route.fetch({ maxRedirects: 0 });
    if (!("WITHOUT_LOGOUT" in provider)) await pause(1500);
    await route.fulfill({ response });
  });
  await tabs[0].click("text=Log out");
  await Promise.all([tabs[0].waitForURL(`${origin}/`), asksForClick(tabs[1])]);
  expect(await sessionsOf(email)).toEqual([]);

  await tabs[1].click("a:text('Log in')");
  await tabs[1].waitForSelector("WITHOUT_LOGOUT" in provider ? "text=Hello" : "[name=email]");
  visitor.forgive(/ 40[14] /);
});

test('with single sign-on, an open tab doesn\'t undo "log out everywhere" on another device', async () => {
  await start(smallest, hasSecret);
  const email = `${crypto.randomUUID()}@example.com`;
  const [laptop, phone] = [await openTabs(email), await openTabs(email)];
  await laptop.tabs[0].evaluate(() => void fetch("/api/session?everywhere", { method: "DELETE" }));
  await Promise.all([...laptop.tabs, ...phone.tabs].map(asksForClick));
  expect(await sessionsOf(email)).toEqual([]);
  for (const { visitor } of [laptop, phone]) visitor.forgive(/ 40[14] /);
});

test("another site's logout form gets 403, and the session stays", async () => {
  await start(smallest, hasSecret);
  const { visitor, tabs } = await openTabs("forged@example.com");
  await tabs[1].goto(`http://127.0.0.1:${providerPort}/.well-known/openid-configuration`);
  await tabs[1].evaluate((html) => (document.body.innerHTML = html), `<form method="post" action="${origin}/logout"><button>`);
  const [response] = await Promise.all([tabs[1].waitForResponse("**/logout"), tabs[1].click("form > button")]);
  expect(response.status()).toBe(403);
  await tabs[0].reload();
  await tabs[0].waitForSelector("text=Hello shop|forged@example.com");
  visitor.forgive(/ 40[34] /);
});

test("the shop logs in without a client secret", async () => {
  await start(example, { PAYMENT_URL: `http://127.0.0.1:${inject("port") + 2}`, PAYMENT_KEY: "development-payment" });
  const visitor = await Visitor.arrive();
  const page = await visitor.context.newPage();
  await page.goto(`${origin}/login?return_to=/devices`);
  await identify(page, "public@example.com");
  await page.waitForSelector(".who >> text=public@example.com");
  visitor.forgive(/ 401 /);
});
