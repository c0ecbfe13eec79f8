import type { Store } from "express-session";

export type Request = Parameters<Store["createSession"]>[0];
type Response = NonNullable<Request["res"]>;
type End = (...content: unknown[]) => Response;

/** Returns the request of a session, or the session if it has none. express-session keeps it in `req`, and Fastify under a symbol. */
export function requestOf(session: object): Request {
  const key = Object.getOwnPropertySymbols(session).find(({ description }) => description === "request");
  return Object(Reflect.get(session, key ?? "req") ?? session);
}

/** Headers of the original page, to be removed before the application sends its error page. */
const pageHeaders = [
  "Accept-Ranges",
  "Cache-Control",
  "Content-Disposition",
  "Content-Encoding",
  "Content-Language",
  "Content-Length",
  "Content-Range",
  "Content-Type",
  "ETag",
  "Expires",
  "Last-Modified",
  "Location",
  "Transfer-Encoding",
];

/**
 * Saves sessions before their responses are sent. express-session saves them after the headers are written. That is too
 * late: a browser could follow a redirect to a page that does not know the login yet, and if the save fails, an error
 * page could no longer replace the response.
 */
export class Responses {
  readonly #unsaved: (session: Request["session"]) => boolean;
  readonly #held = new WeakSet<Response>();
  readonly #unreplaced = new WeakSet<object>();
  readonly #dropped = new WeakSet<object>();
  readonly #noCookie = new WeakMap<Request, () => Promise<unknown>>();
  readonly #atEnd = new WeakMap<Request, () => Promise<unknown>>();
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
    this.#unreplaced.add(session);
  }

  /** Keeps the response from saving a session and from setting its cookie, which could overwrite that of a login. */
  drop(session: object): void {
    this.#dropped.add(session);
  }

  /** Calls `undo` if the response ends without a session, and so sets no cookie. Its errors are ignored. */
  ifNoCookie(request: Request, undo: () => Promise<unknown>): void {
    this.#noCookie.set(request, () => undo().catch(() => {}));
  }

  /** Starts `run` when the application ends the response, and ignores its errors. Returns false if the response isn't held. */
  atEnd(request: Request, run: () => Promise<unknown>): boolean {
    this.#atEnd.set(request, run);
    return this.#held.has(request.res!);
  }

  /**
   * Delays the response of a request until its session is saved. Does nothing outside Express, because it passes errors
   * to `next`, which Express adds to requests.
   */
  hold(request: Request): void {
    const { res: response, next } = request;
    if (!response || !next || this.#held.has(response)) {
      return;
    }
    this.#held.add(response);
    const end = response.end as End;
    let state: "open" | "saving" | "failed" | "ended" = "open";

    const finish = (content: unknown[], withSession: boolean): Response => {
      state = "ended";
      return withSession ? this.#end(response, end, content) : endWithoutSession(request, response, end, content);
    };
    const fail = (error: unknown, content: unknown[]): Response => {
      if (response.headersSent) {
        response.once("finish", () => next(error)); // too late for an error page, but the error can still be logged
        return finish(content, false);
      }
      state = "failed";
      pageHeaders.forEach((name) => response.removeHeader(name));
      response.status((error as { status?: number }).status ?? 500);
      next(error);
      return response;
    };

    response.end = ((...given: unknown[]): Response => {
      if (state === "saving" || state === "ended") {
        return response;
      }
      const content = given.filter((argument) => typeof argument !== "function");
      const callback = given.find((argument) => typeof argument === "function");
      callback && response.once("finish", callback as () => void);
      const { session } = request;
      const undo = this.#noCookie.get(request);
      state === "open" && this.#atEnd.get(request)?.().catch(() => {});
      if (state === "failed" || this.#dropped.has(session)) {
        void undo?.(); // an error page doesn't wait for the cluster again
        return finish(content, false);
      }
      if (undo && !session) {
        state = "saving";
        const release = freeze(response);
        void undo().then(() => process.nextTick(() => (release(), finish(content, true))));
        return response;
      }
      let unsaved: boolean;
      try {
        unsaved = !!session && this.#unsaved(session);
      } catch (error) {
        return fail(error, content); // the session contains a value that JSON cannot encode
      }
      if (!unsaved) {
        return finish(content, !(session && this.#unreplaced.has(session)));
      }
      state = "saving";
      save(session, response, (error) => (error ? fail(error, content) : finish(content, !this.#dropped.has(session))));
      return response;
    }) as Response["end"];
  }

  #end(response: Response, end: End, content: unknown[]): Response {
    this.#ending = true;
    try {
      end.apply(response, content);
    } finally {
      this.#ending = false;
    }
    return response;
  }
}

/** Saves a session. Until the save is complete, the response cannot be changed. */
function save(session: Request["session"], response: Response, callback: (error: unknown) => void): void {
  const release = freeze(response);
  session.touch();
  session.save((error: unknown) => {
    release();
    callback(error);
  });
}

/** The methods that change a response. */
const changes = ["appendHeader", "flushHeaders", "removeHeader", "setHeader", "write", "writeHead"] as const;

/**
 * Makes a response ignore all changes: if the application answers a second time by mistake, the two answers must not be
 * mixed. Returns a function that allows changes again.
 */
function freeze(response: Response): () => void {
  const { statusCode } = response;
  const own = changes.map((name) => [name, Object.getOwnPropertyDescriptor(response, name)] as const);
  changes.forEach((name) => Object.defineProperty(response, name, { value: () => response, configurable: true, writable: true }));
  Object.defineProperty(response, "headersSent", { get: () => true, configurable: true });
  return () => {
    for (const [name, before] of [...own, ["headersSent", undefined] as const]) {
      Reflect.deleteProperty(response, name);
      before && Object.defineProperty(response, name, before);
    }
    response.statusCode = statusCode;
  };
}

/** Ends a response without saving the session again, and without setting its cookie. */
function endWithoutSession(request: Request, response: Response, end: End, content: unknown[]): Response {
  const { session, sessionID } = request;
  Object.assign(request, { session: undefined, sessionID: undefined });
  try {
    end.apply(response, content);
  } finally {
    Object.assign(request, { session, sessionID });
  }
  return response;
}
