import { type Moment, now, since } from "./clock.js";
import { cookieWait } from "./intervals.js";
import { request, type SessionError } from "./request.js";
import type { Patch, Session } from "./session.js";
import type { Actions, Known, SessionState } from "./state.js";
import type { News, Tabs } from "./tabs.js";

/**
 * Compares two states of one session. Returns a positive number if `a` is the later one. Versions and times of activity
 * only increase.
 */
const compare = (a: Session, b: Session): number =>
  a.version - b.version || Date.parse(a.last_active_at) - Date.parse(b.last_active_at);

/**
 * The state of the session in one tab, and the rules for changing it. It does not depend on pages and timers.
 *
 * Responses and messages can arrive in any order. If one contains the session that this tab shows, versions are
 * compared, and an older state never replaces a newer one. If a response contains another session or none, the user has
 * logged in or out, but the response may be an old one. It is used only if its request began after the last login or
 * logout that this tab knows of. Otherwise the session is read again.
 */
export class Store {
  /** The state that the server has rendered. React compares it with the first state in the browser. */
  declare readonly first: SessionState;
  declare state: SessionState;
  /** The path of the application's session routes. */
  declare readonly base: string;
  declare tabs: Tabs | undefined;
  /**
   * The times of the last read, of the last news from the server or another tab, and of the last change of
   * `expires_in`. They are set when the store is attached to a page, because Next.js refuses to prerender components
   * that read the clock.
   */
  declare asked: Moment;
  declare heard: Moment;
  declare learned: Moment;
  /** When a login replaced the session that this tab still shows. */
  declare replaced: Moment | undefined;
  /** Seconds between the beginning of a failed read and the next attempt. */
  pause = 0;
  /** Whether the user was active since the session was last extended. */
  active = false;
  /** Whether the last refresh failed. It may still have rotated the token, which only another refresh can fetch. */
  declare mustRefresh: boolean | undefined;

  declare readonly send: typeof fetch | undefined;
  readonly #listeners = new Set<() => void>();
  /** The creation time of the last session shown. Messages about older sessions are ignored. */
  #created = "";
  /** A counter. It gives a number to each request and to each login or logout, to tell which came first. */
  #turn = 0;
  /** The value of `#turn` at the last login or logout. */
  #changed = 0;
  /** The number of requests in progress. */
  #open = 0;
  #loading: Promise<Session | null> | undefined;
  /** Whether a strong read, which includes the latest writes, has failed and must be repeated. */
  #strong = false;
  #failures = 0;

  readonly actions: Omit<Actions, "updateSession"> = {
    update: (patch?: Patch, { ifMatch }: { ifMatch?: number | undefined } = {}): Promise<any> =>
      patch ? this.#ask("PATCH", "", ifMatch ? { "If-Match": `"${ifMatch}"` } : {}, patch) : this.load(true),

    refresh: async () => {
      const before = this.state.session?.last_active_at;
      const task = async (): Promise<void> => {
        // Another tab may have refreshed the session while this one waited.
        if (this.state.session?.last_active_at === before) {
          this.mustRefresh = false;
          await this.#ask("POST", "/refresh").catch(() => { this.mustRefresh = true; });
        }
      };
      this.active = false;
      await (this.tabs ? this.tabs.alone(task) : task());
      return this.state.session;
    },

    signOut: async () => {
      await this.#ask("DELETE", "");
    },

    signOutEverywhere: async () => {
      await this.#ask("DELETE", "?everywhere", {}, {}); // with a body, #ask throws if the session has already ended
    },
  };

  constructor(session?: Session | null, base = "/api/session", send?: typeof fetch) {
    this.base = base;
    this.send = send;
    this.#created = session?.created_at ?? "";
    const actions = { ...this.actions, updateSession: this.actions.update };
    this.first = this.state = { ...known(session), ...actions, error: null, isStale: false, isRefreshing: false };
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Seconds until the session expires. */
  get left(): number {
    return Math.max(0, Math.floor((this.state.session?.expires_in ?? 0) - since(this.learned)));
  }

  /**
   * Updates `expiresIn`. Each update renders components, so it happens once a minute, and every second in the last two
   * minutes.
   */
  count(): void {
    const { left, state: { expiresIn } } = this;
    if (expiresIn === null || left === expiresIn) return;
    if (left < 120 || expiresIn - left >= 60) this.#set({ expiresIn: left });
  }

  /**
   * Reads the session. Joins a read that is in progress. A strong read must include all writes up to now, so it always
   * sends a new request. Never rejects.
   */
  load(strong = false): Promise<Session | null> {
    if (this.#loading && !strong) return this.#loading;
    // After a session has ended, require a strong read: a node that lags behind might still return the session.
    const needed = this.#strong || strong || !this.state.session && this.state.status !== "loading";
    this.#strong = false;
    this.asked = now();
    const headers = { "Holdfast-Touch": "no", "Holdfast-Consistency": needed ? "strong" : "local" };
    return this.#loading = this.#ask("GET", "", headers).catch(() => { this.#strong ||= needed; }).then(() => {
      this.#loading = undefined;
      return this.state.session;
    });
  }

