import { beforeEach, expect, test } from "vitest";
import { Application } from "./application.js";
import { Browser, type Tab } from "./browser.js";
import { holdTime, pass } from "./time.js";

let application: Application;
let browser: Browser;

holdTime();
beforeEach(() => {
  application = new Application();
  browser = new Browser(application);
});

const openTen = (): Tab[] => Array.from({ length: 10 }, () => browser.open(application.session));
const statuses = (tabs: Tab[]): string[] => [...new Set(tabs.map((tab) => tab.state.status))];

test("a tab that leaves while it is given the lead, as in strict mode, does not keep it", async () => {
  browser.open(application.login()).close();
  browser.open(application.session);
  await pass(2);
  expect(application.streams.size).toBe(1);
});

test("ten tabs have one event stream, and ask once for what it tells", async () => {
  application.login();
  const tabs = openTen();
  await pass(5);
  expect(application.streams.size).toBe(1);
  application.calls = [];
  application.write({ subscription_plan: "professional" });
  await pass(0.3);
  expect(new Set(tabs.map((tab) => tab.plan))).toEqual(new Set(["professional"]));
  expect(application.calls).toHaveLength(1);
});

test("refresh in ten tabs at once is one refresh, and keeps all signed in", async () => {
  application.login();
  const tabs = openTen();
  await pass(100);
  const refreshed = Promise.all(tabs.map((tab) => tab.state.refresh()));
  await pass(5);
  expect(application.count("POST /refresh")).toBe(1);
  const { last_active_at } = application.session!;
  for (const session of await refreshed) expect(session).toMatchObject({ last_active_at });
  expect(new Set(tabs.map((tab) => tab.state.expiresIn! > 3590))).toEqual(new Set([true]));
});

test("a tab that was frozen while it refreshed does not keep the others from it", async () => {
  application.login();
  const [frozen, tab] = openTen() as [Tab, Tab];
  application.latency = 3_600_000;
  Object.assign(frozen.store, { send: () => new Promise(() => {}) });
  frozen.state.refresh();
  await pass(1);
  application.latency = 5;
  tab.state.refresh();
  await pass(16);
  expect(application.count("POST /refresh")).toBe(1);
});

test("a log out reaches all tabs within a second", async () => {
  application.login();
  const tabs = openTen();
  await pass(5);
  tabs[3]!.state.signOut();
  await pass(0.1);
  expect(statuses(tabs)).toEqual(["unauthenticated"]);
  expect(application.count("DELETE")).toBe(1);
});

const ends = ["revoked", "expired"] as const;
test.each(ends)("a session that is %s elsewhere ends in all tabs within a second", async (how) => {
  application.login();
  const tabs = openTen();
  await pass(5);
  application.end(how);
  await pass(0.1);
  expect(statuses(tabs)).toEqual(["unauthenticated"]);
});

test.each(["ada", "grace"])("a slow login of %s that replaces the session is no logout in any tab", async (user_id) => {
  application.login({ user_id: "ada" });
  const tabs = openTen();
  await pass(5);
  application.end("revoked", "replaced");
  tabs[0]!.close(); // the leading tab
  await pass(8);
  expect(statuses(tabs)).toEqual(["authenticated"]);
  const { id } = application.login({ user_id });
  await pass(1.1);
  for (const tab of tabs.slice(1)) expect(tab.state.session).toMatchObject({ id, user_id });
  await pass(2);
  application.calls = [];
  await pass(20);
  expect(application.calls).toEqual([]);
});

test.each<[name: string, then: (tab: Tab) => unknown, seconds: number]>([
  ["if no new cookie arrives", () => {}, 11],
  ["at once after a logout", (tab) => tab.state.signOut(), 0.1],
])("a replaced session ends in all tabs %s", async (_, then, seconds) => {
  application.login();
  const tabs = openTen();
  await pass(5);
  application.end("revoked", "replaced");
  await pass(0.5);
  then(tabs[3]!);
  await pass(seconds);
  expect(statuses(tabs)).toEqual(["unauthenticated"]);
  expect(application.count("GET")).toBeLessThan(150);
});

test("updateSession is another name for update", () => {
  const { state } = browser.open(null);
  expect(state).toHaveProperty("updateSession", state.update);
});

