// @vitest-environment happy-dom
import { renewed } from "@holdfast/node/tokens";
import type { Session } from "@holdfast/react";
import { AppRouterContext, type AppRouterInstance } from "next/dist/shared/lib/app-router-context.shared-runtime.js";
import { RouterContext } from "next/dist/shared/lib/router-context.shared-runtime.js";
import type { NextRouter } from "next/router.js";
import { EventEmitter } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { act, useLayoutEffect, useState } from "react";
import { createRoot, type Root } from "react-dom/client";
import { renderToString } from "react-dom/server";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { SessionProvider, useSession, useStepUp, type SessionProviderProps } from "../src/provider.js";

let root: Root;
let place: HTMLElement;
const refresh = vi.fn();
const fetch = vi.fn<typeof globalThis.fetch>();

beforeEach(() => {
  vi.stubGlobal("IS_REACT_ACT_ENVIRONMENT", true);
  fetch.mockImplementation(async () => Response.json({ session: ada(2) }));
  place = document.createElement("main");
  root = createRoot(place);
});
afterEach(async () => {
  await act(() => root.unmount());
  vi.resetAllMocks();
});

const ada = (version: number) => {
  const time = "2026-01-01T00:00:00.000Z";
  const times = { created_at: time, last_active_at: time, idle_expires_at: time, absolute_expires_at: time };
  return { id: "1", user_id: "ada", version, data: {}, expires_in: 3600, ...times } as unknown as Session;
};

function Version() {
  const { status, session, isRefreshing } = useSession();
  return `${status} ${session?.version ?? ""}${isRefreshing ? "…" : ""}`;
}
const page = (session: SessionProviderProps["session"], content = <Version />) => (
  <AppRouterContext value={{ refresh } as unknown as AppRouterInstance}>
    <SessionProvider session={session} fetch={fetch}>
      {content}
    </SessionProvider>
  </AppRouterContext>
);
const nextTask = (): Promise<void> => new Promise((resolve) => setTimeout(resolve));
const show = (session: SessionProviderProps["session"]) => act(async () => root.render(page(session)));

test("a static page begins without a session, and takes the one that follows it without asking", async () => {
  let resolve = (_: Session): void => {};
  const promise = new Promise<Session>((arrived) => (resolve = arrived));
  expect(renderToString(page(promise))).toBe("loading ");
  await show(promise);
  expect(place.textContent).toBe("loading …");
  await act(async () => resolve(ada(1)));
  expect(place.textContent).toBe("authenticated 1");

  await show(Promise.resolve(ada(2)));
  expect(place.textContent, "as after a server action").toBe("authenticated 2");
  expect(fetch).not.toHaveBeenCalled();
  expect(refresh).not.toHaveBeenCalled();
});

test("a promised session arrives without Response.json, which Safari 16 lacks", async ({ onTestFinished }) => {
  const json = vi.spyOn(Response, "json").mockImplementation(() => { throw new TypeError(); });
  onTestFinished(() => json.mockRestore());
  await show(Promise.resolve(ada(1)));
  expect(place.textContent).toBe("authenticated 1");
});

test("a static page for who is signed out asks nothing either", async () => {
  await show(Promise.resolve(null));
  expect(place.textContent).toBe("unauthenticated ");
  expect(fetch).not.toHaveBeenCalled();
});

// With Cache Components, a link first shows the prefetched layout, whose promise never settles, and then the real one.
test.for<[string, () => Promise<Session | null>]>([
  ["unauthenticated ", async () => null],
  ["authenticated 2", async () => ada(2)],
  ["authenticated 2", () => Promise.reject(new Error("no node answers"))],
])("a provider in a prefetched layout stops loading: %s", async ([shown, read]) => {
  await show(new Promise(() => {}));
  await show(read());
  expect(place.textContent).toBe(shown);
  expect(refresh).not.toHaveBeenCalled();
});

