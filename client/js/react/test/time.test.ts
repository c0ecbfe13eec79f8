import { beforeEach, expect, test, vi } from "vitest";
import { Application } from "./application.js";
import { Browser, type Tab } from "./browser.js";
import { holdTime, pass, sleep } from "./time.js";

let application: Application;
let browser: Browser;

holdTime();
beforeEach(() => {
  application = new Application();
  browser = new Browser(application);
});

/** Presses a key once a minute for this number of seconds. */
async function work(tab: Tab, seconds: number): Promise<void> {
  for (let minute = 0; minute < seconds / 60; minute++) {
    tab.happens("keydown");
    await pass(60);
  }
}

test("whoever works stays signed in, with a refresh for each quarter of the idle time", async () => {
  application.idle = 1200;
  const tab = browser.open(application.login());
  await work(tab, 7200);
  expect(tab.state.status).toBe("authenticated");
  expect(application.count("POST /refresh")).toBeGreaterThanOrEqual(18);
  expect(application.count("POST /refresh")).toBeLessThanOrEqual(24);
});

test("whoever has gone is not kept signed in: the expiry of ten tabs moves for the last key, and no further", async () => {
  application.login();
  const tabs = Array.from({ length: 10 }, () => browser.open(application.session));
  for (const tab of tabs) tab.happens("pointerdown"); // each tab could now refresh the session
  await pass(3500);
  expect(application.count("POST /refresh")).toBe(1);
});

test("the session ends when its time is over, which the server says and not the browser's clock", async () => {
  const tab = browser.open(application.login());
  await pass(3590);
  expect(tab.state.expiresIn).toBeOneOf([9, 10]); // whole seconds, rounded down
  await pass(11);
  expect(tab.state.status).toBe("authenticated"); // the server still returns the session
  application.session = null;
  await pass(2);
  expect(tab.state.status).toBe("unauthenticated");
});

test("nothing is refreshed in vain when the absolute expiry is the nearer one", async () => {
  application.idle = 3600;
  const tab = browser.open(application.login());
  application.session!.absolute_expires_at = application.session!.expires_at;
  tab.store.hear({ session: { ...application.session!, version: 2 } });
  await work(tab, 3500);
  expect(application.count("POST /refresh")).toBe(0);
});

test("a refresh that fails is made up for, as long as its reason stands", async () => {
  const tab = browser.open(application.login());
  tab.happens("keydown");
  await pass(890);
  application.trouble = 503;
  await pass(60);
  expect(tab.state).toMatchObject({ status: "authenticated", isStale: true });
  application.trouble = undefined;
  application.calls = [];
  await pass(120);
  expect(application.count("POST /refresh")).toBe(1);
});

// With `rotate`, only the response to a refresh has the new token. After 30 seconds, the old one counts as stolen.
test.each([1, 10])("a refresh whose response is lost is repeated once, in %i tabs", async (count) => {
  application.login();
  const tabs = Array.from({ length: count }, () => browser.open(application.session));
  await pass(1000);
  application.hold();
  tabs.at(-1)!.happens("keydown");
  await pass(25);
  expect(application.count("POST /refresh")).toBe(2);
  await pass(3000);
  expect(application.count("POST /refresh")).toBe(2);
});

test("a refresh outlives its page, and an update doesn't, because browsers then limit the body to 64 KiB", async () => {
  const fetch = vi.spyOn(application, "fetch");
  const { refresh, update } = browser.open(application.login()).state;
  await Promise.all([refresh(), update({ theme: "dark" }), pass(1)]);
  const kept = fetch.mock.calls.flatMap(([, init]) => (init?.keepalive ? [[init.method, init.body]] : []));
  expect(kept).toEqual([["POST", undefined]]);
});

test("expiresIn counts by minutes, and by seconds in the last two", async () => {
  const tab = browser.open(application.login());
  const counted = (): number => tab.shown.filter((state, i, all) => state.expiresIn !== all[i - 1]?.expiresIn).length;
  await pass(3480);
  expect(tab.state.expiresIn).toBeOneOf([119, 120]);
  expect(counted()).toBeLessThan(70);
  await pass(30);
  expect(tab.state.expiresIn).toBeOneOf([89, 90]);
});

test("after a laptop has slept the session is asked for, and a refresh that came due is made", async () => {
  const tab = browser.open(application.login());
  await pass(10);
  tab.happens("keydown");
  sleep(3000);
  await pass(2);
  expect(application.count("POST /refresh")).toBe(1);
  sleep(4000);
  application.session = null; // the session has expired in the meantime
  await pass(2);
  expect(tab.state.status).toBe("unauthenticated");
});

test("a clock that is set back or forward signs nobody out", async () => {
  const tab = browser.open(application.login());
  const real = application.session!;
  await pass(10);
  vi.setSystemTime(Date.now() - 86_400_000);
  await pass(60);
  expect(tab.state.expiresIn).toBeLessThanOrEqual(3600 - 60);
  vi.setSystemTime(Date.now() + 10 * 86_400_000);
  // This test's server shares the browser's wrong clock, by which the session has expired. On a real server, which has
  // its own clock, the session would still be live. So give it a later expiry.
  application.session = { ...real, expires_at: new Date(Date.now() + 3_000_000).toISOString() };
  await pass(2);
  expect(tab.state).toMatchObject({ status: "authenticated", isStale: false });
  expect(tab.state.expiresIn).toBeGreaterThan(2900);
});

test("coming back to the page reads anew, at most every five seconds", async () => {
  const tab = browser.open(application.login());
  await pass(10);
  application.calls = [];
  for (let i = 0; i < 20; i++) {
    tab.hide();
    tab.hide(false);
    tab.happens("focus");
    await pass(1);
  }
  expect(application.count("GET")).toBe(4);
});

test("a page in the back/forward cache holds nothing, and is right again when it is shown", async () => {
  const tab = browser.open(application.login());
  const other = browser.open(application.session);
  await pass(5);
  tab.happens("pagehide");
  await pass(2);
  expect(application.streams.size).toBe(1); // the stream of the other tab
  application.write({ subscription_plan: "professional" });
  await pass(1);
  expect([tab.plan, other.plan]).toEqual([undefined, "professional"]);
  tab.happens("pageshow");
  await pass(0.1);
  expect(tab.plan).toBe("professional");
});

test("a page that is told of the session later is told how long it still lasts", async () => {
  browser = new Browser(application, "EventSource");
  const old = application.login();
  const tab = browser.open(old);
  tab.state.update({ theme: "dark" });
  await pass(1);
  tab.hide();
  await pass(1000);
  const late = browser.open(old);
  await pass(0.1);
  expect(late.state).toMatchObject({ session: { version: 2 } });
  expect(late.state.expiresIn).toBeLessThanOrEqual(2600);
});

test("a page that nobody looks at asks nothing by itself", async () => {
  browser = new Browser(application, "EventSource");
  const tab = browser.open(application.login());
  tab.hide();
  await pass(3000);
  expect(application.calls).toEqual([]);
});

test("a closed tab leaves nothing behind", async () => {
  const tab = browser.open(application.login());
  await pass(5);
  application.write({ theme: "dark" });
  application.calls = [];
  tab.close();
  expect(application.streams.size).toBe(0);
  tab.happens("online");
  tab.happens("keydown");
  await pass(4000);
  expect(application.calls).toEqual([]);
  expect(vi.getTimerCount()).toBe(0);
});
