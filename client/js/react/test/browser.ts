import { attach } from "../src/attach.js";
import type { Session } from "../src/index.js";
import { Store } from "../src/store.js";
import type { Page } from "../src/tabs.js";
import { type Application, EventStream } from "./application.js";

/** A simulated browser. Its tabs share Web Locks, a BroadcastChannel and the cookie, as in a real one. */
export class Browser {
  readonly application: Application;
  /** The interfaces that this browser does not support. */
  readonly #without: readonly ("locks" | "BroadcastChannel" | "EventSource")[];
  readonly #locks = new Locks();
  readonly #channels = new Set<Channel>();

  constructor(application: Application, ...without: ("locks" | "BroadcastChannel" | "EventSource")[]) {
    this.application = application;
    this.#without = without;
  }

  open(session?: Session | null): Tab {
    const { application } = this;
    const channels = this.#channels;
    const parts = {
      document: { hidden: false },
      navigation: new EventTarget(),
      navigator: { locks: this.#locks },
      BroadcastChannel: class extends Channel {
        constructor() { super(channels); }
      },
      EventSource: class extends EventStream {
        constructor() { super(application); }
      },
    };
    if (this.#without.includes("locks")) Reflect.deleteProperty(parts.navigator, "locks");
    if (this.#without.includes("BroadcastChannel")) Reflect.deleteProperty(parts, "BroadcastChannel");
    if (this.#without.includes("EventSource")) Reflect.deleteProperty(parts, "EventSource");
    return new Tab(application, Object.assign(new EventTarget(), parts), session);
  }
}

/** A tab that shows the application. */
export class Tab {
  readonly store: Store;
  readonly page: EventTarget & { document: { hidden: boolean }; navigation: EventTarget };
  /** All states that the tab has shown, in order. */
  readonly shown: Store["state"][] = [];
  readonly close: () => void;

  constructor(application: Application, page: Tab["page"], session: Session | null | undefined) {
    this.page = page;
    this.store = new Store(session, undefined, application.fetch);
    this.store.subscribe(() => this.shown.push(this.store.state));
    this.close = attach(this.store, page as unknown as Page);
  }

  get state(): Store["state"] {
    return this.store.state;
  }

  get plan(): unknown {
    return this.state.session?.data["subscription_plan"];
  }

  /** Sends an event to the page, such as "keydown" or "focus". */
  happens(type: string): void {
    this.page.dispatchEvent(new Event(type));
  }

  hide(hidden = true): void {
    this.page.document.hidden = hidden;
    this.happens("visibilitychange");
  }
}

/** Exclusive Web Locks. Each lock is granted in the order of the requests. */
class Locks {
  readonly #queues = new Map<string, (() => void)[]>();

  async request(name: string, { signal }: { signal?: AbortSignal }, callback: () => Promise<unknown>): Promise<unknown> {
    signal?.throwIfAborted();
    const queue = this.#queues.get(name) ?? [];
    this.#queues.set(name, queue);
    await new Promise<void>((granted, refused) => {
      queue.push(granted);
      if (queue.length === 1) return granted();
      signal?.addEventListener("abort", () => {
        if (queue.indexOf(granted) > 0) {
          queue.splice(queue.indexOf(granted), 1);
          refused(signal.reason);
        }
      });
    });
    try {
      return await callback();
    } finally {
      queue.shift();
      queue[0]?.();
    }
  }
}

/** A BroadcastChannel. Messages arrive after 10 ms, so a tab may get a lock before it receives an earlier message. */
class Channel {
  onmessage: ((event: { data: unknown }) => void) | undefined;
  readonly #all: Set<Channel>;

  constructor(all: Set<Channel>) {
    this.#all = all.add(this);
  }

  postMessage(message: unknown): void {
    const data: unknown = structuredClone(message);
    for (const other of this.#all) {
      if (other !== this) setTimeout(() => this.#all.has(other) && other.onmessage?.({ data }), 10);
    }
  }

  close(): void {
    this.#all.delete(this);
  }
}