test("if the server could not read the session, the browser asks", async () => {
  await show(Promise.reject(new Error("no node answers")));
  expect(place.textContent).toBe("authenticated 2");
  await show(Promise.reject(new Error("no node answers")));
  expect(place.textContent).toBe("authenticated 2");
  expect(fetch).toHaveBeenCalledOnce();
});

test("what has changed elsewhere is rendered anew, once", async () => {
  refresh.mockImplementation(() => root.render(page(ada(2))));
  await show(ada(1));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(place.textContent).toBe("authenticated 2");
  expect(refresh).toHaveBeenCalledOnce();
});

// Next.js 15 discards a refresh if a navigation begins before the response, as in `await signOut(); router.push("/")`.
test("a refresh that renders nothing is repeated, once", async () => {
  await show(ada(1));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(place.textContent).toBe("authenticated 2");
  expect(refresh).toHaveBeenCalledTimes(2);
});

test("a refresh is repeated if the page was rendered with another session", async () => {
  refresh.mockImplementationOnce(() => root.render(page(null)));
  await show(ada(1));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(refresh).toHaveBeenCalledTimes(2);
});

// Otherwise, Next.js 15 never runs the application's own refresh in `router.push("/"); router.refresh()`, and hangs.
test.for([
  { version: "15.5.0", refreshes: 2 },
  { version: "16.5.0", refreshes: 1 },
])("only in an old router, a second refresh waits behind the first: %o", async ({ version, refreshes }, { onTestFinished }) => {
  vi.stubGlobal("next", { version });
  onTestFinished(() => void vi.stubGlobal("next", undefined));
  refresh.mockImplementation(() => root.render(page(null)));
  await show(ada(1));
  fetch.mockImplementation(async () => new Response(null, { status: 401 }));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(refresh).toHaveBeenCalledTimes(refreshes);
});

test("a change waits while the browser leaves the page, but not forever", async ({ onTestFinished }) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  await show(ada(1));
  await act(async () => void window.dispatchEvent(new Event("beforeunload")));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(place.textContent).toBe("authenticated 2");
  expect(refresh).not.toHaveBeenCalled();
  await act(async () => void vi.advanceTimersByTime(10_000));
  expect(refresh).toHaveBeenCalled();
});

describe("while a refresh waits, as it does behind an action", () => {
  const isBlank = (): boolean => document.body.style.display === "none";
  const other = (user_id: string | null) => ({ ...ada(1), id: "2", user_id, created_at: "2026-01-02T00:00:00.000Z" });
  let waiting: (() => void)[];
  const finishRefresh = () => act(async () => waiting.splice(0).forEach((finish) => finish()));
  const change = (session: Session | null) => {
    fetch.mockImplementation(async () => (session ? Response.json({ session }) : new Response(null, { status: 401 })));
    return act(async () => void window.dispatchEvent(new Event("online")));
  };

  beforeEach(() => {
    waiting = [];
    refresh.mockImplementation(() => new Promise<void>((finish) => waiting.push(finish)));
  });
  afterEach(async () => {
    refresh.mockReset();
    await finishRefresh(); // or React would hold back the next test's transitions
  });

  test.for([
    { name: "a logout", from: ada(1), to: null, blank: true },
    { name: "another user", from: ada(1), to: other("bob"), blank: true },
    { name: "an update", from: ada(1), to: ada(2), blank: false },
    { name: "the same user's new session", from: ada(1), to: other("ada"), blank: false },
    { name: "a guest's login", from: { ...ada(1), user_id: null }, to: other("ada"), blank: false },
  ])("$name hides the page: $blank", async ({ from, to, blank }) => {
    await show(from);
    await change(to);
    expect([waiting.length, isBlank()]).toEqual([1, blank]);
    await show(to);
    expect(isBlank()).toBe(false);
  });

  test.for<[string, () => unknown]>([
    ["rendered nothing", () => {}],
    ["rendered the former user", () => show(ada(1))],
    ["promised the former user", () => show(Promise.resolve(ada(1)))],
  ])("the page stays hidden after a refresh that %s, until the last one ends", async ([, render]) => {
    await show(ada(1));
    await change(null);
    await render();
    const writes: MutationRecord[] = [];
    const observer = new MutationObserver((records) => writes.push(...records));
    observer.observe(document.body, { attributes: true });
    await finishRefresh();
    writes.push(...observer.takeRecords());
    observer.disconnect();
    expect([waiting.length, isBlank(), writes.length]).toEqual([1, true, 0]);
    await finishRefresh();
    expect(isBlank()).toBe(false);
  });

  test("the next user's update doesn't hide the page again", async () => {
    await show(ada(1));
    await change(other("bob"));
    await show(other("bob"));
    await change({ ...other("bob"), version: 2 });
    expect(isBlank()).toBe(false);
    await finishRefresh();
    expect([waiting.length, isBlank()]).toEqual([1, false]);
  });

  test("the next page is visible in time for its autoFocus", async () => {
    const seen: boolean[] = [];
    function Field(): null {
      useLayoutEffect(() => void seen.push(isBlank()), []);
      return null;
    }
    await show(ada(1));
    await change(null);
    await act(async () => root.render(page(null, <Field />)));
    expect(seen).toEqual([false]);
  });
});

