import { later } from "../log-index.js";
import type { Context } from "../options.js";
import { Recent } from "../recent.js";
import { tokenSession } from "../session.js";
import type { Transport } from "../transport/transport.js";
import type { ShortToken, ShortTokenRequest } from "../types.js";
import { sessionId } from "../transport/written.js";
import { Renewal } from "./renewal.js";

/** Short tokens for calls to another service. */
export interface TokenSource {
  /**
   * Returns a short token for the session of a token. It is kept in memory, and renewed when a third of its lifetime is
   * left, or after this process has changed the session. If a renewal fails, the old one stays in use until it expires.
   * Throws a SessionInvalidError if the session has ended.
   */
  token(sessionToken: string, context?: Context): Promise<string>;
  /** Returns the same token with its expiry, for a browser that will renew it. */
  shortToken(sessionToken: string, context?: Context): Promise<ShortToken>;
}

interface Kept {
  renewal: Renewal;
  /** The log index of the state that the short token shows. */
  index: string | undefined;
  context: Context | undefined;
}

export class SessionTokens implements TokenSource {
  readonly #transport: Transport;
  readonly #request: ShortTokenRequest;
  /** By session token. */
  readonly #kept = new Recent<Kept>();

  constructor(transport: Transport, request: ShortTokenRequest) {
    this.#transport = transport;
    this.#request = request;
  }

  async token(sessionToken: string, context?: Context): Promise<string> {
    return (await this.shortToken(sessionToken, context)).token;
  }

  async shortToken(sessionToken: string, context?: Context): Promise<ShortToken> {
    const kept = this.#kept.get(sessionToken) ?? this.#open(sessionToken);
    kept.context = context;
    this.#kept.set(sessionToken, kept);
    const written = later(this.#transport.written.about(sessionId(sessionToken)), context?.index);
    try {
      return await kept.renewal.get(() => written !== undefined && later(written, kept.index) !== kept.index);
    } catch (error) {
      this.#kept.delete(sessionToken);
      throw error;
    }
  }

  #open(sessionToken: string): Kept {
    const kept: Kept = {
      index: undefined,
      context: undefined,
      renewal: new Renewal(async (signal) => {
        const session = tokenSession(this.#transport, sessionToken, kept.context);
        const token = await session.shortToken(this.#request, { signal });
        kept.index = session.index;
        return token;
      }),
    };
    return kept;
  }
}
