// Keeps the pages of the Pages Router in step with the session. The cells in ../routers test each workaround.
// The name must not begin with "pages": with Babel, Next.js takes "next/dist/pages…" for one of its own files.
import { useSession } from "@holdfast/react";
import type { NextRouter } from "next/router.js";
import { useEffect, useRef, useState } from "react";
import { idIn, stateOf, useBlankPage, useIsHidden, useIsLeaving } from "./tab.js";

/** Milliseconds for the app's own login or logout request to return, after the event that it has caused. */
const responseWait = 2000;

/** Gets new props when the browser's session changes. `rendered` is the state of the session in the current props. */
export function PagesRouterSync({ router, rendered }: { router: NextRouter; rendered: string | undefined }): null {
  const { status, session } = useSession();
  const known = status === "loading" ? undefined : stateOf(session);
  const before = useRef(rendered);
  const isNavigating = useIsNavigating(router);
  const mustWait = useIsLeaving() || isNavigating;
  const isHidden = useIsHidden();
  const hasUserLeft = useReloadAfterUser(router, mustWait);
  useEffect(() => {
    if (known === undefined || mustWait || hasUserLeft) return;
    const previous = before.current;
    if (isHidden && idIn(known) === idIn(previous)) return; // each render resets the idle timeout
    before.current = known;
    if (previous === undefined || known === previous || known === rendered) return;
    if (router.asPath.includes("#")) return reload(router); // `replace` would only scroll
    // A shallow or failed navigation renders nothing, so compare again after it.
    renderUnlessLeaving(router, () => (before.current = previous));
    // Don't add `rendered` to the dependencies: an outdated render would cause another one, in an endless loop.
  }, [known, mustWait, isHidden]);
  return null;
}

/**
 * Hides the page when its user has left, and reloads it, which clears caches in modules, such as SWR's. Reports whether
 * the user has left.
 */
function useReloadAfterUser(router: NextRouter, mustWait: boolean): boolean {
  const { session, isRefreshing } = useSession();
  const user = session?.user_id ?? null;
  const [shown, setShown] = useState({ user, hasLeft: false });
  if (user !== shown.user) setShown({ user, hasLeft: shown.hasLeft || shown.user !== null });
  useBlankPage(shown.hasLeft);

  const wasBusy = useRef(false);
  // Try twice, because a download can cancel the first reload. Endless retries would keep interrupting a slow page.
  const reloadsLeft = useRef(2);
  const isBusy = isRefreshing || mustWait;
  useEffect(() => {
    const hasFinished = wasBusy.current;
    wasBusy.current = isBusy;
    if (!shown.hasLeft || isBusy) return;
    const attempt = (): void => void (reloadsLeft.current-- > 0 && reload(router));
    if (hasFinished) return attempt();
    // An event has brought the news. A reload would cancel the request that caused it, and lose a login's cookie.
    const timer = setTimeout(attempt, responseWait);
    return () => clearTimeout(timer);
  }, [shown.hasLeft, isBusy]);
  return shown.hasLeft;
}

/** Reloads at once, so that the app's own navigation comes later and wins, as in `await signOut(); router.push("/")`. */
function reload(router: NextRouter): void {
  router.reload();
  router.events?.on("routeChangeStart", (url: string) => location.assign(url));
  router.events?.on("routeChangeComplete", () => router.reload()); // the router's `pushState` may have canceled the load
}

/** Renders the page again, unless the app has just called `push`. The Pages Router announces that a moment late. */
function renderUnlessLeaving(router: NextRouter, onLeaving: () => void): void {
  let isLeaving = false;
  const listener = (): void => {
    isLeaving = true;
    onLeaving();
  };
  router.events?.on("routeChangeStart", listener);
  setTimeout(() => {
    router.events?.off("routeChangeStart", listener);
    if (!isLeaving) void router.replace(router.asPath, undefined, { scroll: false });
  });
}

/** Reports whether the Pages Router is loading a page. Its `replace` would cancel that. */
function useIsNavigating({ events }: NextRouter): boolean {
  const [isNavigating, setIsNavigating] = useState(false);
  useEffect(() => {
    const removers = (["routeChangeStart", "routeChangeComplete", "routeChangeError"] as const).map((type) => {
      const listener = (): void => setIsNavigating(type === "routeChangeStart");
      events?.on(type, listener); // a mocked router may lack `events`
      return () => events?.off(type, listener);
    });
    return () => removers.forEach((remove) => remove());
  }, [events]);
  return isNavigating;
}
