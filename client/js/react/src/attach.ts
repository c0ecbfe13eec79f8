import { type Moment, now, since } from "./clock.js";
import { focus, navigationWait, pulse, silence } from "./intervals.js";
import type { Session } from "./session.js";
import type { Store } from "./store.js";
import { createStream } from "./stream.js";
import { joinTabs, type Page } from "./tabs.js";

/**
 * Reports whether a quarter of the idle timeout has passed and a refresh can extend the session. A refresh cannot move
 * the expiry beyond the absolute expiry. `left` is the number of seconds until the session expires.
 */
const needsRefresh = ({ last_active_at, idle_expires_at, absolute_expires_at }: Session, left: number): boolean =>
  idle_expires_at < absolute_expires_at
  && left * 1000 < 0.75 * (Date.parse(idle_expires_at) - Date.parse(last_active_at));

/**
 * While a store is connected, its page has a function under this key that returns the session's id. `renewed` of
 * @holdfast/node reads it to notice a change of users.
 */
const sessionId: unique symbol = Symbol.for("holdfast session");

/**
 * Connects a store to its page, that is, to user activity, the other tabs, the cluster and the clock. The returned
 * function disconnects it. Everything that depends on time is checked once a second, because long timers are wrong
 * after a laptop has slept. When the user leaves the page, the store closes its connections to the cluster and the
 * other tabs. Otherwise the browser could not keep the page in its back/forward cache.
 */
export function attach(store: Store, page: Page & { [sessionId]?: () => string | undefined } = window): () => void {
  const detached = new AbortController();
  const stream = createStream(store, page, () => !!navigated);
  let timer: ReturnType<typeof setInterval> | undefined;
  /** When the page began to load another document, until its stream is replaced. */
  let navigated: Moment | undefined;

  const beat = (): void => {
    store.count();
    if (navigated && since(navigated) >= navigationWait) {
      navigated = undefined;
      stream.close(); // `keep` opens the next one at once, because a gap could hide a login's event
    }
    const { left, state: { session, isRefreshing, isStale } } = store;
    if (store.tabs?.leads() && stream.keep() && since(store.heard) >= pulse) {
      store.heard = now();
      store.tell();
    }
    if (isRefreshing || isStale && since(store.asked) < store.pause) return;
    const isDue = store.replaced || !left || !page.document.hidden && since(store.heard) >= silence;
    if (isStale || session && isDue) store.load();
    else if (session && (store.mustRefresh || store.active && needsRefresh(session, left))) store.actions.refresh();
  };

  const join = (): void => {
    store.tabs = joinTabs(page, "holdfast:" + store.base, (news) => {
      store.hear(news);
      beat(); // the timers of a hidden page run only once a minute, but messages arrive immediately
    });
    timer = setInterval(beat, 1000);
    page[sessionId] = () => store.state.session?.id;
  };

  const leave = (): void => {
    delete page[sessionId];
    clearInterval(timer);
    stream.close();
    store.tabs?.leave();
    store.tabs = undefined;
  };

  const on = (types: string[], act: (event: Event) => void, capture = false): void => {
    for (const type of types) page.addEventListener(type, act, { capture, passive: true, signal: detached.signal });
  };
  // Use the capture phase, because applications may stop the propagation of these events.
  on(["pointerdown", "keydown", "wheel"], () => { store.active = true; }, true);
  on(["focus", "visibilitychange", "online"], ({ type }) => {
    if (!page.document.hidden && (type === "online" || since(store.asked) >= focus)) store.load();
  });
  // A navigation ends Safari's stream even if the page stays, as for a download, and Safari still reports it as open.
  // A later beat replaces it. iOS lacks `beforeunload`, and a page may have its own global `navigation`.
  on(["beforeunload"], () => { navigated = now(); });
  (page as { navigation?: Partial<EventTarget> }).navigation?.addEventListener?.("navigate", (event) => {
    if (!(event as Event & { destination: { sameDocument: boolean } }).destination.sameDocument) navigated = now();
  }, detached);
  on(["pagehide"], leave);
  on(["pageshow"], () => {
    if (store.tabs) return;
    join();
    store.load(true);
  });

  store.learned ??= store.asked = store.heard = now();
  join();
  if (store.state.status === "loading") store.load();
  else store.tell();
  return () => {
    detached.abort();
    leave();
  };
}
