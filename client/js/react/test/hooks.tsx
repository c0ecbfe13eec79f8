import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { act, type ReactNode, StrictMode, Suspense, useEffect, version } from "react";
import { createRoot, hydrateRoot, type Root } from "react-dom/client";
import { renderToString } from "react-dom/server";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import {
  type Session, SessionProvider, type SessionState, SignedIn, SignedOut, useAuth, useDevices, useSession, useSubscription, useTenant,
} from "../src/index.js";
import { Store } from "../src/store.js";
import { Application } from "./application.js";
import { newSession } from "./session.js";
import { holdTime, pass } from "./time.js";

const wait = (seconds: number): Promise<unknown> => act(() => pass(seconds));

/** The tests of the hooks. The test file of each React version calls this function. */
export function testHooks(major: string): void {
  let application: Application;
  let place: HTMLElement;
  let root: Root | undefined;
  let complaints: ReturnType<typeof vi.spyOn>;

  holdTime();
  beforeEach(() => {
    Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true });
    complaints = vi.spyOn(console, "error");
    application = new Application();
    place = document.body.appendChild(document.createElement("main"));
    root = undefined;
  });
  afterEach(async () => {
    await act(() => root?.unmount());
    place.remove();
    expect(complaints).not.toHaveBeenCalled(); // React's warnings
  });

  /** Returns a page of the application, with the session that the server has read. */
  const provide = (children: ReactNode, session: Session | null | undefined = application.session): ReactNode =>
    <SessionProvider session={session} fetch={application.fetch}>{children}</SessionProvider>;
  const render = (page: ReactNode): Promise<void> => act(async () => {
    root ??= createRoot(place);
    root.render(page);
  });
  const happens = (type: string): Promise<void> => act(async () => { window.dispatchEvent(new Event(type)); });
  /** Renders a page without `window`, as on a server. */
  const serve = (page: ReactNode): string => {
    vi.stubGlobal("window", undefined);
    try {
      return renderToString(page);
    } finally {
      vi.unstubAllGlobals();
    }
  };
  const text = (): string => place.textContent ?? "";

  function Plan(): ReactNode {
    const { status, session } = useSession();
    return <b>{status} {String(session?.data["subscription_plan"] ?? "")}</b>;
  }

  test(`this is React ${major}`, () => expect(version).toMatch(new RegExp(`^${major}\\.`)));

  test("the first page shows the initial session, hydrates without a warning, and never flickers", async () => {
    application.login({ data: { subscription_plan: "free" } });
    const page = <StrictMode>{provide(<Plan />)}</StrictMode>;
    place.innerHTML = serve(page);
    expect(text()).toBe("authenticated free");
    const seen = new Set<string>();
    const onRecoverableError = vi.fn();
    const observer = new MutationObserver(() => seen.add(text()));
    observer.observe(place, { subtree: true, childList: true, characterData: true });
    await act(async () => { root = hydrateRoot(place, page, { onRecoverableError }); });
    await wait(5);
    observer.disconnect();
    expect([...seen]).toEqual([]);
    expect(onRecoverableError).not.toHaveBeenCalled();
  });

  test("without an initial session, server and browser begin with loading, and the browser asks once", async () => {
    application.login();
    const page = <StrictMode><SessionProvider fetch={application.fetch}><Plan /></SessionProvider></StrictMode>;
    place.innerHTML = serve(page);
    expect(text()).toBe("loading ");
    await act(async () => { root = hydrateRoot(place, page); });
    await wait(1);
    expect(text()).toBe("authenticated ");
    expect(application.calls).toHaveLength(1);
  });

  test("rendering reads no clock: Next refuses to prerender a page that does", () => {
    const clocks = [vi.spyOn(Date, "now"), vi.spyOn(performance, "now"), vi.spyOn(Math, "random")];
    new Store(null);
    new Store(newSession());
    expect(clocks.map((clock) => clock.mock.calls.length)).toEqual([1, 0, 0]); // newSession calls Date.now once
  });

  test("an update is seen by the very next render", async () => {
    let seen: string | undefined;
    function Pay(): ReactNode {
      const { update } = useSession();
      return <button onClick={async () => {
        await update({ subscription_plan: "professional" });
        seen = text();
      }}>pay: </button>;
    }
    application.login();
    await render(provide(<><Pay /><Plan /></>));
    Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: false }); // otherwise React would wait for the end of `act`
    place.querySelector("button")!.click();
    await pass(0.1);
    Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true });
    expect(seen).toBe("pay: authenticated professional");
  });

  test("a page that the server renders anew, as after a server action, brings its session along", async () => {
    const page = (): ReactNode => provide(<Plan />);
    await render(page());
    expect(text()).toBe("unauthenticated ");
    application.login({ data: { subscription_plan: "free" } });
    await render(page());
    expect(text()).toBe("authenticated free");
    const old = page();
    application.write({ subscription_plan: "professional" });
    await render(page());
    expect(text()).toBe("authenticated professional");
    await render(old); // as if the router showed the page from its cache
    await wait(1);
    expect(text()).toBe("authenticated professional");
    application.session = null;
    await render(page());
    await wait(1);
    expect(text()).toBe("unauthenticated ");
  });

  test("the actions keep their identity, and a provider that goes takes everything with it", async () => {
    const effects = vi.fn();
    function Watch(): ReactNode {
      const { update, refresh, signOut, signOutEverywhere } = useSession();
      useEffect(effects, [update, refresh, signOut, signOutEverywhere]);
      return null;
    }
    application.login();
    await render(provide(<Watch />));
    application.write({ theme: "dark" });
    await happens("online");
    await wait(1);
    expect(application.calls).toHaveLength(1);
    expect(effects).toHaveBeenCalledOnce();
    await render(null);
    await happens("online");
    await wait(4000);
    expect(application.calls).toHaveLength(1);
  });

  test("a hook without a provider says what is missing", () => {
    complaints.mockImplementation(() => {});
    expect(() => renderToString(<Plan />)).toThrow("useSession needs a <SessionProvider> around it");
    complaints.mockReset();
  });

  test("SignedIn and SignedOut show one of the two, and nothing while nobody knows", async () => {
    application.login();
    const either = <><SignedIn>in</SignedIn><SignedOut>out</SignedOut></>;
    await render(<SessionProvider fetch={application.fetch}>{either}</SessionProvider>);
    expect(text()).toBe("");
    await wait(1);
    expect(text()).toBe("in");
    application.session = null;
    await happens("online");
    await wait(1);
    expect(text()).toBe("out");
  });

  function Account(): ReactNode {
    return <pre>{JSON.stringify([useAuth(), useTenant(), useSubscription()])}</pre>;
  }

  test("useAuth, useTenant and useSubscription find their values in the session", async () => {
    await render(provide(<Account />, newSession({ tenant_id: "acme", data: {
      email: "ada@example.com", roles: ["admin"], needs_onboarding: true, tenant_name: "Acme",
      subscription_plan: "professional", subscription_status: "active",
    } })));
    expect(JSON.parse(text())).toMatchObject([
      {
        user: { id: "ada", sub: "ada", email: "ada@example.com", name: null, roles: ["admin"] },
        isAuthenticated: true, isLoading: false, needsOnboarding: true,
      },
      { id: "acme", name: "Acme", isLoading: false },
      { plan: "professional", status: "active", isLoading: false },
    ]);
  });

  test("their keys are the application's own if it says so", async () => {
    const session = newSession({ data: { mail: "ada@example.com", org: "acme", tier: "gold", subscription_plan: "old" } });
    const keys = { email: "mail", tenantId: "org", plan: "tier" };
    await render(<SessionProvider session={session} fetch={application.fetch} keys={keys}><Account /></SessionProvider>);
    expect(JSON.parse(text())).toMatchObject([{ user: { email: "ada@example.com" } }, { id: "acme" }, { plan: "gold" }]);
  });

  test("without a user they are empty, also for a guest", async () => {
    await render(provide(<Account />, newSession({ user_id: null })));
    expect(JSON.parse(text())).toMatchObject([
      { user: null, isAuthenticated: false, isLoading: false, needsOnboarding: false },
      { id: null, name: null }, { plan: null, status: null },
    ]);
  });

  test("the example of the README shows the user", async () => {
    const program = `${import.meta.dirname}/readme-${major}.generated.tsx`;
    const [, code] = /```tsx\n([^]*?)```/.exec(readFileSync(`${import.meta.dirname}/../README.md`, "utf8"))!;
    writeFileSync(program, code!.replace("@holdfast/react", "../src/index.js"));
    onTestFinished(() => {
      rmSync(program);
      vi.unstubAllGlobals();
    });
    application.login({});
    vi.stubGlobal("fetch", application.fetch);
    const { App } = await import(/* @vite-ignore */ program) as { App: () => ReactNode };
    await render(<App />);
    await wait(1);
    expect(text()).toBe("Hello, ada. Dark modeLog out");
  });

  test("useDevices lists page by page, ends a session, and shows nobody the devices of another", async () => {
    const devices = ["laptop", "phone", "tablet"].map((name, i) => newSession({ id: name, is_current: !i }));
    let ended: string | undefined;
    const routes: typeof fetch = async (input, init) => {
      const { searchParams } = new URL(String(input), "http://app");
      if (!searchParams.has("devices") && !searchParams.has("id")) return application.fetch(input, init);
      if (init?.method === "DELETE") {
        if (searchParams.get("id") === "tablet") return Response.json({ code: "not_found" }, { status: 404 });
        if (searchParams.get("id") === "laptop") return Response.json({ code: "no_leader" }, { status: 503 });
        ended = searchParams.get("id")!;
        return new Response(null, { status: 204 });
      }
      const mine = devices.filter((device) => device.id !== ended && device.user_id === application.session?.user_id);
      const from = Number(searchParams.get("cursor"));
      const to = from + 2;
      return Response.json({ sessions: mine.slice(from, to), ...mine.length > to && { next: String(to) } });
    };
    let latest!: ReturnType<typeof useDevices>;
    const names: string[] = [];
    function List(): ReactNode {
      latest = useDevices();
      names.push(latest.devices.map((device) => device.id).join());
      return null;
    }
    const page = (): ReactNode =>
      <SessionProvider session={application.session} fetch={routes}><List /></SessionProvider>;
    application.login({ id: "laptop" });
    await render(page());
    expect(latest).toMatchObject({ isLoading: false, hasMore: true, error: null });
    await act(() => latest.loadMore());
    expect(names.at(-1)).toBe("laptop,phone,tablet");
    expect(latest.hasMore).toBe(false);
    await act(() => latest.signOut("phone"));
    expect(names.at(-1)).toBe("laptop,tablet");
    await act(() => latest.signOut("tablet")); // has already ended
    await expect(latest.signOut("laptop")).rejects.toMatchObject({ code: "no_leader" });
    expect(names.at(-1)).toBe("laptop");
    names.length = 0;
    application.login({ user_id: "bob" });
    await render(page());
    await wait(1);
    expect(names.at(-1)).toBe("");
    expect(names.slice(names.indexOf(""))).toEqual(names.slice(names.indexOf("")).map(() => ""));
  });

  test("a part of the page that hydrates late finds what the server had rendered, and then what is new", async () => {
    application.login({ data: { subscription_plan: "free" } });
    let arrive = (): void => {};
    let code: Promise<void> | undefined = new Promise((resolve) => { arrive = resolve; });
    function Late(): ReactNode {
      if (typeof window !== "undefined" && code) throw code; // suspends: the component's code is not loaded yet
      return <Plan />;
    }
    const page = provide(<Suspense><Late /></Suspense>);
    place.innerHTML = serve(page);
    const onRecoverableError = vi.fn();
    await act(async () => { root = hydrateRoot(place, page, { onRecoverableError }); });
    application.write({ subscription_plan: "professional" });
    await happens("online");
    await wait(1);
    expect(text()).toBe("authenticated free");
    code = undefined;
    await act(async () => arrive());
    expect(text()).toBe("authenticated professional");
    expect(onRecoverableError).not.toHaveBeenCalled();
  });

  test("two providers on one page agree", async () => {
    const states: SessionState[] = [];
    function Keep({ at }: { at: number }): ReactNode {
      states[at] = useSession();
      return null;
    }
    const session = application.login();
    await render(<>{[0, 1].map((at) => (
      <SessionProvider key={at} session={session} fetch={application.fetch}><Keep at={at} /></SessionProvider>
    ))}</>);
    await act(async () => {
      const updated = states[0]!.update({ theme: "dark" });
      await pass(1);
      await updated;
    });
    vi.useRealTimers(); // the BroadcastChannel of Node.js needs real time
    await vi.waitFor(() => act(async () => expect(states[1]!.session?.data).toEqual({ theme: "dark" })));
  });
}
