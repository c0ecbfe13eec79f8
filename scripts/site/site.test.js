// Uses the built site in Chromium. `make test-site` runs it.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { after, test } from "node:test";
import { chromium } from "playwright-core";

const executablePath = execFileSync("sh", ["-c", "command -v chromium-headless-shell"], { encoding: "utf8" }).trim();
const browser = await chromium.launch({ executablePath });
after(() => browser.close());
const site = "http://localhost/holdfast/";

/**
 * Opens a page. The browser gets the files straight from dist, and any other request or an error in a script fails the test.
 * @param {import("node:test").TestContext} t
 * @param {string} path
 * @param {import("playwright-core").BrowserContextOptions} [options]
 */
async function open(t, path, options) {
  const page = await browser.newPage({ permissions: ["clipboard-read", "clipboard-write"], ...options });
  /** @type {string[]} */
  const faults = [];
  page.on("pageerror", (error) => faults.push(error.message));
  await page.route("**", (route) => {
    const url = route.request().url();
    return url.startsWith(site) ? route.fulfill({ path: `dist/${url.slice(site.length).replace(/(?<=^|\/)$/, "index.html")}` }) : (faults.push(url), route.abort());
  });
  t.after(async () => {
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await page.close();
    assert.deepEqual(faults, []);
  });
  await page.goto(site + path);
  await page.waitForFunction(() => "__vue_app__" in /** @type {Element} */ (document.querySelector("#app")));
  return page;
}

/** Questions that people type, and the page or section that must be among the first three results. */
const questions = {
  "how do I log a user out everywhere": "logout",
  "log a user out of all devices": "logout",
  "remember me": "expiry",
  "rename the cookie": "cookies",
  "warn before the idle timeout": "expiry",
  "move to new machines": "operations",
  "cookie is not set on localhost": "cookies",
  CSRF: "cookies",
  "upgrade the cluster": "operations",
  "rotate api key": "keys",
  "add a node": "operations",
  sveltekit: "frameworks",
  "restore a backup": "backups",
  "the majority is lost": "recovery",
  "how much memory": "sizing",
  guarantees: "guarantees",
  "rails sessions in redis": "redis",
  "sudo mode": "step-up",
  "only one session per user": "expiry",
  useSession: "javascript",
  "address already in use": "trouble",
  "test my app without a cluster": "testing",
  "can I deploy on vercel": "serverless",
  "does it work with websockets": "websockets",
  "my session is too large": "trouble#a-session-is-too-large",
  "why doesn't my cookie work": "cookies",
  "I want to use keycloak": "providers",
  "log in with auth0": "auth0",
  "put a login in front of an app with nginx": "forward-auth",
  "how many nodes": "install#choose-the-number-of-nodes",
  "503 errors": "trouble#writes-fail-or-no-leader-is-elected",
};

test("the search", async (t) => {
  const page = await open(t, "");
  await page.getByRole("button", { name: "Search" }).click();
  for (const [question, name] of Object.entries(questions)) {
    await t.test(`"${question}" finds ${name}`, async () => {
      await page.locator("#localsearch-input").clear();
      await page.locator("a.result").first().waitFor({ state: "detached" });
      await page.locator("#localsearch-input").fill(question);
      await page.locator("a.result").first().waitFor();
      const found = await page.locator("a.result").evaluateAll((all) => all.slice(0, 3).map((each) => each.getAttribute("href")));
      assert(found.some((link) => link?.startsWith(`/holdfast/docs/${name.replace(/#|$/, ".html$&")}`)), `got ${found.join(", ")}`);
    });
  }
});

test("the front page and the sidebar lead to a page in dark mode, whose commands are copied without prompts and output", async (t) => {
  const page = await open(t, "", { colorScheme: "dark" });
  await page.locator("#choose-your-framework + ul").getByRole("link", { name: "Django", exact: true }).click();
  await page.locator(".VPSidebar").getByRole("link", { name: "The Redis port" }).click();
  await page.getByRole("heading", { name: "Try it on your machine" }).waitFor();
  await page.locator("button.copy").first().click();
  await page.locator("button.copied").waitFor();
  const copied = await page.evaluate(() => navigator.clipboard.readText());
  assert.deepEqual(copied.match(/^\S+/gm), ["export", "redis-cli", "curl", "redis-cli"]);
  assert.equal(await page.locator("html.dark").count(), 1);
});

test("no page or table scrolls sideways, nor does code on a desktop", async (t) => {
  const page = await open(t, "");
  const paths = readdirSync("dist", { recursive: true, encoding: "utf8" }).filter((name) => /^(?!.*decisions).*\.html$/.test(name));
  assert(paths.length > 60);
  await page.route("**/*.js", (route) => route.abort()); // the layout needs no scripts
  const wide = [];
  for (const path of paths) {
    await page.goto(site + path);
    for (const [selector, width] of Object.entries({ "html, table": 360, "html, table, pre": 1280 })) {
      await page.setViewportSize({ width, height: 740 });
      const found = await page.locator(selector).evaluateAll((all) => all.filter((each) => each.scrollWidth > each.clientWidth + 1).map((each) => each.tagName));
      wide.push(...found.map((tag) => `${path} at ${width}: ${tag}`));
    }
  }
  assert.deepEqual(wide, []);
});

test("the pages that messages and alerts name have the same headings here", () => {
  const named = spawnSync("git", ["grep", "-ohE", "docs/[a-z/-]+(README)?\\.md#[a-z0-9-]+", "--", "*.go", "*.yaml", "*.ts", "*.py"], { cwd: "../..", encoding: "utf8" });
  const links = new Set(named.stdout.trim().split("\n"));
  assert(links.size > 10);
  for (const link of links) {
    const [path, heading] = link.replace("README", "index").split(".md#");
    assert(readFileSync(`dist/${path}.html`, "utf8").includes(` id="${heading}"`), link);
  }
});
