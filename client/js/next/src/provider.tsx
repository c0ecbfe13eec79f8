"use client";

// This is @holdfast/next/client. Next.js 15.0 would take "next/dist/client.js" for one of its own files, and break it.

import {
  SessionProvider as ReactProvider,
  useSession,
  type Session,
  type SessionProviderProps as ReactProviderProps,
} from "@holdfast/react";
import { useRouter as usePagesRouter } from "next/compat/router.js";
import { Fragment, useEffect, useState, type ReactNode } from "react";
import { AppRouterSync } from "./app-router.js";
import { configuredBasePath } from "./return-path.js";
import { PagesRouterSync } from "./router-of-pages.js";
import { stateOf } from "./tab.js";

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
  const pagesRouter = usePagesRouter();
  const { basePath = `${configuredBasePath()}/api/session` } = props;
  return (
    <ReactProvider {...props} basePath={basePath} session={rendered} fetch={firstRead?.fetch ?? fetch}>
      {pagesRouter
        ? <PagesRouterSync rendered={stateOf(rendered)} router={pagesRouter} />
        : <AppRouterSync rendered={stateOf(rendered)} source={session} />}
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
      // Response.json needs Safari 17.
      return session ? new Response(JSON.stringify({ session })) : new Response(null, { status: 401 });
    },
  };
}