test("a page that two providers have hidden comes back", async ({ onTestFinished }) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  await act(async () => root.render(<>{page(ada(1))}{page(ada(1))}</>));
  fetch.mockImplementation(async () => new Response(null, { status: 401 }));
  await act(async () => void window.dispatchEvent(new Event("beforeunload")));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(document.body.style.display).toBe("none");
  await act(async () => void vi.advanceTimersByTime(10_000));
  expect(document.body.style.display).toBe("");
});

// A script may have such a variable. Without the Navigation API, two elements with that ID make one, too.
test("the provider works on a page that has its own `navigation`", async ({ onTestFinished }) => {
  vi.stubGlobal("navigation", { isOpen: false });
  onTestFinished(() => void vi.stubGlobal("navigation", undefined));
  await show(ada(1));
  expect(place.textContent).toBe("authenticated 1");
});

test("an app's tests may mock the Pages Router without its events", async () => {
  const router = { asPath: "/", replace: vi.fn(), reload: vi.fn() };
  const provider = <SessionProvider session={ada(1)} fetch={fetch}><Version /></SessionProvider>;
  await act(async () => root.render(<RouterContext value={router as unknown as NextRouter}>{provider}</RouterContext>));
  await act(async () => void window.dispatchEvent(new Event("online")));
  await act(nextTask);
  expect(router.replace).toHaveBeenCalled();
  fetch.mockImplementation(async () => new Response(null, { status: 401 }));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(router.reload).toHaveBeenCalled();
});

test("below a basePath, the browser calls the routes there, and finds the login page", async () => {
  vi.stubEnv("__NEXT_ROUTER_BASEPATH", "/shop"); // the compiler of Next.js inserts it
  const assign = vi.spyOn(location, "assign").mockReturnValue();
  window.history.replaceState(null, "", "/shop/pay?plan=pro");
  const Buttons = () => {
    const { signOut } = useSession();
    const { logIn } = useStepUp();
    return <button onClick={() => void signOut()} onFocus={() => logIn()} />;
  };
  await act(async () =>
    root.render(
      <AppRouterContext value={{ refresh } as unknown as AppRouterInstance}>
        <SessionProvider session={ada(1)} fetch={fetch}>
          <Buttons />
        </SessionProvider>
      </AppRouterContext>,
    ),
  );
  document.body.append(place);
  await act(async () => place.querySelector("button")!.click());
  expect(fetch).toHaveBeenCalledWith("/shop/api/session", expect.objectContaining({ method: "DELETE" }));
  await act(async () => place.querySelector("button")!.focus());
  expect(assign).toHaveBeenCalledWith("/shop/login?return_to=%2Fpay%3Fplan%3Dpro");
  vi.unstubAllEnvs();
});

