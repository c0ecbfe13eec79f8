// Keeps the pages of the App Router in step with the session. The cells in ../routers test each workaround.
import { useSession, type Session } from "@holdfast/react";
import { useRouter } from "next/navigation.js";
import { startTransition, useEffect, useReducer, useRef, useState, useTransition } from "react";
import { idIn, stateOf, useBlankPage, useIsHidden, useIsLeaving } from "./tab.js";

interface Props {
  /** The state of the session with which the server has rendered the page. */
  rendered: string | undefined;
  /** The provider's `session`, which each render on the server replaces. */
  source: Session | null | undefined | Promise<Session | null>;
}

/** Refreshes the page when the browser's session changes, and differs from the one that the page shows. */
export function AppRouterSync({ rendered, source }: Props): null {
  const { status, session } = useSession();
  const known = status === "loading" ? undefined : stateOf(session);
  const user = session?.user_id;
  const before = useRef({ state: rendered, user });
  const isLeaving = useIsLeaving();
  const isHidden = useIsHidden();
  const [isPending, refresh] = useRefresh(isLeaving);
  const outdated = useRef<{ source: unknown; repeatedAt?: string }>(undefined);

  // A refresh can be late: it waits for a pending server action, or for a navigation that may leave the page. So hide
  // the previous user's page until the server has rendered the new session, or the last refresh has ended without that.
  const isBehind = idIn(known) !== idIn(rendered);
  const [hasUserLeft, setHasUserLeft] = useState(false);
  const [checks, finishCheck] = useReducer((count: number) => count + 1, 0);
  useBlankPage(hasUserLeft && isBehind);
  useEffect(() => {
    if (before.current.user && before.current.user !== user) setHasUserLeft(isBehind);
    else if (!isBehind || (!isPending && !outdated.current)) setHasUserLeft(false);
  }, [known, isBehind, isLeaving, isPending, checks]);

  useEffect(() => {
    if (isPending || !outdated.current) return;
    const last = outdated.current;
    outdated.current = undefined;
    if (last.source !== source) {
      // The new render may come from an earlier refresh, which was sent before a login's cookie had arrived.
      Promise.resolve(source).then((shown) => shown?.id !== session?.id && refresh(), () => {}).then(finishCheck);
    } else if (last.repeatedAt !== location.pathname) {
      // Next.js 15 discards a refresh if a navigation interrupts it, and keeps the previous user's layouts and pages.
      // A redirect on the next page can discard the repeated refresh too, so repeat it once per path.
      outdated.current = { source, repeatedAt: location.pathname };
      refresh();
    } else {
      finishCheck();
    }
  }, [isPending]);

  useEffect(() => {
    if (known === undefined || isLeaving) return;
    const previous = before.current.state;
    const isOtherSession = idIn(known) !== idIn(previous);
    // New data waits for the current render, which may bring it, and for a viewer: each render resets the idle timeout.
    if ((isPending || isHidden) && !isOtherSession && before.current.user === user) return;
    if (previous !== undefined && known !== previous && known !== rendered) {
      // Without a `source`, every refresh would seem discarded.
      if (source !== undefined || isOtherSession) outdated.current = { source };
      refresh();
    }
    before.current = { state: known, user };
    // Don't add `rendered` to the dependencies: if the server rendered a session older than the browser's, each
    // render would cause another one, in an endless loop.
  }, [known, isLeaving, isPending, isHidden]);
  return null;
}

/** Before Next.js 16.1, a navigation discards a refresh in progress. If the app then refreshes too, the router hangs. */
const canHang = (): boolean => /^(15|16\.0)\./.test((window as { next?: { version?: string } }).next?.version ?? "");

/**
 * Returns whether a refresh of the App Router is in progress, and a function that starts one.
 *
 * The router answers a failed refresh by loading the page's URL. That happens after an error of the server or a new
 * build, and in Safari and Firefox also when a navigation begins, because they then fail the page's requests.
 */
function useRefresh(isLeaving: boolean): [isPending: boolean, refresh: () => void] {
  const router = useRouter();
  const [isPending, track] = useTransition();

  // That load would cancel the navigation, as in `await signOut(); location.assign(url)`. The router starts it while
  // rendering, and React doesn't render a router that an unfinished action has updated.
  useEffect(() => {
    if (!isPending || !isLeaving) return;
    let finish: () => void;
    startTransition(() => {
      router.refresh();
      return new Promise<void>((resolve) => (finish = resolve));
    });
    // In the back/forward cache, the router forgets that load, and would go on showing the old session.
    const reloadIfRestored = ({ persisted }: PageTransitionEvent): void => void (persisted && location.reload());
    addEventListener("pageshow", reloadIfRestored);
    return () => {
      removeEventListener("pageshow", reloadIfRestored);
      finish();
    };
  }, [isPending, isLeaving]);

  // With a fragment, that load only scrolls, and the old page stays.
  useEffect(() => {
    if (!isPending) return;
    const { href } = location;
    const reloadIfStuck = ({ state }: PopStateEvent): void => void (!state && location.href === href && location.reload());
    addEventListener("popstate", reloadIfStuck);
    return () => removeEventListener("popstate", reloadIfStuck);
  }, [isPending]);

  function refresh(): void {
    track(() => router.refresh());
    // An old router doesn't hang while a second refresh waits. A new one would reload if a proxy redirects both.
    if (canHang()) router.refresh();
  }
  return [isPending, refresh];
}
