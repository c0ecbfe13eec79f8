// Plays one sequence in a browser, and judges the result by the provider's rules.
import type { Holdfast } from "@holdfast/node";
import { randomUUID } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import type { Browser } from "./driver.ts";
import { mostRenders, type Gateway } from "./gateway.ts";
import type { Sequence } from "./sequences.ts";

type Users = Record<"ada" | "bob", string>;

interface Seen {
  place: string;
  page: string | undefined;
  shown: string[];
  /** Includes the hidden pages of Cache Components, and a module's cache. It's empty for a blank page. */
  everything: string;
}

/** Runs in the page. */
function look(): Seen {
  const outputs = [...document.querySelectorAll("output")].filter((each) => each.checkVisibility());
  const texts = [...document.querySelectorAll("p")].map((each) => each.textContent);
  const typed = [...document.querySelectorAll("input")].map((each) => each.value);
  return {
    place: location.pathname.split("/").pop() + location.hash,
    page: outputs.at(-1)?.name,
    shown: [...outputs, ...document.querySelectorAll("#hook")].map((each) => each.textContent),
    everything: document.body.checkVisibility() ? [...texts, ...typed, Reflect.get(window, "cached")].join() : "",
  };
}

/** Returns the faults of a tab. */
function judge(cell: Sequence, { place, page, shown, everything }: Seen, users: Users, wanted: string): string[] {
  const hasLeft = cell.from && cell.from !== cell.to;
  const end = !cell.to && ["account", "paid"].includes(wanted) ? "login" : wanted;
  const hasDraft = !hasLeft && !cell.end && !cell.typesNothing;
  // An outdated tab can't both keep a draft and render. After a user has left, an error page is acceptable.
  const mayLag = end === "elsewhere" || (cell.isDeployed && hasDraft) || (cell.isDown && hasLeft);
  const text = cell.to ? `${users[cell.to]}:pro` : "guest";
  return Object.entries({
    "former user's data": hasLeft && everything.includes(users.ada), // rule 1
    "former user's draft": hasLeft && everything.includes("draft"), // rule 1
    "wrong page": !(cell.isDown && hasLeft) && place !== end + cell.hash && !(hasLeft && place === end), // rule 2
    stale: !mayLag && (!page || !place.startsWith(page) || shown.some((each) => each !== text)), // rule 3
    "typed text lost": hasDraft && !everything.includes("draft"),
  }).flatMap(([fault, isBroken]) => (isBroken ? [fault] : []));
}

const idleSeconds = 12;

export interface Stage {
  router: string;
  browser: Browser;
  gateway: Gateway;
  holdfast: Holdfast;
}