test("a log out by a link to the server reaches the tabs as soon as the next page is there", async () => {
  browser = new Browser(application, "EventSource");
  application.login();
  const tabs = openTen();
  application.session = null;
  browser.open(null);
  await pass(0.5);
  expect(statuses(tabs)).toEqual(["unauthenticated"]);
});

test("a log out needs no word from the server to reach the other tabs", async () => {
  browser = new Browser(application, "EventSource");
  application.login();
  const tabs = openTen();
  await pass(1);
  tabs[3]!.state.signOut();
  application.trouble = 503;
  await pass(0.1);
  expect(statuses(tabs)).toEqual(["unauthenticated"]);
});

test("a session that has ended does not come back from a node that lags behind", async () => {
  const tab = browser.open(application.login());
  await pass(5);
  application.behind = application.session!;
  application.end();
  await pass(6);
  tab.happens("focus");
  await pass(0.1);
  expect(application.calls.at(-1)!.method).toBe("GET");
  expect(tab.state.status).toBe("unauthenticated");
});

test("a log out that could not be made rejects, and leaves the user signed in", async () => {
  const tab = browser.open(application.login());
  application.trouble = 503;
  const failed = expect(tab.state.signOut()).rejects.toMatchObject({ status: 503 });
  await pass(0.1);
  await failed;
  expect(tab.state.status).toBe("authenticated");
});

test("a log out everywhere rejects where the session was over already, as the others go on", async () => {
  const tab = browser.open(application.login());
  application.session = null;
  const failed = expect(tab.state.signOutEverywhere()).rejects.toMatchObject({ status: 401 });
  await pass(0.1);
  await failed;
  expect(tab.state.status).toBe("unauthenticated");
});

test("a log in is seen by the tabs that were signed out", async () => {
  const tabs = openTen();
  await pass(1);
  expect(statuses(tabs)).toEqual(["unauthenticated"]);
  browser.open(application.login());
  await pass(0.5);
  expect(statuses(tabs)).toEqual(["authenticated"]);
});

test("an answer that was under way at a log out does not sign in again", async () => {
  const tab = browser.open(application.login());
  const release = application.hold();
  tab.happens("online");
  tab.state.signOut();
  await pass(0.1);
  expect(tab.state.status).toBe("unauthenticated");
  release();
  await pass(5);
  expect(tab.state.status).toBe("unauthenticated");
  expect(tab.shown.map((state) => state.status).join(" ")).toMatch(/^(authenticated ?)+(unauthenticated ?)+$/);
});

test("a 401 for the old session does not end the one that another tab has just begun", async () => {
  application.login({ user_id: "ada" });
  const tab = browser.open(application.session);
  application.session = null;
  const release = application.hold();
  tab.happens("online"); // sends a read with the cookie of the session that has ended
  await pass(1);
  browser.open(application.login({ user_id: "bob" }));
  await pass(0.5);
  expect(tab.state.session?.user_id).toBe("bob");
  release();
  await pass(5);
  expect(tab.state).toMatchObject({ status: "authenticated", session: { user_id: "bob" } });
  expect(tab.shown.some((state) => state.status === "unauthenticated")).toBe(false);
});

test("a page that is loading while another tab logs out ends up signed out", async () => {
  const tab = browser.open(application.login());
  await pass(2);
  const release = application.hold();
  const late = browser.open(); // sends a read while the session is still live
  tab.state.signOut();
  await pass(0.1);
  release();
  await pass(0.1);
  expect(statuses([tab, late])).toEqual(["unauthenticated"]);
});

test("late news of a session that has ended do not bring it back", async () => {
  const ended = application.login();
  const tab = browser.open(ended);
  tab.state.signOut();
  await pass(0.5);
  tab.store.hear({ session: { ...ended, version: 7 } });
  expect(tab.state.status).toBe("unauthenticated");
  await pass(5);
  expect(tab.state.status).toBe("unauthenticated");
});

test("whoever comes back from another user's session sees his own again, though it is the older one", async () => {
  const own = application.login({ user_id: "support" });
  const tabs = openTen();
  await pass(1);
  browser.open(application.login({ user_id: "customer" }));
  await pass(1);
  expect(new Set(tabs.map((tab) => tab.state.session?.user_id))).toEqual(new Set(["customer"]));
  application.session = own;
  application.calls = [];
  browser.open(own);
  await pass(1);
  expect(application.calls.length, "about one read for each tab").toBeLessThan(20);
  expect(new Set(tabs.map((tab) => tab.state.session?.user_id))).toEqual(new Set(["support"]));
});

