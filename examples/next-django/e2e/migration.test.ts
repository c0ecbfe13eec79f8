import { Holdfast } from "@holdfast/node";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { beforeAll, expect, test } from "vitest";
import { prepareApps, startNodes } from "../start.mjs";
import { filesIn, read } from "./manual";
import { newDevice, origin, place, planIn, processes, requireForwardedProto } from "./stack";

let old: Record<string, { token: string; tenant: string }>;
let holdfast: Holdfast;
let whileDjangoIsDown: Response;

// Follows the migration page as printed.
beforeAll(async () => {
  const [steps] = read("docs/migration.md").split("## From session_manager")[1].split("\n##");
  for (const { part, path, code } of filesIn(steps)) {
    writeFileSync(join(place[part], path), code, { flag: path.endsWith("settings.py") ? "a" : "w" });
  }
  requireForwardedProto("api/me/$");
  const nodes = await startNodes(processes, place);
  const apps = await prepareApps(processes, place, nodes);
  old = JSON.parse(await apps.manage("shell", "-v0", "-c", read("examples/next-django/e2e/old_app.py")));
  for (const [, command] of steps.matchAll(/^python manage\.py (.*)$/gm)) await apps.manage(...command.split(" "));
  await apps.startNext();
  whileDjangoIsDown = await fetch(origin, { headers: { cookie: `session_token=${old.returning.token}` } });
  await apps.startDjango();
  Object.assign(process.env, nodes);
  holdfast = new Holdfast();
});

async function withOldCookie(name: string): Promise<Page> {
  const page = await newDevice();
  await page.context().addCookies([{ name: "session_token", value: old[name].token, url: origin, httpOnly: true }]);
  return page;
}

test("a browser with the old cookie keeps its login, plan, and tenant", async () => {
  const page = await withOldCookie("returning");
  const landing = await page.goto("/");
  expect(page.url()).toBe(`${origin}/tenant/${old.returning.tenant}/dashboard`);
  expect(planIn(await landing!.text())).toBe("professional");
  expect(await page.textContent("h1")).toBe("Team returning");
  expect((await page.context().cookies()).map(({ name }) => name)).not.toContain("session_token");
  expect(await page.evaluate(async () => (await fetch("/api/me/sync/", { method: "POST" })).status)).toBe(200);
});

test("a plan change reaches a user who hasn't returned yet", async () => {
  await holdfast.user("downgraded").update({ subscription_plan: "free" });
  const landing = await (await withOldCookie("downgraded")).goto("/devices"); // a dashboard would repair the copy
  expect(await landing!.text()).toMatch(/subscription_plan\W+free/);
});

test("logging out everywhere reaches a user who hasn't returned yet", async () => {
  await holdfast.user("revoked").revokeAll();
  const page = await withOldCookie("revoked");
  await page.goto("/devices");
  expect(page.url()).toBe(`${origin}/?return_to=%2Fdevices`);
});

test("the old cookie survives while Django is down", () => {
  expect([whileDjangoIsDown.status, whileDjangoIsDown.headers.getSetCookie()]).toEqual([503, []]);
});
