// What both routers need to know about their tab.
import type { Session } from "@holdfast/react";
import { useEffect, useLayoutEffect, useState, useSyncExternalStore } from "react";

/** Returns a text that changes with each version of a session, or undefined if the session is unknown. */
export const stateOf = (session: Session | null | undefined): string | undefined =>
  session === undefined ? undefined : session ? `${session.id}.${session.version}` : "signed out";

export const idIn = (state: string | undefined): string | undefined => state?.split(".")[0];

type NavigateEvent = Event & { destination?: { sameDocument: boolean; url: string }; downloadRequest?: string | null };

/**
 * Reports whether the browser is loading another document. No event tells that this has ended in a download or was
 * canceled. So it counts as over after 10 seconds, or 2 seconds after the user's next input, which may be a double click.
 */
export function useIsLeaving(): boolean {
  const [departure, setDeparture] = useUrgentState<Event>();
  useEffect(() => {
    const replaced = new AbortController();
    const options = { capture: true, signal: replaced.signal };
    let opensApp = false; // as for a mailto: link, whose `navigate` is followed by a `beforeunload`
    const leave = (event: NavigateEvent): void => {
      if (event.destination) opensApp = !event.destination.url.startsWith("http");
      if (opensApp || event.destination?.sameDocument || typeof event.downloadRequest === "string") return;
      queueMicrotask(() => setDeparture(event)); // the App Router navigates while it renders
    };
    addEventListener("beforeunload", leave, options);
    // iOS lacks `beforeunload`. A page may have its own global `navigation`.
    (window as { navigation?: Partial<EventTarget> }).navigation?.addEventListener?.("navigate", leave, options);
    if (departure) {
      const endIn = (ms: number): void => void setTimeout(() => replaced.signal.aborted || setDeparture(undefined), ms);
      endIn(10_000);
      for (const type of ["pointerdown", "keydown"]) addEventListener(type, () => endIn(2000), options);
      addEventListener("pageshow", ({ persisted }) => persisted && endIn(0), options);
    }
    return () => replaced.abort();
  }, [departure]);
  return departure !== undefined;
}

/** Like `useState`, but an update also interrupts a transition that React is rendering. */
function useUrgentState<Value>(): [Value | undefined, (value: Value | undefined) => void] {
  const [{ subscribe, get, set }] = useState(() => {
    let value: Value | undefined;
    let notify: (() => void) | undefined;
    return {
      subscribe: (listener: () => void) => ((notify = listener), () => (notify = undefined)),
      get: () => value,
      set: (next: Value | undefined) => ((value = next), notify?.()),
    };
  });
  return [useSyncExternalStore(subscribe, get, get), set];
}

function onVisibilityChange(listener: () => void): () => void {
  document.addEventListener("visibilitychange", listener);
  return () => document.removeEventListener("visibilitychange", listener);
}

export const useIsHidden = (): boolean => useSyncExternalStore(onVisibilityChange, () => document.hidden, () => false);

/** Shows a page again before its `autoFocus`. On the server, React 18 warns about a layout effect. */
const useEarlyEffect = typeof document === "undefined" ? useEffect : useLayoutEffect;

/** Hides the whole page. Unmounting the provider's children instead would disturb the router, and miss outer layouts. */
export function useBlankPage(isBlank: boolean): void {
  useEarlyEffect(() => {
    if (!isBlank) return;
    const { style } = document.body;
    const { display } = style;
    if (display === "none") return; // another provider has hidden it, and will show it
    style.display = "none";
    return () => void (style.display = display);
  }, [isBlank]);
}
