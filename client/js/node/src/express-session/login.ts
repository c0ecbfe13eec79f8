import type { ItemLogin } from "../surface.js";

interface AnyRequest {
  ip?: string;
  socket?: { remoteAddress?: string };
  headers?: { "user-agent"?: string };
}

/** The login in a request's session. It looks up the device only for a write, because most pages write nothing. */
export class RequestLogin implements ItemLogin {
  readonly user: string;
  readonly iss: string | undefined;
  readonly sub: string | undefined;
  readonly sid: string | undefined;
  readonly #session: object;

  constructor(user: string, claims: Omit<ItemLogin, "user"> | null | undefined, session: object) {
    this.user = user;
    this.iss = claims?.iss;
    this.sub = claims?.sub;
    this.sid = claims?.sid;
    this.#session = session;
  }

  get ip(): string | undefined {
    return this.#request?.ip ?? this.#request?.socket?.remoteAddress;
  }

  get userAgent(): string | undefined {
    return this.#request?.headers?.["user-agent"];
  }

  /** express-session keeps the request in `req`, and Fastify under a symbol. */
  get #request(): AnyRequest | undefined {
    const key = Object.getOwnPropertySymbols(this.#session).find(({ description }) => description === "request");
    return Reflect.get(this.#session, key ?? "req");
  }
}