test.for([
  { asPath: "/cart?step=2", replaces: [["/cart?step=2", undefined, { scroll: false }]], reloads: 0 },
  { asPath: "/cart#address", replaces: [], reloads: 1 },
])("in the Pages Router, a change reloads the document only if it must: $asPath", async ({ asPath, replaces, reloads }) => {
  const replace = vi.fn();
  const router = { asPath, replace, reload: vi.fn(), events: new EventEmitter() } as unknown as NextRouter;
  await act(async () => root.render(<RouterContext value={router}>{page(ada(1))}</RouterContext>));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(router.reload).toHaveBeenCalledTimes(reloads);
  await nextTask();
  expect(replace.mock.calls).toEqual(replaces);
});

test.for([
  { end: "routeChangeComplete", version: 2, replaces: 0 },
  { end: "routeChangeComplete", version: 1, replaces: 1 },
  { end: "routeChangeError", version: 1, replaces: 1 },
])("in the Pages Router, a change waits for a navigation: %o", async ({ end, version, replaces }) => {
  const replace = vi.fn();
  const events = new EventEmitter();
  const router = { asPath: "/cart", replace, events } as unknown as NextRouter;
  const render = (session: Session) => root.render(<RouterContext value={router}>{page(session)}</RouterContext>);
  await act(async () => render(ada(1)));
  await act(async () => void events.emit("routeChangeStart"));
  await act(async () => void window.dispatchEvent(new Event("online")));
  await nextTask();
  expect(replace).not.toHaveBeenCalled();
  await act(async () => render(ada(version)));
  await act(async () => void events.emit(end));
  await nextTask();
  expect(replace).toHaveBeenCalledTimes(replaces);
});

test.for([
  { from: "ada", to: null, reloads: 1 },
  { from: "ada", to: "bob", reloads: 1 },
  { from: "ada", to: "ada", reloads: 0 },
  { from: null, to: "ada", reloads: 0 },
])("in the Pages Router, the document reloads when a user leaves: %o", async ({ from, to, reloads }) => {
  const reload = vi.fn(() => window.dispatchEvent(new Event("beforeunload")));
  const router = { asPath: "/", replace: vi.fn(), reload, events: new EventEmitter() } as unknown as NextRouter;
  const session = { ...ada(1), id: "2", user_id: to, created_at: "2026-01-02T00:00:00.000Z" };
  await act(async () => root.render(<RouterContext value={router}>{page({ ...ada(1), user_id: from })}</RouterContext>));
  fetch.mockImplementation(async () => (to ? Response.json({ session }) : new Response(null, { status: 401 })));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(router.reload).toHaveBeenCalledTimes(reloads);
  await nextTask();
  expect(router.replace).toHaveBeenCalledTimes(1 - reloads);

  const assign = vi.spyOn(location, "assign").mockReturnValue();
  await act(async () => router.events.emit("routeChangeStart", "/goodbye"));
  expect(assign.mock.calls).toEqual(reloads ? [["/goodbye"]] : []);
  await act(async () => router.events.emit("routeChangeComplete"));
  expect(router.reload).toHaveBeenCalledTimes(2 * reloads);
});

test("in the Pages Router, a change doesn't cancel a navigation that is announced late", async ({ onTestFinished }) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const router = { asPath: "/", replace: vi.fn(), events: new EventEmitter() } as unknown as NextRouter;
  await act(async () => root.render(<RouterContext value={router}>{page(ada(1))}</RouterContext>));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(place.textContent).toBe("authenticated 2");
  await act(async () => router.events.emit("routeChangeStart"));
  vi.advanceTimersByTime(1);
  expect(router.replace).not.toHaveBeenCalled();
  await act(async () => router.events.emit("routeChangeComplete"));
  vi.advanceTimersByTime(1);
  expect(router.replace, "after a shallow navigation").toHaveBeenCalledOnce();
});

