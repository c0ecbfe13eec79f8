import type { Session } from "../src/index.js";
import { newSession } from "./session.js";

export interface Call {
  method: string;
  url: string;
  headers: Headers;
}

/**
 * The session routes of an application, with the responses of @holdfast/next, but without a cluster. It serves only one
 * browser.
 */
export class Application {
  /** The session of the browser's cookie. */
  session: Session | null = null;
  /** The session to which the browser returns after an impersonation. */
  staff: Session | null = null;
  calls: Call[] = [];
  /** An old state of the session, as on a node that lags behind. Reads without the consistency "strong" return it. */
  behind: Session | undefined;
  /** If set, every call fails: with this status, or without a response. */
  trouble: number | "unreachable" | undefined;
  /** Milliseconds until a response arrives. */
  latency = 5;
  /** The idle timeout in seconds. */
  idle = 3600;
  readonly streams = new Set<EventStream>();
  #held: Promise<void> | undefined;

  login(change: Partial<Session> = {}): Session {
    return this.session = newSession(change, this.idle);
  }

  /** Changes the session's data on the server, like a webhook or a server action. */
  write(data: Record<string, unknown>): void {
    this.#patch(data);
    this.say("updated");
  }

  /** Ends the session on the server, like a logout on another device. */
  end(type: "revoked" | "expired" = "revoked", reason?: string): void {
    const ended = this.session!;
    this.session = null;
    this.say(type, ended, reason);
  }

  say(type: string, about: Session = this.session!, reason?: string): void {
    const event = { type, reason, session_id: about.id, version: about.version, time: new Date().toISOString() };
    for (const stream of this.streams) stream.hear(type, event);
  }

  /** Executes the next call, but delays its response until the returned function is called. */
  hold(): () => void {
    let release = (): void => {};
    this.#held = new Promise((resolve) => { release = resolve; });
    return release;
  }

  /** Returns the number of calls of a route, such as "GET" or "POST /refresh". */
  count(method: string): number {
    const names = this.calls.map((call) => `${call.method} ${call.url.slice("/api/session".length)}`.trim());
    return names.filter((name) => name === method).length;
  }

  readonly fetch = async (input: string | URL | Request, init: RequestInit = {}): Promise<Response> => {
    const url = String(input);
    const { method = "GET" } = init;
    const headers = new Headers(init.headers);
    this.calls.push({ method, url, headers });
    const held = this.#held;
    this.#held = undefined;
    const response = this.trouble ?? this.#answer(method, url, headers, init.body);
    await Promise.race([
      held ?? new Promise((resolve) => setTimeout(resolve, this.latency)),
      new Promise((_, reject) => init.signal?.addEventListener("abort", () => reject(init.signal!.reason))),
    ]);
    if (response === "unreachable") throw new TypeError("fetch failed");
    return typeof response === "number" ? problem(response, "no_leader") : response;
  };

  #answer(method: string, url: string, headers: Headers, body: unknown): Response {
    const { session } = this;
    if (url.endsWith("?impersonation")) {
      if (session?.act) this.session = this.staff;
      return new Response(null, { status: 204 });
    }
    if (method === "DELETE") {
      if (session) this.end();
      else if (url.endsWith("?everywhere")) return problem(401, "session_invalid");
      return new Response(null, { status: 204 });
    }
    if (this.behind && headers.get("Holdfast-Consistency") === "local") return Response.json({ session: this.behind });
    if (!session) return problem(401, "session_invalid");
    if (method === "PATCH") {
      const expected = headers.get("If-Match");
      if (expected && expected !== `"${session.version}"`) return problem(412, "version_conflict");
      const patch = JSON.parse(String(body));
      if ("role" in patch) return problem(403, "protected_key");
      this.#patch(patch);
      this.say("updated");
    } else if (url.endsWith("/refresh")) {
      this.touch();
      this.say("refreshed");
    }
    return Response.json({ session: this.#read() });
  }

  /** Extends the idle expiry, as activity does. */
  touch(): void {
    const { created_at, absolute_expires_at } = this.session!;
    const { last_active_at, idle_expires_at } = newSession({}, this.idle);
    const expires_at = idle_expires_at < absolute_expires_at ? idle_expires_at : absolute_expires_at;
    this.session = { ...this.session!, created_at, last_active_at, idle_expires_at, expires_at };
  }

  #patch(data: Record<string, unknown>): void {
    const before = this.session!;
    this.session = { ...before, data: { ...before.data, ...data }, version: before.version + 1 };
  }

  #read(): Session {
    const { expires_at } = this.session!;
    return { ...this.session!, expires_in: Math.max(0, Math.floor((Date.parse(expires_at) - Date.now()) / 1000)) };
  }
}

function problem(status: number, code: string): Response {
  return new Response(JSON.stringify({ status, code, title: code, detail: `it is ${code}` }), {
    status, headers: { "Content-Type": "application/problem+json", "Retry-After": "1" },
  });
}

/** An EventSource that receives the events of an Application. */
export class EventStream extends EventTarget {
  readyState = 0;
  onopen: (() => void) | undefined;
  onerror: (() => void) | undefined;
  readonly #application: Application;

  constructor(application: Application) {
    super();
    this.#application = application;
    this.#connect();
  }

  #connect(): void {
    const { trouble, session, streams, latency } = this.#application;
    setTimeout(() => {
      if (this.readyState === 2) return;
      if (trouble === "unreachable") return this.cut();
      if (trouble || !session) {
        this.readyState = 2;
        this.onerror?.();
        return;
      }
      this.readyState = 1;
      streams.add(this);
      this.onopen?.();
    }, latency);
  }

  hear(type: string, event: object): void {
    this.dispatchEvent(new MessageEvent(type, { data: JSON.stringify(event) }));
    if (type === "revoked" || type === "expired") this.cut(); // the server ends the stream after this event
  }

  /** Interrupts the connection. Like a real EventSource, it reconnects. */
  cut(): void {
    this.#application.streams.delete(this);
    this.readyState = 0;
    this.onerror?.();
    setTimeout(() => this.readyState === 0 && this.#connect(), 1000);
  }

  close(): void {
    this.#application.streams.delete(this);
    this.readyState = 2;
  }
}