test("a page that comes with an older session than the other tabs know is told better", async () => {
  const old = application.login();
  const tab = browser.open(old);
  tab.state.update({ subscription_plan: "professional" });
  await pass(0.1);
  const late = browser.open(old);
  await pass(0.1);
  expect(late.plan).toBe("professional");
});

// The back button mounts a nested layout again, with the session that Next.js has cached.
test("a page that comes with the previous user's session finds the current one, and the tabs calm down", async () => {
  const cached = application.login({ user_id: "ada" });
  await pass(60);
  application.login({ user_id: "bob" });
  const tabs = openTen();
  await pass(3);
  tabs.push(browser.open(cached));
  await pass(1);
  expect(new Set(tabs.map((tab) => tab.state.session?.user_id))).toEqual(new Set(["bob"]));
  application.calls = [];
  await pass(60);
  expect(application.calls).toEqual([]);
});

test("when the tab that leads is closed, another follows the events", async () => {
  application.login();
  const tabs = openTen();
  await pass(5);
  tabs[0]!.close();
  await pass(2);
  expect(application.streams.size).toBe(1);
  application.write({ subscription_plan: "professional" });
  await pass(0.3);
  expect(tabs[7]!.plan).toBe("professional");
});

test("a stream that was cut is reopened, and what happened meanwhile is read", async () => {
  const tab = browser.open(application.login());
  await pass(5);
  for (const stream of application.streams) stream.cut();
  application.write({ subscription_plan: "professional" }); // no stream is open that could receive the event
  await pass(0.5);
  expect(tab.plan).toBeUndefined();
  await pass(1);
  expect(tab.plan).toBe("professional");
});

test.for([true, false])("without beforeunload, only another document replaces the stream: %s", async (sameDocument) => {
  const tab = browser.open(application.login());
  await pass(5);
  const [first] = application.streams;
  tab.page.navigation.dispatchEvent(Object.assign(new Event("navigate"), { destination: { sameDocument } }));
  await pass(5);
  expect([...application.streams].map((stream) => stream === first)).toEqual([sameDocument]);
});

test("a stream that was refused is asked for again, but not often", async () => {
  application.login();
  application.trouble = 503;
  const tab = browser.open(application.session);
  await pass(5);
  application.trouble = undefined;
  expect(application.streams.size).toBe(0);
  await pass(60);
  expect(application.streams.size).toBe(1);
  expect(tab.state).toMatchObject({ status: "authenticated", isStale: false });
});

test("a stream that is refused because the session has ended signs out", async () => {
  const tab = browser.open(application.login());
  await pass(5);
  application.session = null;
  for (const stream of application.streams) stream.cut();
  await pass(2);
  expect(tab.state.status).toBe("unauthenticated");
});

test("the next user gets a stream of his own", async () => {
  const tab = browser.open(application.login({ user_id: "ada" }));
  await pass(5);
  const [first] = application.streams;
  browser.open(application.login({ user_id: "bob" }));
  await pass(0.1); // the tab must not wait for a timer: a hidden page may run timers only once a minute
  expect(application.streams.size).toBe(1);
  expect(application.streams.has(first!)).toBe(false);
  application.write({ theme: "dark" });
  await pass(0.3);
  expect(tab.state.session).toMatchObject({ user_id: "bob", data: { theme: "dark" } });
});

const parts = ["locks", "BroadcastChannel", "EventSource"] as const;
test.each(parts)("without %s a tab refreshes its session, and finds out by itself what has changed", async (part) => {
  browser = new Browser(application, part);
  application.login();
  const tabs = openTen();
  await pass(5);
  tabs[0]!.state.refresh();
  await pass(1);
  expect(application.count("POST /refresh")).toBe(1);
  const hidden = tabs.pop()!;
  hidden.hide();
  application.write({ subscription_plan: "professional" });
  await pass(95);
  expect(tabs.map((tab) => tab.plan)).toEqual(tabs.map(() => "professional"));
  application.session = null;
  hidden.hide(false);
  await pass(0.1);
  expect(hidden.state.status).toBe("unauthenticated");
});
