import { forbidden, invalid, Refusal, sessionInvalid } from "./refusal.js";
import type { Claims, Client, Kept, KeptAuth, Sessions } from "./sessions.js";

/** A request to the in-memory cluster, with its credentials. */
export class Call {
  readonly method: string;
  readonly url: URL;
  readonly headers: Headers;
  readonly body: Uint8Array;
  /** Whether the request has the service key. */
  readonly service: boolean;
  /** Whether a user has chosen the request's data: it has no service key, or the header `Holdfast-Authority: session`. */
  readonly forUser: boolean;
  readonly login: Claims | undefined;
  readonly token: string | undefined;
  readonly client: Client;
  /** A reference to the whole request, because its signal stops working once the request is garbage-collected. */
  readonly request: Request;
  readonly #sessions: Sessions;

  constructor(request: Request, body: ArrayBuffer, sessions: Sessions, key: string) {
    this.request = request;
    this.method = request.method;
    this.url = new URL(request.url);
    this.headers = request.headers;
    this.body = new Uint8Array(body);
    this.#sessions = sessions;
    const [scheme, credential = ""] = (this.header("authorization") ?? "").split(" ");
    const bearer = scheme === "Bearer";
    if (bearer && credential.startsWith("hf") && credential !== key) {
      throw new Refusal(401, "key_invalid", "The key is not in this node's keys file.");
    }
    const keyed = bearer && credential === key;
    this.service = keyed;
    this.forUser = !keyed || this.header("holdfast-authority") === "session";
    this.login = bearer && !keyed ? claims(credential) : undefined;
    this.token =
      scheme === "Session" ? credential : bearer ? (this.header("holdfast-session") ?? undefined) : undefined;
    this.client = keyed
      ? { ip: this.header("holdfast-client-ip"), agent: this.header("holdfast-client-user-agent") }
      : { ip: this.header("x-forwarded-for") ?? "127.0.0.1", agent: this.header("user-agent") };
  }

  /** Returns a header, decoded as UTF-8. fetch returns one character for each byte. */
  header(name: string): string | null {
    const text = this.headers.get(name);
    const bytes = text && Uint8Array.from(text, (character) => character.charCodeAt(0));
    return bytes && new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
  }

  query(name: string): string | undefined {
    return this.url.searchParams.get(name) ?? undefined;
  }

  /** Returns the size of a page. */
  limit(usual: number, most: number): number {
    const limit = Number(this.query("limit") ?? usual);
    if (!Number.isInteger(limit) || limit < 1 || limit > most) {
      throw invalid(`the parameter limit must be 1 to ${most}`);
    }
    return limit;
  }

  json<T>(): T {
    try {
      return JSON.parse(new TextDecoder().decode(this.body) || "{}") as T;
    } catch {
      throw invalid("the body is not valid JSON");
    }
  }

  /** Throws unless the request has a session token, which may be invalid. */
  needToken(): string {
    if (this.token === undefined) {
      throw this.login ? forbidden("This call needs a session token.") : sessionInvalid();
    }
    return this.token;
  }

  /** Returns the session whose token the request contains. Throws if there is none. */
  session(options?: { isStream: boolean }): Kept {
    const kept = this.#sessions.byToken(this.needToken(), options);
    if (!kept) {
      throw sessionInvalid();
    }
    return kept;
  }

  /** Like `session`, but returns undefined for a service key without a session. */
  own(): Kept | undefined {
    return this.service && this.token === undefined ? undefined : this.session();
  }

  /** Throws if a staff member acts for the user of the request's session. */
  checkNotActing(): void {
    if (this.token !== undefined && this.#sessions.byToken(this.token)?.act) {
      throw new Refusal(403, "impersonated", "a session in which staff acts for the user does not permit this request");
    }
  }

  needKey(): void {
    if (!this.service) {
      const detail = "This call needs a service key: `Authorization: Bearer hfk_…`.";
      throw this.login || this.token !== undefined ? forbidden(detail) : new Refusal(401, "key_invalid", detail);
    }
  }

  /** Throws unless the request has a login JWT or a service key, which can prove a login. */
  needLogin(): void {
    if (!this.login && !this.service) {
      const detail = "This call needs a login JWT or a service key.";
      throw this.token === undefined ? new Refusal(401, "login_invalid", detail) : forbidden(detail);
    }
  }

  /** Throws unless the request has a service key and no session. */
  alone(): void {
    this.needKey();
    if (this.token !== undefined) {
      throw forbidden("this call concerns all users: repeat the request without Holdfast-Session");
    }
  }

  /**
   * Returns the user whose sessions are requested: the user of the token or login JWT, or `named` if the request has
   * only a service key.
   */
  user(named: string | undefined): string {
    if (this.login) {
      this.#sessions.checkLogin(this.login);
    } else if (!this.own() && !named) {
      throw invalid("user_id is missing");
    }
    const own = this.login?.sub ?? (this.token === undefined ? named : this.session().user_id);
    if (named !== undefined && named !== own) {
      throw forbidden("the sessions of other users need a service key without Holdfast-Session");
    }
    return own ?? "";
  }
}

export function claims(jwt: string): Claims {
  try {
    const payload = atob(jwt.split(".")[1]!.replace(/-/g, "+").replace(/_/g, "/"));
    return JSON.parse(
      new TextDecoder().decode(Uint8Array.from(payload, (character) => character.charCodeAt(0))),
    ) as Claims;
  } catch {
    throw new Refusal(401, "login_invalid", "the login JWT cannot be read: log in again");
  }
}

/** Returns the login that a login JWT proves. */
export function authOf({ iss, sub, sid, auth_time, acr, amr }: Claims): KeptAuth {
  const time = auth_time ? new Date(auth_time * 1000).toISOString() : null;
  return {
    issuer: iss ?? null,
    subject: sub ?? null,
    sid: sid ?? null,
    method: "jwt",
    time,
    ...(acr && { acr }),
    ...(amr?.length && { amr }),
  };
}
