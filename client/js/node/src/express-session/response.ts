import type { Store } from "express-session";

export type Request = Parameters<Store["createSession"]>[0];
type Response = NonNullable<Request["res"]>;
type End = (...content: unknown[]) => Response;

/** Returns the request of a session, or the session if it has none. express-session keeps it in `req`, and Fastify under a symbol. */
export function requestOf(session: object): Request {
  const key = "req" in session ? "req" : Object.getOwnPropertySymbols(session).find(({ description }) => description === "request");
  return Object(key ? Reflect.get(session, key) : session);
}

/** Headers of the original page, to be removed before the application sends its error page. */
const pageHeaders = /^(accept-ranges|cache-control|content-(disposition|encoding|language|length|range|type)|etag|expires|last-modified|location|transfer-encoding)$/;

/** A response that waits for its session. */
interface Held {
  state: "open" | "saving" | "failed" | "ended";
  atEnd?: () => Promise<unknown>;
  undo?: () => Promise<unknown>;
}

/**
 * Saves sessions before their responses are sent. express-session saves them after the headers are written. That is too
 * late: a browser could follow a redirect to a page that does not know the login yet, and if the save fails, an error
 * page could no longer replace the response.
 */
export class Responses {
  readonly #unsaved: (session: Request["session"]) => boolean;
  readonly #held = new WeakMap<Request, Held>();
  readonly #noCookie = new WeakMap<object, "always" | "while empty">();
  #ending = false;

  /** `unsaved` reports whether a session has changes that are not stored yet. */
  constructor(unsaved: (session: Request["session"]) => boolean) {
    this.#unsaved = unsaved;
  }

  /** Reports whether express-session is ending a response. All changes are then already saved. */
  get ending(): boolean {
    return this.#ending;
  }

  /**
   * Call this if `regenerate` could not destroy the old session. `session` is the new one. Unless the new session gets
   * data, the response sets no cookie, so that the browser keeps the old session.
   */
  keepCookie(session: object): void {
    this.#noCookie.set(session, "while empty");
  }

  /** Keeps the response from saving a session and from setting its cookie, which could overwrite that of a login. */
  drop(session: object): void {
    this.#noCookie.set(session, "always");
  }

  /** Calls `undo` if the response ends without a session, and so sets no cookie. Its errors are ignored. */
  ifNoCookie(request: Request, undo: () => Promise<unknown>): void {
    Object.assign(this.#held.get(request) ?? {}, { undo: () => undo().catch(() => {}) });
  }

  /** Starts `run` when the application ends the response, and ignores its errors. Returns false if the response isn't held. */
  atEnd(request: Request, run: () => Promise<unknown>): boolean {
    Object.assign(this.#held.get(request) ?? {}, { atEnd: () => run().catch(() => {}) });
    return this.#held.get(request)?.state === "open";
  }

  /**
   * Delays the response of a request until its session is saved. Does nothing outside Express, because it passes errors
   * to `next`, which Express adds to requests.
   */
  hold(request: Request): void {
    const { res: response, next } = request;
    if (!response || !next || this.#held.has(request)) {
      return;
    }
    const held: Held = { state: "open" };
    this.#held.set(request, held);
    const end = response.end as End;

    const finish = (content: unknown[], withSession: boolean): void => {
      held.state = "ended";
      this.#ending = true;
      try {
        withSession ? end.apply(response, content) : endWithoutSession(request, response, end, content);
      } finally {
        this.#ending = false;
      }
    };
    const fail = (error: unknown, content: unknown[]): void => {
      if (response.headersSent) {
        response.once("finish", () => next(error)); // too late for an error page, but the error can still be logged
        return finish(content, false);
      }
      held.state = "failed";
      response.getHeaderNames().forEach((name) => pageHeaders.test(name) && response.removeHeader(name));
      response.status((error as { status?: number }).status ?? 500);
      next(error);
    };
    const saveAndFinish = (content: unknown[]): void => {
      const { session } = request;
      if (held.state === "failed" || this.#noCookie.get(session) === "always") {
        void held.undo?.(); // an error page doesn't wait for the cluster again
        return finish(content, false);
      }
      void held.atEnd?.();
      let unsaved: boolean;
      try {
        unsaved = !!session && this.#unsaved(session);
      } catch (error) {
        return fail(error, content); // the session contains a value that JSON cannot encode
      }
      if (!unsaved && (session || !held.undo)) {
        return finish(content, !this.#noCookie.has(session));
      }
      held.state = "saving";
      const release = freeze(response);
      const done = (error?: unknown): void => {
        release();
        error ? fail(error, content) : finish(content, this.#noCookie.get(session) !== "always");
      };
      session ? session.touch().save(done) : void held.undo!().then(() => process.nextTick(done));
    };

    response.end = ((...content: unknown[]): Response => {
      if (held.state === "open" || held.state === "failed") {
        const callback = content.findIndex((argument) => typeof argument === "function");
        callback >= 0 && response.once("finish", content.splice(callback, 1)[0] as () => void);
        saveAndFinish(content);
      }
      return response;
    }) as Response["end"];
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

/** Ends a response without saving the session again, and without setting its cookie. */
function endWithoutSession(request: Request, response: Response, end: End, content: unknown[]): void {
  const { session, sessionID } = request;
  Object.assign(request, { session: undefined, sessionID: undefined });
  try {
    end.apply(response, content);
  } finally {
    Object.assign(request, { session, sessionID });
  }
}
