import { now, since } from "./clock.js";
import { latest, soonest, updateDelay } from "./intervals.js";
import type { Store } from "./store.js";
import type { Page } from "./tabs.js";

/** The event stream of the current session. One tab of a browser opens it, and informs the others. */
export interface Stream {
  /**
   * Opens the stream for the current session, and closes the stream of the previous session. Returns whether the stream
   * is open.
   */
  keep(): boolean;
  close(): void;
}

export function createStream(store: Store, page: Page, isLeaving: () => boolean): Stream {
  let source: EventSource | undefined;
  /** The id of the session whose events the stream contains. A stream belongs to the cookie that it was opened with. */
  let session: string | undefined;
  let opened = now();
  /** The latest version in an event, and the timer that combines several events into one read. */
  let newest = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;

  const open = (): void => {
    const stream = source = new page.EventSource(store.base + "?events", { withCredentials: true });
    opened = now();
    stream.onopen = () => store.load(true); // read what happened before the stream was open
    stream.onerror = () => {
      if (stream.readyState === 2) store.load(); // the session may have ended
    };
    const on = (type: string, act: (event: { session_id: string; version: number }) => void): void =>
      stream.addEventListener(type, ({ data }) => act(JSON.parse(data)));
    const end = ({ session_id, reason }: { session_id: string; reason?: string }): void => {
      // The page may be leaving for its own logout, and a route guard would cancel the redirect to the identity provider.
      // If the page stays, its next stream is rejected. Other tabs need "replaced" to wait for a login's cookie.
      if (reason !== "replaced" && isLeaving()) return;
      store.hear({ ended: session_id, reason });
      store.tell(session_id, reason);
    };
    on("revoked", end);
    on("expired", end);
    on("updated", ({ version }) => {
      newest = version;
      timer ??= setTimeout(() => {
        timer = undefined;
        if (session && newest > (store.state.session?.version ?? 0)) store.load(true);
      }, updateDelay);
    });
  };

  const close = (): void => {
    source?.close();
    source = session = undefined;
  };

  return {
    keep: () => {
      const id = store.state.session?.id;
      if (id !== session) close();
      session = id;
      // The browser reopens a stream that breaks, but not one that was rejected.
      const over = !source || source.readyState === 2 && since(opened) > soonest + (latest - soonest) * Math.random();
      if (id && over && page.EventSource) open();
      return source?.readyState === 1;
    },
    close,
  };
}
