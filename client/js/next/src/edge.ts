/**
 * Short tokens for pages and routes that Next.js runs in an edge runtime. They recognize the user without a request to
 * the cluster.
 */
import {
  SessionInvalidError,
  UnavailableError,
  type AnyData,
  type ShortToken,
  type ShortTokenRequest,
} from "@holdfast/node";
import { Application, HeaderCookies, type Browser, type WebOptions } from "@holdfast/node/internal";
import { createVerifier, type TokenClaims } from "@holdfast/node/tokens";
import { NextResponse, type NextRequest } from "next/server.js";

export type { TokenClaims };

export interface TokenOptions extends Omit<WebOptions, "client">, ShortTokenRequest {
  /** The nodes' flag `--token-issuer`. Default: "holdfast". */
  issuer?: string | undefined;
}

export interface EdgeTokens<Data extends object = AnyData> {
  /**
   * For `proxy.ts` or `middleware.ts`: keeps a short token in a cookie, and renews it when a third of its lifetime is
   * left. It only sends a request to the cluster when it needs a new token.
   */
  tokenProxy(request: NextRequest): Promise<NextResponse>;
  /**
   * Returns the claims of the visitor's short token, or null if the visitor is signed out. `tokenProxy` must run for
   * the same path. Throws an UnavailableError if no node could issue a token: do not treat the visitor as signed out
   * then.
   */
  tokenAuth(request: Request): Promise<TokenClaims<Data> | null>;
}

/**
 * Creates the functions for short tokens. `Data` is the type of the session's data that the option `claims` names. The
 * cookie holds about 3,900 bytes; a longer token is requested again each time.
 */
export function createTokens<Data extends object = AnyData>(options: TokenOptions): EdgeTokens<Data> {
  const { audience, claims, lifetime, issuer, ...web } = options;
  const application = new Application(web);
  const { cookie } = application;
  const { addresses, timeout, fetch, warn } = web;
  const verifier = createVerifier<Data>({ audience, issuer, addresses, timeout, fetch, warn });

  /** Returns the token of the browser's session, and the claims of its short token if that is valid. */
  const read = async ({ headers }: Request) => {
    const cookies = new HeaderCookies(headers, new Map(), undefined);
    const browser = application.browser(headers, cookies);
    const text = cookies.get(cookie.tokenName)?.value;
    const found = text && browser.token ? await verifier.verify(text).catch(() => undefined) : undefined;
    // The token may be of an earlier session: after a logout, another user may have logged in.
    return { browser, text, known: found && browser.token?.startsWith(`hfs_${found.sid}.`) ? found : undefined };
  };

  /** Returns a new short token, or undefined if the session has ended. */
  const issue = async (browser: Browser): Promise<ShortToken | undefined> => {
    const { token } = browser;
    try {
      return await browser.session()?.shortToken({ audience, claims, lifetime });
    } catch (error) {
      if (!(error instanceof SessionInvalidError)) throw error;
      // If staff acted for a user, `read` returns to the staff member's own session.
      const { session } = await browser.read();
      return session && browser.token !== token ? issue(browser) : undefined;
    }
  };

  return {
    async tokenProxy(request) {
      const { browser, text, known } = await read(request);
      if (known && known.exp - Date.now() / 1000 > (known.exp - known.iat) / 3) return NextResponse.next();
      if (!browser.token && !text) return NextResponse.next();
      const sent = browser.token;
      try {
        const short = await issue(browser);
        // Remove the cookies of sessions that have ended, so that the page does not wait for their short token.
        const ended = short ? [] : [cookie.name, cookie.formerName];
        if (!short || browser.token !== sent) ended.push(cookie.actingName, cookie.formerActingName);
        const changes = Object.fromEntries(ended.map((name) => [name, undefined]));
        const response = passOn(request, { ...changes, [cookie.tokenName]: short?.token });
        response.cookies.set(cookie.tokenName, short?.token ?? "", cookie.lasting(short?.expires_in ?? 0));
        // Next.js lets shared caches store prerendered pages. They would send this user's cookie to others.
        response.headers.set("Cache-Control", "private, no-store");
        return response;
      } catch (error) {
        if (!(error instanceof UnavailableError)) throw error;
        return NextResponse.next(); // the old token may still be valid
      }
    },
    async tokenAuth(request) {
      const { browser, known } = await read(request);
      if (known || !browser.token) return known ?? null;
      const detail =
        "the browser has a session but no short token: check that tokenProxy runs for this path, and that a node responds";
      throw new UnavailableError({ code: "token_missing", status: 503, detail });
    },
  };
}

/** Passes a request on to its page or route, with other cookies. Undefined removes a cookie. */
function passOn(request: NextRequest, changes: Record<string, string | undefined>): NextResponse {
  const sent = request.headers.get("cookie")?.split(/; */) ?? []; // `request.cookies` would decode the values
  const kept = sent.filter((pair) => !Object.hasOwn(changes, pair.split("=")[0]!));
  const set = Object.entries(changes).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`]));
  const headers = new Headers(request.headers);
  headers.set("cookie", [...kept, ...set].join("; "));
  return NextResponse.next({ request: { headers } });
}
