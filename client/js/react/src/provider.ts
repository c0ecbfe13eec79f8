"use client";

import {
  createContext, createElement, type ReactNode, useContext, useEffect, useLayoutEffect, useState, useSyncExternalStore,
} from "react";
import { attach } from "./attach.js";
import type { DataKeys } from "./data-keys.js";
import type { Session, SessionData } from "./session.js";
import type { SessionState } from "./state.js";
import { Store } from "./store.js";

export interface SessionProviderProps {
  /**
   * The session that the server has read while it rendered the page. The components can use it immediately. Null means
   * that the visitor is signed out. Omit it to let the browser read the session.
   */
  session?: Session<any> | null | undefined;
  /** The path of the application's session routes. Default: `/api/session`. */
  basePath?: string | undefined;
  /** Replaces the global `fetch`, for tests. */
  fetch?: typeof fetch | undefined;
  /** The keys of `session.data` that `useAuth`, `useTenant` and `useSubscription` read. */
  keys?: Partial<DataKeys> | undefined;
  children?: ReactNode;
}

interface Provided {
  store: Store;
  keys: Partial<DataKeys> | undefined;
}

const Context = createContext<Provided | null>(null);

/** Provides the session to all components below it. Later changes of `basePath`, `fetch` and `keys` have no effect. */
export function SessionProvider({ session, basePath, fetch, keys, children }: SessionProviderProps): ReactNode {
  const [provided] = useState<Provided>(() => ({ store: new Store(session, basePath, fetch), keys }));
  const { store } = provided;
  // Run this before the browser paints. Otherwise the old session would be visible on the new page. On a server,
  // useLayoutEffect does not work.
  const useEarlyEffect = typeof window === "undefined" ? useEffect : useLayoutEffect;
  useEarlyEffect(() => {
    if (session === undefined) return;
    store.hear({ session }); // the page was rendered again, after a navigation or a server action
    store.tell();
  }, [store, session]);
  useEffect(() => attach(store), [store]);
  return createElement(Context.Provider, { value: provided }, children);
}

/** Returns the store and the keys of the provider, for the hooks of this package. */
export function useProvided(): Provided {
  const provided = useContext(Context);
  if (!provided) throw new Error("useSession needs a <SessionProvider> around it");
  return provided;
}

/** Returns the session, and functions that change it. */
export function useSession<Data extends object = SessionData>(): SessionState<Data> {
  const { store } = useProvided();
  return useSyncExternalStore(store.subscribe, () => store.state, () => store.first) as SessionState<Data>;
}
