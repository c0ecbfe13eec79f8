import { later } from "../log-index.js";
import type { CookieAttributes, Cookies } from "./cookies.js";

/** The settings of the cookie with the session's token. The flags of a node (`--cookie-…`) have the same names. */
export interface CookieOptions {
  /**
   * Default: `__Host-holdfast`. Over http, the prefixes `__Host-` and `__Secure-` are removed, because browsers accept
   * them only over https.
   */
  name?: string | undefined;
  /**
   * The parent domain, such as "example.com", if all its subdomains share the login. It needs a cookie name without
   * `__Host-`, such as `__Secure-holdfast`.
   */
  domain?: string | undefined;
  /**
   * The path prefix for which browsers send the cookie. Default: "/". Any other path needs a cookie name without
   * `__Host-`.
   */
  path?: string | undefined;
  /**
   * Default: "lax". Use "none" for pages in frames of other sites. Over http, "none" is replaced by "lax", because
   * browsers reject it.
   */
  sameSite?: "lax" | "strict" | "none" | undefined;
  /**
   * Whether browsers that block third-party cookies keep the cookie of a page in a frame on another site, separately for
   * each such site. It needs `sameSite: "none"`. Default: false. Over http it has no effect.
   */
  partitioned?: boolean | undefined;
  /**
   * The maximum lifetime of the cookie in seconds. With a negative number, the cookie lasts until the browser is
   * closed. With 0, the default, it lasts until the absolute expiry of the session. `remember` decides for one login
   * whether the cookie outlives the browser.
   */
  maxAge?: number | undefined;
  /**
   * The previous name of the cookie, if you have changed it. Cookies with this name are still accepted. Remove this
   * option after the maximum lifetime of a session.
   */
  formerName?: string | undefined;
}

/** The attributes of a cookie, as configured by `CookieOptions`. */
export interface ConfiguredAttributes extends Omit<CookieAttributes, "sameSite" | "path" | "maxAge"> {
  sameSite: "lax" | "strict" | "none";
  path: string;
  domain?: string;
  partitioned?: true;
  /** Lifetime in seconds. 0 deletes the cookie. If undefined, the cookie lasts until the browser is closed. */
  maxAge?: number;
}

/** The prefixes of names that browsers accept only over https. */
const bound = /^__(?:Host|Secure)-/i;

/** The names and attributes of an application's cookies. */
export class CookieSettings {
  readonly name: string;
  readonly indexName: string;
  /** The cookie with the token of a session in which staff acts for a user. The staff member's own cookie stays. */
  readonly actingName: string;
  /** The cookie with a short token, for applications that read it in an edge runtime. */
  readonly tokenName: string;
  readonly formerName: string | undefined;
  readonly formerActingName: string | undefined;
  readonly #attributes: ConfiguredAttributes;
  readonly #maxAge: number;