  /** Processes news from another tab, the event stream or a newly rendered page. */
  hear({ session = null, ended, reason }: News): void {
    this.heard = now();
    if (ended && ended === this.state.session?.id) {
      if (reason === "replaced") this.replaced = now();
      else this.#show(null);
    }
    this.#learn(session);
  }

  /**
   * Sends the session, and the id of a session that has ended, to the other tabs. If another tab has a newer state, it
   * replies with that state.
   */
  tell(ended?: string, reason?: string): void {
    const { session } = this.state;
    this.tabs?.tell({ ended, reason, session: session && { ...session, expires_in: this.left } });
  }

  /**
   * Sends a request to a session route, and returns the session. If the session has ended, it returns null, or throws
   * if the request has a body.
   */
  async #ask(method: string, path: string, headers?: Record<string, string>, body?: Patch): Promise<Session | null> {
    const asked = ++this.#turn;
    this.#open++;
    this.#set({ isRefreshing: true });
    const { session = null, error } = await request(this.send, "session", method, this.base + path, headers, body)
      .catch((error: SessionError) => ({ error }));
    const isRefreshing = --this.#open > 0;
    const status = error?.status;
    if (!error || status === 401) {
      this.heard = now();
      this.#failures = 0;
      this.#set({ error: null, isRefreshing, isStale: this.#strong });
      // Until the new cookie arrives, a 401 is no logout. Showing one would discard what the user has typed.
      if (!(error && this.replaced && since(this.replaced) < cookieWait)) this.#learn(session, asked);
    } else if (body && status >= 400 && status < 500) {
      // The patch was rejected. This says nothing about the session, except with status 412: the session has a newer
      // version.
      this.#set({ isRefreshing });
      if (status === 412) this.load(true);
    } else {
      this.pause = error.retryAfter + Math.min(2 ** this.#failures++, 60) * (1 + Math.random()) / 2;
      this.#set({ error, isRefreshing, isStale: true });
    }
    if (error && (body || status !== 401)) throw error;
    return this.state.session ?? session;
  }

  /** Processes a session from a response or from news. `asked` is the number of the request, or 0 for news. */
  #learn(next: Session | null, asked = 0): void {
    const shown = this.state.session;
    if (next && next.id === shown?.id) {
      const ahead = compare(next, shown);
      if (ahead > 0 || asked && !ahead) this.#show(next);
      if (asked ? ahead > 0 : ahead < 0) this.tell();
    } else if (asked > this.#changed) {
      this.#show(next);
      this.tell(shown?.id);
    } else if (next || shown) {
      if (next && next.created_at > this.#created) this.#show(next);
      // The sender of an older session may still show the previous user. Reply only after the read: when an impersonation
      // ends, the older session is the right one, and immediate replies would make the tabs switch back and forth.
      const isOlder = next && next.created_at < this.#created;
      this.load(true).then(() => isOlder && this.tell());
    }
  }

  #show(next: Session | null): void {
    const { session: shown, status } = this.state;
    if (next?.id !== shown?.id || status === "loading") {
      this.#changed = ++this.#turn;
      this.replaced = undefined;
    } else if (next && shown && next.version === shown.version) {
      // Unchanged data keeps its identity, so that effects that depend on it do not run again.
      next = { ...next, data: shown.data };
    }
    if (next) {
      if (next.last_active_at !== shown?.last_active_at) this.active = false;
      this.#created = next.created_at;
      this.learned = now();
    }
    this.#set(known(next));
  }

  #set(change: Partial<SessionState>): void {
    this.state = { ...this.state, ...change } as SessionState;
    for (const listener of this.#listeners) listener();
  }
}

const known = (session: Session | null | undefined): Known => ({
  status: session?.user_id ? "authenticated" : session === undefined ? "loading" : "unauthenticated",
  session: session ?? null,
  expiresIn: session?.expires_in ?? null,
}) as Known;
