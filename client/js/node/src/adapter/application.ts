import { Holdfast } from "../holdfast.js";
import { Recent } from "../recent.js";
import type { Items } from "../surface.js";
import { synchronous } from "../synchronous.js";
import type { TokenSource } from "../tokens/source.js";
import type { AnyData, ShortToken, ShortTokenRequest } from "../types.js";
import { logWith } from "../warnings.js";
import { Browser, signedIn } from "./browser.js";
import { CookieSettings } from "./cookie.js";
import type { Arrival, Cookies } from "./cookies.js";
import type { WebOptions } from "./options.js";
import { Origins } from "./origin.js";
import { plainHttpOrigin } from "./plain-http.js";
import { Proxies, type Connection } from "./proxies.js";
import { StreamLimit } from "./stream-limit.js";

/** The maximum number of requests for short tokens, such as for different services, whose tokens are kept. */
const rememberedSources = 100;

/** The client and the settings of a web application. */
export class Application<Data extends object = AnyData> {
  readonly holdfast: Holdfast;
  /** The recent logins. They need a service key, so a missing one is reported when the application starts. */
  readonly signIns: Items;
  readonly browserWritable: readonly string[];
  /** The list that new sessions store: the option `browserWritable`, if it is set. */
  readonly writableKeys: readonly (keyof Data & string)[] | undefined;
  readonly rotate: boolean;
  readonly clientIP: WebOptions["clientIP"];
  /** Whether the cookies are restricted to https. */
  readonly secure: boolean;
  readonly cookie: CookieSettings;
  readonly origins: Origins;
  readonly streamLimit: StreamLimit;
  /**
   * For each request whose token a login has replaced: the token of an anonymous session that lasts only for this
   * request. Its cookie would overwrite the login's.
   */
  readonly lateTokens: WeakMap<object, string> = new WeakMap();
  readonly #tokens = new Recent<TokenSource>(rememberedSources);
  readonly #proxies: Proxies | undefined;
  readonly #warn: (message: string) => void;
  readonly #warned = new Set<string>();

  constructor(options: WebOptions<Data>) {
    if (Reflect.get(options, "holdfast")) {
      throw new TypeError("only session stores have the option `holdfast`: pass your Holdfast client as `client`");
    }
    this.holdfast = options.client ?? new Holdfast(options);
    this.signIns = this.holdfast.items("holdfast.sign-ins");
    this.browserWritable = options.browserWritable ?? [];
    this.writableKeys = options.browserWritable;
    this.rotate = options.rotate ?? false;
    this.clientIP = options.clientIP;
    this.secure = !(options.insecureCookies ?? insecureByDefault());
    this.cookie = new CookieSettings(options.cookie, this.secure);
    this.origins = new Origins(options.trustedOrigins);
    this.#proxies = options.trustedProxies === undefined ? undefined : new Proxies(options.trustedProxies);
    this.#warn = logWith(options.warn);
    this.streamLimit = new StreamLimit(options.maxStreams, this.#warn);
  }

  /** Returns the visitor's IP address. */
  addressOf(headers: Headers, connection?: Connection): string | undefined {
    const forwardedFor = headers.get("x-forwarded-for");
    if (this.clientIP) {
      return synchronous("clientIP", this.clientIP(headers));
    }
    return this.#proxies ? this.#proxies.client(connection ?? { forwardedFor }) : forwardedFor?.split(",").at(-1)?.trim();
  }

  /** Logs a warning, unless one about the same subject was logged before. */
  warnOnce(message: string, subject: string = message): void {
    if (!this.#warned.has(subject)) {
      this.#warned.add(subject);
      this.#warn(message);
    }
  }

  /** Logs, once, why a login over plain http does not last. */
  warnOfRejectedCookie(headers: Headers): void {
    const origin = this.secure && plainHttpOrigin(headers);
    if (origin) {
      const remedy = "Open the site over https, or for a test set HOLDFAST_INSECURE_COOKIES=1.";
      this.warnOnce(`the login at ${origin} is lost, because browsers reject its cookie over http. ${remedy}`, "http");
    }
  }

  /** Returns a short token for the session of a browser. */
  async shortToken(browser: Browser<Data>, { audience, lifetime, claims }: ShortTokenRequest): Promise<ShortToken> {
    const name = JSON.stringify([audience, lifetime, claims]);
    const source = this.#tokens.get(name) ?? this.holdfast.tokenSource({ audience, lifetime, claims });
    this.#tokens.set(name, source);
    return browser.watch(source).shortToken(signedIn(browser.token), browser.context);
  }

  /** Returns the browser that has sent a request. */
  browser(headers: Headers, cookies: Cookies, arrival: Arrival): Browser<Data> {
    return new Browser<Data>(this, headers, cookies, arrival);
  }
}

/**
 * Parses HOLDFAST_INSECURE_COOKIES in the same way as the nodes. The names of the cookies depend on it, and nodes and
 * applications must use the same names.
 */
function insecureByDefault(): boolean {
  const said = process.env.HOLDFAST_INSECURE_COOKIES?.replace(/^[\s"']+|[\s"']+$/g, "").toLowerCase();
  return said ? ["true", "yes", "on", "1", "t", "y", "enabled"].includes(said) : process.env.NODE_ENV === "development";
}