test("without the provider's session, a change of the data is rendered once", async () => {
  await show(undefined);
  fetch.mockImplementation(async () => Response.json({ session: ada(3) }));
  await act(async () => void window.dispatchEvent(new Event("online")));
  expect(refresh).toHaveBeenCalledOnce();
});

test("what a user has typed is gone when the user leaves, and what a guest has typed survives a login", async () => {
  const input = (): HTMLInputElement => place.querySelector("input")!;
  const as = (user_id: string | null, id: string) => {
    const session = { ...ada(1), id, user_id, created_at: id };
    fetch.mockImplementation(async () => Response.json({ session }));
    return act(async () =>
      root.render(
        <AppRouterContext value={{ refresh } as unknown as AppRouterInstance}>
          <SessionProvider session={session} fetch={fetch}>
            <input />
          </SessionProvider>
        </AppRouterContext>,
      ),
    );
  };
  await as(null, "1");
  input().value = "a guest's";
  await as("ada", "2");
  await as("ada", "3");
  expect(input().value).toBe("a guest's");
  await as("bob", "4");
  expect(input().value).toBe("");
  input().value = "bob's";
  await as(null, "5");
  expect(input().value).toBe("");
});

test.for<[string, (session: Session | null) => SessionProviderProps["session"]]>([
  ["awaited", (session) => session],
  ["promised", async (session) => session],
])("state that comes from a user's props is gone after a logout, if the session is %s", async ([, pass]) => {
  const Copy = ({ initial }: { initial: string }): string => useState(initial)[0];
  const render = (session: Session | null) =>
    act(async () =>
      root.render(
        <AppRouterContext value={{ refresh } as unknown as AppRouterInstance}>
          <SessionProvider session={pass(session)} fetch={fetch}>
            <Copy initial={session?.user_id ?? "guest"} />
          </SessionProvider>
        </AppRouterContext>,
      ),
    );
  await render(ada(1));
  fetch.mockImplementation(async () => new Response(null, { status: 401 }));
  await act(async () => void window.dispatchEvent(new Event("online")));
  await render(null);
  expect(place.textContent).toBe("guest");
});

describe("the reference's recipe for a JWT in the browser", () => {
  const reference = readFileSync(`${import.meta.dirname}/../../../../docs/javascript.md`, "utf8");
  const recipe = /^const getToken = renewed.*$/m.exec(reference)![0];
  let getToken: () => Promise<string>;
  let user: string;

  beforeEach(() => {
    let issued = 0;
    const route = async (): Promise<Response> => Response.json({ token: `${user} ${++issued}`, expires_in: 300 });
    getToken = new Function("renewed", "fetch", `${recipe} return getToken;`)(renewed, route);
    user = "ada";
  });

  test("keeps the JWT while the provider shows the same session", async () => {
    await show(ada(1));
    expect(await getToken()).toBe("ada 1");
    await show(ada(2));
    expect(await getToken()).toBe("ada 1");
  });

  test("doesn't give it to the next user", async () => {
    await show(ada(1));
    await getToken();
    user = "bob";
    const bob = { ...ada(1), id: "2", user_id: user, created_at: "2026-01-02T00:00:00.000Z" };
    fetch.mockImplementation(async () => Response.json({ session: bob }));
    await show(bob);
    expect([await getToken(), await getToken()]).toEqual(["bob 2", "bob 2"]);
  });

  test("doesn't trust a provider that has missed a login, or keep the JWT without one", async () => {
    await show(ada(1));
    await getToken();
    await act(async () => root.render(null));
    user = "bob";
    await show(ada(1)); // as from the cache of the back button
    expect(await getToken()).toBe("bob 2");
    await act(async () => root.render(null));
    expect([await getToken(), await getToken()]).toEqual(["bob 3", "bob 4"]);
  });
});

test("Next.js doesn't take the package's files for its own, which it compiles to CommonJS", () => {
  for (const name of readdirSync(`${import.meta.dirname}/../src`)) expect(name).not.toMatch(/^(client|pages|shared)/);
});