/** Returns the faults of a sequence. */
export async function play(cell: Sequence, { router, browser, gateway, holdfast }: Stage): Promise<string[]> {
  const users: Users = { ada: `ada-${randomUUID()}`, bob: `bob-${randomUUID()}` };
  const ada = holdfast.user(users.ada);

  async function logIn(): Promise<void> {
    const idle_timeout = `${cell.backend === "keep updating" ? idleSeconds : 3600}s`;
    const body = JSON.stringify({ user_id: users.ada, data: { plan: "free" }, idle_timeout });
    const seen = await browser.run<string>(`(async () => {
      const login = await fetch("/api/login", { method: "POST", body: '${body}' });
      const read = await fetch("/api/session");
      return [location.href, login.status, read.status, (await read.json()).session?.user_id].join(" ");
    })()`);
    if (seen !== `${gateway.url}/blank 200 200 ${users.ada}`) throw new Error(`the first login failed: ${seen}`);
  }

  async function open(): Promise<void> {
    const pushes = cell.goesBack === "in the app";
    await browser.goto(`${gateway.url}/${router}/${pushes ? "first" : cell.page}${cell.hash}`);
    await browser.waitFor(`window.app && app.status !== "loading"`);
    if (pushes) await browser.run(`void app.router.push("${cell.page}")`);
    if (cell.prefetch) await browser.run(`app.router.prefetch("${cell.prefetch}", { kind: "full" })`);
    const input = `document.querySelector("input[name=${cell.page}]")`;
    await browser.waitFor(`${input}?.checkVisibility()`);
    if (!cell.typesNothing) await browser.run(`${input}.value = "draft"`);
  }

  /** Looks until the result has lasted. It counts looks instead of time, so that a slow machine gets longer. */
  async function settle(wanted: string): Promise<string[]> {
    const mayReloadLate = wanted !== "elsewhere" && (cell.isDeployed || cell.page === "account");
    for (let looks = 0, good = 0; ; await pause(350)) {
      const seen = await browser.run<Seen>(`(${look})()`).catch(() => null);
      const faults = seen ? judge(cell, seen, users, wanted) : ["no page"];
      [looks, good] = gateway.quiet < 200 ? [0, 0] : [looks + 1, faults.length ? 0 : good + 1];
      if (gateway.renders > mostRenders) return ["too many renders"];
      if (good > (mayReloadLate ? 7 : 1)) return [];
      if (looks > (cell.downloads ? 45 : 15)) return gateway.log.push(JSON.stringify(seen)), faults;
    }
  }

  async function act(): Promise<string[]> {
    if (cell.from) await gateway.rest(10_000, () => gateway.hasStream);
    await gateway.rest(500);
    const beforeRender = cell.rendersWrite ? () => ada.update({ seen: Date.now() }) : undefined;
    Object.assign(gateway, { renders: 0, log: [], conditions: { ...cell, beforeRender } });
    const handler = `async () => {
      const { ada, bob, away } = ${JSON.stringify({ ...users, away: gateway.elsewhere })};
      ${cell.code} }`;
    await browser.run(`
      hook.onclick = () => ${cell.inAction ? `app.startTransition(${handler})` : `(${handler})()`};
      addEventListener("pageshow", ({ persisted }) => persisted && fetch("/favicon.ico?from-back-forward-cache"));
      setTimeout(() => hook.${cell.backend === "update" ? "onclick" : "click"}())`); // nobody clicks for a webhook

    if (cell.goesBack === "from elsewhere" && (await settle("elsewhere")).length) return ["wrong page"];
    if (cell.downloads) await gateway.rest(1500);
    if (cell.backend === "update") await ada.update({ plan: "pro" });
    if (cell.backend === "revoke") await ada.revokeAll();
    for (let seconds = 0; cell.backend === "keep updating" && (await ada.update({ seconds })).updated; seconds += 2) {
      if (seconds > 2 * idleSeconds) return ["never idles out"];
      gateway.renders = 0;
      await pause(2000);
    }
    if (cell.downloads) {
      const isGone = browser.waitFor(`!document.documentElement.innerText.includes("${users.ada}")`, 6000);
      if (await isGone.catch(() => true)) return ["former user's data"];
    }
    if (cell.isDown) {
      await gateway.rest(5000, () => gateway.renders > 0);
      await gateway.rest(700);
      gateway.conditions.isDown = false;
    }
    if (cell.goesBack === "in the app") await settle(cell.page);
    if (cell.goesBack) await browser.run("setTimeout(() => history.back())");
    return settle(cell.end ?? cell.page);
  }

  await browser.goto(`${gateway.url}/blank`);
  Object.assign(gateway, { renders: 0, hasStream: false, conditions: { isCacheable: cell.isCacheable } });
  if (cell.from) await logIn();
  await open();
  if (!cell.secondTab) return act();

  const [first, second] = await browser.newTab();
  await open();
  if (cell.secondTab === "hidden") await browser.hide(true);
  await browser.switchTo(first);
  const faults = await act();
  // The user changes tabs. A former user's data must be gone before that.
  const changesTabs = cell.secondTab === "hidden" && cell.from === cell.to;
  if (changesTabs) await browser.hide(true);
  await browser.switchTo(second);
  if (changesTabs) await browser.hide(false);
  if (!faults.length) faults.push(...(await settle(cell.page)));
  await browser.closeTab();
  await browser.switchTo(first);
  return faults;
}
