import type { Store } from "express-session";
import type { Move } from "./renewals.js";

export type Request = Parameters<Store["createSession"]>[0];
type Response = NonNullable<Request["res"]>;
type End = (...content: unknown[]) => Response;

/**
 * A response that waits for its session, with the `end` of express-session. It's a class, because V8 may allocate an object
 * literal in the old generation, which would keep every request in memory until a full garbage collection.
 */
class Held {
  constructor(
    readonly page: Page,
    readonly request: Request,
    readonly response: Response,
    readonly next: (error: unknown) => void,
    readonly end: End,
  ) {}
}

/** Returns the request of a session, or the session if it has none. express-session keeps it in `req`, and Fastify under a symbol. */
export function requestOf(session: object): Request {
  const key = "req" in session ? "req" : Object.getOwnPropertySymbols(session).find(({ description }) => description === "request");
  return Object(key ? Reflect.get(session, key) : session);
}

/** Headers of the original page, to be removed before the application sends its error page. */
const pageHeaders = /^(accept-ranges|cache-control|content-(disposition|encoding|language|length|range|type)|etag|expires|last-modified|location|transfer-encoding)$/;

/** All that the store remembers about one request. A page that only reads needs nothing but `state`. */
export interface Page {
  /** The state of the response, or undefined if the store doesn't hold it. */
  state?: "open" | "saving" | "failed" | "ended";
  /** The id of the session that `generate` has made last. That session is new even if `genid` repeats an id. */
  generatedId?: string;
  /** The sessions that were passed to `drop` and to `keepCookie`. */
  dropped?: object;
  keepsCookie?: object;
  /** `atEnd` starts when the application ends the response, and `undo` if that response sets no cookie. Neither rejects. */
  atEnd?: () => Promise<unknown>;
  undo?: () => Promise<unknown>;
  /** Whether the request has called `regenerate`, and the login that this has moved. */
  isRenewed?: boolean;
  move?: Move | undefined;
  /** The user whom the request may log in again, because it has revoked that user's sessions. */
  spared?: string;
}

/**
 * Saves sessions before their responses are sent. express-session saves them after the headers are written. That is too
 * late: a browser could follow a redirect to a page that does not know the login yet, and if the save fails, an error
 * page could no longer replace the response.
 */
export class Responses {
  readonly #unsaved: (session: Request["session"]) => boolean;
  readonly #pages = new WeakMap<Request, Page>();
  #ending = false;

  /** `unsaved` reports whether a session has changes that are not stored yet. */
  constructor(unsaved: (session: Request["session"]) => boolean) {
    this.#unsaved = unsaved;
  }

  /** Reports whether express-session is ending a response. All changes are then already saved. */
  get ending(): boolean {
    return this.#ending;
  }

  pageOf(request: Request): Page {
    return this.#pages.get(request) ?? this.#pages.set(request, {}).get(request)!;
  }

  /** Sets no cookie unless the new `session` gets data. After a failed `regenerate`, the browser then keeps its old session. */
  keepCookie(session: object): void {
    this.pageOf(requestOf(session)).keepsCookie = session;
  }

  /** Keeps the response from saving a session and from setting its cookie, which could overwrite that of a login. */
  drop(session: object): void {
    const request = requestOf(session);
    if (request.session === session) {
      this.pageOf(request).dropped = session;
    }
  }

  /** Calls `undo` if the response ends without a session, and so sets no cookie. Its errors are ignored. */
  ifNoCookie(request: Request, undo: () => Promise<unknown>): void {
    this.pageOf(request).undo = () => undo().catch(() => {});
  }

  /** Delays the response until the session is saved. Does nothing outside Express, because errors need its `request.next`. */
  hold(request: Request): void {
    const { res: response, next } = request;
    const page = this.pageOf(request);
    if (!response || !next || page.state) {
      return;
    }
    page.state = "open";
    const held = new Held(page, request, response, next, response.end as End);
    response.end = ((...content: unknown[]): Response => {
      if (page.state === "open" || page.state === "failed") {
        const callback = content.findIndex((argument) => typeof argument === "function");
        callback >= 0 && response.once("finish", content.splice(callback, 1)[0] as () => void);
        this.#saveAndFinish(held, content);
      }
      return response;
    }) as Response["end"];
  }

  #saveAndFinish(held: Held, content: unknown[]): void {
    const { page, request, response } = held;
    const { session } = request;
    const isDropped = (): boolean => !!session && page.dropped === session;
    if (page.state === "failed" || isDropped()) {
      void page.undo?.(); // an error page doesn't wait for the cluster again
      return this.#finish(held, content, false);
    }
    void page.atEnd?.();
    let mustWait: boolean;
    try {
      mustWait = session ? this.#unsaved(session) : !!page.undo;
    } catch (error) {
      return this.#fail(held, content, error); // the session contains a value that JSON cannot encode
    }
    if (!mustWait) {
      return this.#finish(held, content, !session || page.keepsCookie !== session);
    }
    page.state = "saving";
    const release = freeze(response);
    const done = (error?: unknown): void => {
      release();
      error ? this.#fail(held, content, error) : this.#finish(held, content, !isDropped());
    };
    session ? session.touch().save(done) : void page.undo!().then(() => process.nextTick(done));
  }

  /** Lets express-session end the response. If it sees no session, it neither saves one nor sets a cookie. */
  #finish({ page, request, response, end }: Held, content: unknown[], withSession: boolean): void {
    const hidden = withSession ? undefined : { session: request.session, sessionID: request.sessionID };
    hidden && Object.assign(request, { session: undefined, sessionID: undefined });
    page.state = "ended";
    this.#ending = true;
    try {
      end.apply(response, content);
    } finally {
      this.#ending = false;
      Object.assign(request, hidden);
    }
  }

  #fail(held: Held, content: unknown[], error: unknown): void {
    const { page, response, next } = held;
    if (response.headersSent) {
      response.once("finish", () => next(error)); // too late for an error page, but the error can still be logged
      return this.#finish(held, content, false);
    }
    page.state = "failed";
    response.getHeaderNames().forEach((name) => pageHeaders.test(name) && response.removeHeader(name));
    response.status((error as { status?: number }).status ?? 500);
    next(error);
  }
}

/**
 * Makes a response ignore all changes: if the application responds a second time by mistake, the two responses must not be
 * mixed. Returns a function that allows changes again. It deletes no property, because that would slow the response down.
 */
function freeze(response: Response): () => void {
  const { statusCode, appendHeader, flushHeaders, removeHeader, setHeader, write, writeHead } = response;
  Object.defineProperty(Object.assign(response, frozen), "headersSent", sentOrFrozen);
  return () => void Object.assign(response, { statusCode, appendHeader, flushHeaders, removeHeader, setHeader, write, writeHead });
}

function ignore(this: Response): Response {
  return this;
}

const frozen = { appendHeader: ignore, flushHeaders: ignore, removeHeader: ignore, setHeader: ignore, write: ignore, writeHead: ignore };

const sentOrFrozen = {
  configurable: true,
  get(this: Response): boolean {
    return this.setHeader === ignore || Reflect.get(Object.getPrototypeOf(this), "headersSent", this);
  },
};
