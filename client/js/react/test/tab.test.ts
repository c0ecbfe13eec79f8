import { beforeEach, expect, test, vi } from "vitest";
import { SessionError } from "../src/index.js";
import { Store } from "../src/store.js";
import { createStream } from "../src/stream.js";
import type { Page } from "../src/tabs.js";
import { Application } from "./application.js";
import { Browser } from "./browser.js";
import { holdTime, pass } from "./time.js";

let application: Application;
let browser: Browser;

holdTime();
beforeEach(() => {
  application = new Application();
  browser = new Browser(application);
});

test("a tab without an initial session asks for it", async () => {
  application.login();
  const tab = browser.open();
  expect(tab.state).toMatchObject({ status: "loading", session: null, expiresIn: null });
  await pass(0.1);
  expect(tab.state).toMatchObject({ status: "authenticated", session: application.session, expiresIn: 3600, error: null });
});

test("a tab with an initial session never shows anything else, and asks nothing before its stream is open", async () => {
  const tab = browser.open(application.login());
  await pass(0.5);
  expect(application.calls).toEqual([]);
  await pass(5);
  expect(application.calls.map((call) => call.headers.get("Holdfast-Consistency"))).toEqual(["strong"]);
  expect(tab.shown.every((state) => state.status === "authenticated")).toBe(true);
});

test("reading is no activity: a page that is left open does not keep its session alive", async () => {
  application.login();
  const tab = browser.open();
  await pass(3590);
  expect(tab.state.status).toBe("authenticated");
  expect(application.count("GET")).toBe(application.calls.filter((call) => call.headers.get("Holdfast-Touch") === "no").length);
});

test("the anonymous session of a guest is shown, but nobody is signed in", async () => {
  application.login({ user_id: null, data: { cart: ["book"] } });
  const tab = browser.open();
  await pass(0.1);
  expect(tab.state).toMatchObject({ status: "unauthenticated", session: { data: { cart: ["book"] } }, expiresIn: 3600 });
});

const troubles = [503, 500, 404, 403, "unreachable"] as const;
test.each(troubles)("%s keeps the session, marks it stale, and is asked about again", async (trouble) => {
  const tab = browser.open(application.login());
  await pass(2);
  application.trouble = trouble;
  tab.happens("online");
  await pass(0.1);
  expect(tab.state).toMatchObject({ status: "authenticated", isStale: true, session: { user_id: "ada" } });
  expect(tab.state.error).toBeInstanceOf(SessionError);
  expect(tab.state.error!.code).toBe(trouble === "unreachable" ? "unreachable" : "no_leader");
  application.trouble = undefined;
  await pass(4);
  expect(tab.state).toMatchObject({ status: "authenticated", isStale: false, error: null });
});

test("only a 401 signs out", async () => {
  const tab = browser.open(application.login());
  await pass(2);
  application.session = null;
  tab.happens("online");
  await pass(0.1);
  expect(tab.state).toMatchObject({ status: "unauthenticated", session: null, error: null, isStale: false });
});

test.each([[200, "answered 200"], [404, "answered 404: wrong basePath?"]])(
  "a page of HTML with status %d instead of an answer is no log out",
  async (status, message) => {
    const tab = browser.open(application.login());
    await pass(2);
    Object.assign(tab.store, { send: async () => new Response("<h1>Not here</h1>", { status }) });
    tab.happens("online");
    await expect(tab.state.signOut()).rejects.toThrow(message);
    expect(tab.state).toMatchObject({ status: "authenticated", error: { code: "unexpected_answer", status } });
  },
);

test("a cluster in trouble is asked less and less often", async () => {
  application.trouble = 503;
  browser.open();
  await pass(20);
  const soon = application.calls.length;
  await pass(600);
  const later = application.calls.length - soon;
  expect(soon).toBeLessThanOrEqual(5);
  expect(later).toBeLessThanOrEqual(14);
  expect(later).toBeGreaterThanOrEqual(9);
});

test("a call that hangs is given up, and does not keep the next from being made", async () => {
  const tab = browser.open(application.login());
  await pass(2);
  application.hold();
  tab.happens("online");
  await pass(9);
  expect(tab.state).toMatchObject({ isRefreshing: true, isStale: false });
  await pass(2);
  expect(tab.state).toMatchObject({ status: "authenticated", error: { code: "unreachable" } });
  await pass(2);
  expect(tab.state).toMatchObject({ isRefreshing: false, isStale: false });
});

test("requests and the stream send the cookie to routes on another origin", async () => {
  const [fetch, EventSource] = [vi.fn(async () => new Response(null, { status: 204 })), vi.fn(class { addEventListener = vi.fn(); })];
  const store = new Store(application.login(), "https://api.example/session", fetch);
  createStream(store, { EventSource } as unknown as Page, () => false).keep();
  await store.actions.signOut();
  expect(EventSource).toHaveBeenCalledWith("https://api.example/session?events", { withCredentials: true });
  expect(fetch).toHaveBeenCalledWith("https://api.example/session", expect.objectContaining({ credentials: "include" }));
});
