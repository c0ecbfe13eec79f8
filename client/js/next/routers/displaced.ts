// Checks what tabs do after their stream has made room for another. It takes five minutes, and mostly waits.
import type { Holdfast } from "@holdfast/node";
import { randomUUID } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import { until, type Browser } from "./driver.ts";
import { Gateway } from "./gateway.ts";

/** Just under the shortest `retry:` of a displaced stream. */
const awayMs = 285_000;

/** Returns the faults of a browser. The site at `port` must hold only one stream. */
export async function playDisplaced(browser: Browser, port: number, holdfast: Holdfast): Promise<string[]> {
  const user = `ada-${randomUUID()}`;
  const isGuest = `hook.textContent === "guest"`;
  const streamsAt = (gateway: Gateway): number => gateway.log.filter((line) => line.includes("?events")).length;

  /** Logs in on a host of its own, and opens a tab for each entry. The first tab leads. */
  async function visit(host: string, ...hidden: boolean[]): Promise<{ gateway: Gateway; lastTab: string }> {
    const gateway = Object.assign(await new Gateway().listen(host), { port });
    let lastTab = "";
    for (const isHidden of hidden) {
      const isFirst = !lastTab;
      [, lastTab] = await browser.newTab();
      if (isFirst) {
        await browser.goto(`${gateway.url}/blank`);
        await browser.run(`fetch("/api/login", { method: "POST", body: '{"user_id":"${user}"}' }).then(() => {})`);
      }
      await browser.goto(`${gateway.url}/app/first`);
      await browser.waitFor(`window.app?.status === "authenticated"`);
      await browser.hide(isHidden);
      await until(() => gateway.hasStream, "the stream");
    }
    return { gateway, lastTab };
  }

  const visible = {
    "a visible tab": await visit("127.0.0.2", false),
    "a visible tab behind a hidden one": await visit("127.0.0.3", true, false),
  };
  const away = pause(awayMs);
  const forgotten = await visit("127.0.0.4", true);
  const { token } = await holdfast.create({ user_id: "newcomer" });
  const newest = await fetch(`http://localhost:${port}/api/session?events`, { headers: { cookie: `holdfast=${token}` } });
  if (!newest.ok) return [`the newest stream got ${newest.status}`];
  await pause(10_000); // the tabs finish their reads
  await newest.body!.cancel();

  const faults: string[] = [];
  const expectGuest = (ms: number, fault: string): Promise<unknown> => browser.waitFor(isGuest, ms).catch(() => faults.push(fault));
  await holdfast.user(user).revokeAll();
  const deadline = Date.now() + 120_000;
  for (const [name, { gateway, lastTab }] of Object.entries(visible)) {
    await browser.switchTo(lastTab);
    await expectGuest(Math.max(deadline - Date.now(), 1000), `${name} shows no logout within two minutes`);
    if (streamsAt(gateway) !== 1) faults.push(`${name} has reconnected early`);
  }
  await away;
  if (streamsAt(forgotten.gateway) !== 1) faults.push("a hidden tab has reconnected early");
  await browser.switchTo(forgotten.lastTab);
  if (await browser.run(isGuest)) faults.push("a hidden tab has learned of the logout, so its stream wasn't displaced");
  await browser.hide(false);
  await expectGuest(10_000, "a hidden tab shows no logout when the user returns");
  return faults;
}
