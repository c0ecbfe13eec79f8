import type { Page, Pages, Request } from "./pages.js";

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

/** What express-session reads from a request to save its session and to set the cookie. */
type Current = { session: Request["session"] | undefined; sessionID: string | undefined };

const noSession: Current = { session: undefined, sessionID: undefined };

/** Headers of the original page, to be removed before the application sends its error page. */
const pageHeaders = /^(accept-ranges|cache-control|content-(disposition|encoding|language|length|range|type)|etag|expires|last-modified|location|transfer-encoding)$/;

/**
 * Saves sessions before their responses are sent. express-session saves them after the headers are written. That is too
 * late: a browser could follow a redirect to a page that does not know the login yet, and if the save fails, an error
 * page could no longer replace the response.
 */
export class Responses {
  /** The sessions whose last save found that they have ended. Their cookies could overwrite that of a login. */
  readonly dropped: WeakSet<object> = new WeakSet();
  readonly #pages: Pages;
  readonly #unsaved: (session: Request["session"]) => boolean;
  #ending = false;

  /** `unsaved` reports whether a session has changes that are not stored yet. */
  constructor(pages: Pages, unsaved: (session: Request["session"]) => boolean) {
    this.#pages = pages;
    this.#unsaved = unsaved;
  }

  /** Reports whether express-session is ending a response. All changes are then already saved. */
  get ending(): boolean {
    return this.#ending;
  }

  /** Delays the response until the session is saved. Does nothing outside Express, because errors need its `request.next`. */
  hold(request: Request): void {
    const { res: response, next } = request;
    const page = this.#pages.of(request);
    if (!response || !next || page.state) {
      return;
    }
    page.state = "open";
    const held = new Held(page, request, response, next, response.end as End);
    response.end = ((...content: unknown[]): Response => {
      if (page.state === "open" || page.state === "failed") {
        const callback = content.findIndex((argument) => typeof argument === "function");
        if (callback >= 0) {
          response.once("finish", content.splice(callback, 1)[0] as () => void);
        }
        this.#end(held, content);
      }
      return response;
    }) as Response["end"];
  }

  #end(held: Held, content: unknown[]): void {
    const { page, request } = held;
    const { session, sessionID } = request; // a call that the application hasn't awaited may still replace them
    let mustSave: boolean;
    try {
      mustSave = page.state === "open" && !!session && session !== page.lateSession && (page.isSpared || this.#unsaved(session));
    } catch (error) {
      return this.#fail(held, content, error); // the session contains a value that JSON cannot encode
    }
    if (page.state === "failed" || (session && session === page.failedSession && !mustSave)) {
      void page.beforeResponse?.(undefined); // an error page doesn't wait for the cluster again
      return this.#finish(held, content, noSession);
    }
    if (!mustSave && !page.beforeResponse) {
      return this.#finish(held, content, this.#forCookie(page, { session, sessionID }));
    }
    this.#saveAndFinish(held, content, { session, sessionID }, mustSave).catch((error: unknown) => this.#fail(held, content, error));
  }

  async #saveAndFinish(held: Held, content: unknown[], current: Current, mustSave: boolean): Promise<void> {
    const { page, response } = held;
    page.state = "saving";
    const release = freeze(response);
    try {
      if (mustSave) {
        await new Promise<void>((resolve, reject) => current.session!.touch().save((error) => (error ? reject(error) : resolve())));
      }
      if (page.beforeResponse) {
        await page.beforeResponse(this.#forCookie(page, current).session?.id);
      }
    } finally {
      release();
    }
    this.#finish(held, content, this.#forCookie(page, current));
  }

  /** Returns `current`, unless its cookie must not be set. */
  #forCookie(page: Page, current: Current): Current {
    const { session } = current;
    return session && (session === page.lateSession || this.dropped.has(session)) ? noSession : current;
  }

  /** Lets express-session end the response. If it sees no session, it neither saves one nor sets a cookie. */
  #finish({ page, request, response, end }: Held, content: unknown[], shown: Current): void {
    const { session, sessionID } = request;
    const differs = shown.session !== session || shown.sessionID !== sessionID;
    if (differs) {
      Object.assign(request, shown);
    }
    page.state = "ended";
    this.#ending = true;
    try {
      end.apply(response, content);
    } finally {
      this.#ending = false;
      if (differs) {
        Object.assign(request, { session, sessionID });
      }
    }
  }

  #fail(held: Held, content: unknown[], error: unknown): void {
    const { page, response, next } = held;
    if (response.headersSent) {
      response.once("finish", () => next(error)); // too late for an error page, but the error can still be logged
      return this.#finish(held, content, noSession);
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
