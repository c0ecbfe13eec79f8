"use client";

// This is @holdfast/next/client. Next.js 15.0 would take "next/dist/client.js" for one of its own files, and break it.

import {
  SessionProvider as ReactProvider,
  useSession,
  type Session,
  type SessionProviderProps as ReactProviderProps,
} from "@holdfast/react";
import { useRouter as usePagesRouter } from "next/compat/router.js";
import { useRouter } from "next/navigation.js";
import type { NextRouter } from "next/router.js";
import { Fragment, useEffect, useRef, useState, useTransition, type ReactNode } from "react";
import { configuredBasePath } from "./return-path.js";

export {
  SessionError,
  SignedIn,
  SignedOut,
  useAuth,
  useDevices,
  useImpersonation,
  useSession,
  useSubscription,
  useTenant,
  type SessionData,
} from "@holdfast/react";
export { useStepUp } from "./step-up.js";

export interface SessionProviderProps extends Omit<ReactProviderProps, "session"> {
  /**
   * Pass `await auth()` to render the page with its session. A static page with Cache Components cannot wait for the
   * session. There, pass `auth()` without `await`: the server then sends the page first, with the status "loading", and
   * adds the session to the same response.
   */
  session?: ReactProviderProps["session"] | Promise<Session<any> | null>;
}

/**
 * The provider of @holdfast/react, for Next.js. When the session changes, for example by a logout in another tab or by
 * a webhook, it also asks the server to render the page again. After a logout, `protect` then redirects to the sign-in
 * page. When a user signs out or another one signs in, the children lose their state.
 */
export function SessionProvider({ session, fetch, children, ...props }: SessionProviderProps): ReactNode {
  const [first] = useState(() => session);
  const [firstRead] = useState(() => (first instanceof Promise ? answeredByServer(fetch) : undefined));
  const [arrived, setArrived] = useState<Session | null>();
  useEffect(() => {
    if (!(session instanceof Promise)) return;
    firstRead?.offer(session);
    if (session === first) return;
    let wanted = true;
    session.then(
      (next) => wanted && setArrived(next),
      () => {}, // the server could not read the session: keep the current one
    );
    return () => void (wanted = false);
  }, [session, first, firstRead]);
  const rendered = session instanceof Promise ? arrived : session;
  const { basePath = `${configuredBasePath()}/api/session` } = props;
  return (
    <ReactProvider {...props} basePath={basePath} session={rendered} fetch={firstRead?.fetch ?? fetch}>
      <RenderedSession state={stateOf(rendered)} source={session} />
      <UsersState passed={session} rendered={rendered}>{children}</UsersState>
    </ReactProvider>
  );
}

interface UsersStateProps {
  /** The provider's `session`, which is a new value whenever the server has rendered the layout again. */
  passed: SessionProviderProps["session"];
  rendered: Session | null | undefined;
  children?: ReactNode;
}

/**
 * Discards the state of its children when a user leaves. With Cache Components, that includes the hidden pages that
 * Next.js keeps for the back button, with everything that the user has typed. A guest's state survives a login.
 *
 * Until the server has rendered the page again, the children still get that user's props and may copy them into their
 * new state. So that state is discarded, too, in the render that brings the new props. A later one would repeat the
 * page's redirect, which crashes the router of Next.js 15.
 */
function UsersState({ passed, rendered, children }: UsersStateProps): ReactNode {
  const user = useSession().session?.user_id ?? null;
  const [shown, setShown] = useState<{ user: string | null; key: number; outdated?: unknown }>({ user, key: 0 });
  if (user !== shown.user) {
    const outdated = rendered === undefined || rendered?.user_id === shown.user ? passed : undefined;
    setShown(shown.user === null ? { ...shown, user } : { user, key: shown.key + 1, outdated });
  } else if (shown.outdated && shown.outdated !== passed) {
    setShown({ user, key: shown.key + 1 });
  }
  return <Fragment key={shown.key}>{children}</Fragment>;
}

interface FirstRead {
  fetch: typeof fetch;
  offer(session: Promise<Session | null>): void;
}

/**
 * Returns a replacement for `fetch`. Its first GET is not sent: the response contains the session that the server is
 * already reading. If that read fails, the GET is sent with `send`.
 *
 * Of the offered promises, the first to settle counts. That of a prefetched layout never settles, and Next.js soon
 * passes another.
 */