  constructor(options: CookieOptions = {}, secure: boolean) {
    const { name = "__Host-holdfast", path = "/", sameSite = "lax", partitioned, maxAge = 0, formerName } = options;
    const domain = options.domain?.replace(/^\./, "").toLowerCase();
    check({ name, path, sameSite, partitioned, maxAge, formerName, domain });
    const named = (text: string): string => (secure ? text : text.replace(bound, ""));
    this.name = named(name);
    this.indexName = `${this.name}-index`;
    this.actingName = `${this.name}-acting`;
    this.tokenName = `${this.name}-token`;
    this.formerName = formerName === undefined ? undefined : named(formerName);
    this.formerActingName = this.formerName && `${this.formerName}-acting`;
    this.#maxAge = maxAge;
    this.#attributes = {
      httpOnly: true,
      sameSite: sameSite === "none" && !secure ? "lax" : sameSite,
      secure,
      path,
      ...(domain && { domain }),
      ...(partitioned && secure && { partitioned }),
    };
  }

  /** Returns the attributes of the cookie with a token. `seconds` is the time until the session expires. */
  ofToken(seconds: number): ConfiguredAttributes {
    return this.ofChoice(seconds, undefined);
  }

  /** Like `ofToken`. `remember` is the user's choice whether the cookie outlives the browser. */
  ofChoice(seconds: number, remember: boolean | undefined): ConfiguredAttributes {
    const max = this.#maxAge;
    return (remember ?? max >= 0) ? this.lasting(max > 0 ? Math.min(max, seconds) : seconds) : this.#attributes;
  }

  lasting(maxAge: number): ConfiguredAttributes {
    return { ...this.#attributes, maxAge };
  }

  /**
   * Returns the attributes that delete the cookie with the former name. Browsers delete a cookie only if domain and
   * path match. The old cookie may have been set with the default domain and path, or with the current ones. If they
   * differ, the result has an entry for each case.
   */
  get formerGone(): ConfiguredAttributes[] {
    const { domain, ...own } = this.lasting(0);
    const ofHost = { ...own, path: "/" };
    return (domain || own.path !== "/") && !/^__Host-/i.test(this.formerName!) ? [this.lasting(0), ofHost] : [ofHost];
  }

  /**
   * Returns the tokens that a browser has sent, the preferred one first. A browser may send several cookies with
   * tokens, for example one for the host, one for the parent domain, a partitioned one and one with the former name. The
   * newest session is preferred. It has the highest id, because ids begin with the time of creation. But cookies with
   * the prefix `__Host-` always come first, because no other host can have set them.
   */
  tokens(headers: Headers, cookies: Cookies): string[] {
    const own = valuesOf(this.name, headers, cookies);
    const former = this.formerName === undefined ? [] : valuesOf(this.formerName, headers, cookies);
    // A change of the option `domain` or `path` can leave a browser with two cookies for one session. Put the newer
    // cookie first, because its token may be newer. Browsers send the newer cookie last if both have the path "/", and
    // first if `path` was changed from "/" to a longer path.
    const latest = this.#attributes.path === "/" ? own.toReversed() : own;
    const all = [...new Set([...latest, ...former])];
    const first = /^__Host-/i.test(this.name) ? own : [];
    const rank = (token: string): string => (first.includes(token) && idOf(token) ? "~" : "") + idOf(token);
    return all.sort((a, b) => (rank(a) === rank(b) ? 0 : rank(a) > rank(b) ? -1 : 1));
  }

  /** Reports whether a request has a cookie with a session's token, valid or not. */
  hasToken(headers: Headers): boolean {
    const names = [this.name, this.formerName, this.actingName, this.formerActingName];
    const pairs = headers.get("cookie")?.split(/; */) ?? [];
    return pairs.map((pair) => pair.split("=")).some(([name, value]) => value && names.includes(name));
  }

  /** Returns the log index of the browser's last write, from its cookies. */
  index(headers: Headers, cookies: Cookies): string | undefined {
    return valuesOf(this.indexName, headers, cookies).reduce<string | undefined>(later, undefined);
  }
}

const idOf = (token: string): string => /^hfs_([\da-f-]{36})\./.exec(token)?.[1] ?? "";

/**
 * Returns all values of a cookie in a request. `cookies.get` returns only one of them. If that value is not in the
 * request's headers, the application has set it while handling the request. Then only this value is returned.
 */
function valuesOf(name: string, headers: Headers, cookies: Cookies): string[] {
  const value = cookies.get(name)?.value;
  if (value === undefined) {
    return [];
  }
  const pairs = headers.get("cookie")?.split(/; */) ?? [];
  const sent = pairs.filter((pair) => pair.startsWith(`${name}=`)).map((pair) => pair.slice(name.length + 1));
  return (sent.includes(value) ? sent : [value]).filter(Boolean);
}

/**
 * Throws if browsers would reject a cookie with these settings. Browsers reject cookies without an error, so nobody
 * could log in.
 */
function check({ name, path, sameSite, partitioned, maxAge, formerName, domain }: CookieOptions): void {
  const fault = (option: string, value: unknown, rule: string): never => {
    throw new TypeError(`cookie.${option} ${JSON.stringify(value)}: ${rule}`);
  };
  for (const [option, text] of Object.entries({ name, formerName })) {
    if (text !== undefined && !/^[\w.-]{1,64}$/.test(text)) {
      fault(option, text, 'must be up to 64 letters, digits, "-", "_" and "."');
    }
  }
  if (formerName === name) {
    fault("formerName", formerName, "must differ from the current name");
  }
  if (
    domain !== undefined &&
    !/^(?=.{1,253}$)(?:localhost|(?:[a-z\d-]{1,63}\.)+(?!\d+$)[a-z\d-]{1,63})$/.test(domain)
  ) {
    fault("domain", domain, "must be a common parent domain of the hosts, such as example.com");
  }
  if (!/^\/[\x21-\x3a\x3c-\x7e]*$/.test(path!)) {
    fault("path", path, "must begin with / and contain only visible ASCII characters except semicolons");
  }
  if (/^__Host-/i.test(name!) && (domain !== undefined || path !== "/")) {
    fault(
      "name",
      name,
      "browsers reject this name with a domain or path: use one without __Host-, such as __Secure-holdfast",
    );
  }
  if (!["lax", "strict", "none"].includes(sameSite!)) {
    fault("sameSite", sameSite, 'must be "lax", "strict" or "none"');
  }
  if (partitioned && sameSite !== "none") {
    fault("partitioned", partitioned, 'browsers send cookies to frames on other sites only with sameSite: "none"');
  }
  if (!Number.isInteger(maxAge)) {
    fault("maxAge", maxAge, "must be a whole number of seconds");
  }
}