function answeredByServer(send: typeof fetch = fetch): FirstRead {
  let settle: (session: Session | null | undefined) => void;
  const earliest = new Promise<Session | null | undefined>((resolve) => (settle = resolve));
  let asked = false;
  return {
    offer: (session) => void session.then(settle, () => settle(undefined)),
    async fetch(url, init) {
      if (asked || init?.method !== "GET") return send(url, init);
      asked = true;
      const session = await earliest;
      if (session === undefined) return send(url, init);
      return session ? Response.json({ session }) : new Response(null, { status: 401 });
    },
  };
}

/**
 * Asks the server to render the page again when the browser's session changes and differs from the session with which
 * the page was rendered. `source` is the provider's `session`, which each rendering on the server replaces.
 */
function RenderedSession(
  { state: rendered, source }: { state: string | undefined; source: SessionProviderProps["session"] },
): null {
  const { status, session } = useSession();
  const router = useRouter();
  const pagesRouter = usePagesRouter();
  const known = status === "loading" ? undefined : stateOf(session);
  const before = useRef(rendered);
  const userBefore = useRef(session?.user_id);
  const isNavigating = useIsNavigating();
  const [isPending, startTransition] = useTransition();
  const outdated = useRef<{ source: unknown }>(undefined);
  useEffect(() => {
    if (isPending || !outdated.current) return;
    // Next.js 15 discards a refresh if a navigation interrupts it, and keeps the previous user's layouts and pages.
    if (outdated.current.source === source) router.refresh();
    // The new rendering may also come from an earlier refresh, which was sent before a login's cookie had arrived.
    else Promise.resolve(source).then((shown) => shown?.id !== session?.id && router.refresh(), () => {});
    outdated.current = undefined;
  }, [isPending]);
  useEffect(() => {
    if (known === undefined || isNavigating) return;
    const previous = before.current;
    if (pagesRouter && userBefore.current && userBefore.current !== session?.user_id) {
      reload(pagesRouter); // clears the former user's data from caches in modules, such as SWR's
    } else if (previous !== undefined && known !== previous && known !== rendered) {
      if (pagesRouter?.asPath.includes("#")) {
        reload(pagesRouter); // `replace` would only scroll
      } else if (pagesRouter) {
        // A shallow or failed navigation renders nothing, so compare again after it.
        renderUnlessLeaving(pagesRouter, () => (before.current = previous));
      } else {
        const isOtherSession = known.split(".")[0] !== previous.split(".")[0];
        // Without a `source`, every refresh would seem discarded.
        if (source !== undefined || isOtherSession) outdated.current = { source };
        startTransition(() => router.refresh());
        // Logins and logouts often end with `router.push("/"); router.refresh()`. The router of Next.js 15 then hangs,
        // unless another action waits behind the refresh that the navigation discards.
        if (isOtherSession) router.refresh();
      }
    }
    before.current = known;
    userBefore.current = session?.user_id;
    // Do not add `rendered` to the dependencies: if the server rendered a session older than the browser's, each
    // rendering would cause another one, in an endless loop.
  }, [known, router, isNavigating]);
  return null;
}

/** Reloads at once, so that the app's own navigation comes later and wins, as in `await signOut(); router.push("/")`. */
function reload(router: NextRouter): void {
  router.reload();
  router.events.on("routeChangeStart", (url: string) => location.assign(url));
  router.events.on("routeChangeComplete", () => router.reload()); // the router's `pushState` may have canceled the load
}

/** Renders the page again, unless the app has just called `push`. The Pages Router announces that a moment late. */
function renderUnlessLeaving(router: NextRouter, onLeaving: () => void): void {
  let isLeaving = false;
  const listener = (): void => {
    isLeaving = true;
    onLeaving();
  };
  router.events.on("routeChangeStart", listener);
  setTimeout(() => {
    router.events.off("routeChangeStart", listener);
    if (!isLeaving) void router.replace(router.asPath, undefined, { scroll: false });
  });
}

/** Reports whether the Pages Router is loading a page. Its `replace` would cancel that. */
function useIsNavigating(): boolean {
  const events = usePagesRouter()?.events;
  const [isNavigating, setIsNavigating] = useState(false);
  useEffect(() => {
    const removers = (["routeChangeStart", "routeChangeComplete", "routeChangeError"] as const).map((type) => {
      const listener = (): void => setIsNavigating(type === "routeChangeStart");
      events?.on(type, listener);
      return () => events?.off(type, listener);
    });
    return () => removers.forEach((remove) => remove());
  }, [events]);
  return isNavigating;
}

const stateOf = (session: Session | null | undefined): string | undefined =>
  session === undefined ? undefined : session ? `${session.id}.${session.version}` : "signed out";
