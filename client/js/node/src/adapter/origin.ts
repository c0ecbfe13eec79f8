import { HoldfastError } from "../errors.js";

export interface OriginOption {
  /**
   * Accepts this write from every origin, in this call and the request's later ones. Use it only in a `form_post` or
   * SAML callback, after you have checked its state or assertion.
   */
  anyOrigin?: boolean | undefined;
}

const IF_YOURS =
  "If the page is yours, list its origin in trustedOrigins, or have your proxy pass on Host with its port.";

/** Returns the warning for a WebSocket from a page of another origin. */
export const foreignSocketWarning = (head: Headers): string =>
  `a WebSocket from another origin got no session (${originAndHost(head)}). ${IF_YOURS}`;

/** Quotes the headers that didn't match. Anybody can send them, and an app may put the message into a page or a log. */
function originAndHost(head: Headers): string {
  const quoted = (name: string): string =>
    `${name} "${(head.get(name) ?? "").slice(0, 100).replace(/[^\w.:/[\], -]/g, "?")}"`;
  return ["Origin", "Host", ...(head.has("x-forwarded-host") ? ["X-Forwarded-Host"] : [])].map(quoted).join(", ");
}

/** The origins whose pages may send writes with a visitor's cookie: that of the request itself, and the trusted ones. */
export class Origins {
  readonly #trusted: ReadonlySet<string>;

  constructor(trusted: readonly string[] = []) {
    if (!Array.isArray(trusted) || !trusted.every(isOrigin)) {
      throw new TypeError(`trustedOrigins ${JSON.stringify(trusted)}: must be a list such as ["https://app.example.com"]`);
    }
    // For an app's own scheme, `URL.origin` is "null", which every sandboxed frame sends.
    const asSent = (text: string): string => (/^https?:/i.test(text) ? new URL(text).origin : text.replace(/\/+$/, ""));
    this.#trusted = new Set(trusted.map((text) => asSent(text).toLowerCase()));
  }

  /** Throws an error with status 403 if a request is a write from a page of another origin. */
  check(method: string, head: Headers): void {
    // Another origin's read has Origin too. But only a POST needs no preflight, and browsers give each POST a length.
    const mayBeRead = method === "unknown" && !head.has("content-length") && !head.has("transfer-encoding");
    if (isWrite(method, head) && !mayBeRead && !opensSocket(head) && this.#isUntrusted(head)) {
      const detail =
        `This write came from a page of another origin (${originAndHost(head)}). ${IF_YOURS} ` +
        "A login callback that checks its own state can pass { anyOrigin: true } to auth or signIn instead.";
      throw new HoldfastError({ code: "cross_origin", status: 403, detail });
    }
  }

  /**
   * Reports whether an untrusted page has caused a request other than by a link or a redirect. It's for callers that
   * don't know the method: a navigation without Origin is a GET, because browsers send that header with every POST.
   */
  mayBeForged(head: Headers): boolean {
    const isLink = head.get("sec-fetch-mode") === "navigate" && !head.has("origin");
    return !isLink && this.#isUntrusted(head);
  }

  #isUntrusted(head: Headers): boolean {
    return isCrossOrigin(head) && !this.#trusted.has(head.get("origin")?.toLowerCase() ?? "");
  }
}

/**
 * Reports whether a request may change something. A WebSocket may, because its page can send messages. If the method is
 * "unknown", Origin decides: browsers send it with every write, and with no read of their own origin.
 */
export const isWrite = (method: string, head: Headers): boolean =>
  opensSocket(head) || (method === "unknown" ? head.has("origin") : !["GET", "HEAD", "OPTIONS"].includes(method));

/** Reports whether a request is a WebSocket's handshake. Over HTTP/2, that has no Upgrade. */
export const opensSocket = (head: Headers): boolean =>
  /websocket/i.test(head.get("upgrade") ?? "") || head.has("sec-websocket-version");

/** Reports whether the browser will show the response as a page. Over plain HTTP, it sends no Sec-Fetch-Mode. */
export function isNavigation(head: Headers): boolean {
  const mode = head.get("sec-fetch-mode");
  return mode ? mode === "navigate" : (head.get("accept")?.includes("text/html") ?? false);
}

const isOrigin = (text: string): boolean =>
  /^[a-z][a-z\d+.-]*:\/\/[^\s*/\\?#@]+\/*$/i.test(text) && URL.canParse(text) && new URL(text).port !== "0";

/**
 * Reports whether a page of another origin has caused this request. Browsers say so in Sec-Fetch-Site. Old browsers
 * send only Origin, and so do all browsers over http to another machine. A client that sends neither header is no
 * browser. Only writes need this check, because a page of another origin cannot read the response to a GET.
 */
export function isCrossOrigin(head: Headers): boolean {
  const site = head.get("sec-fetch-site");
  if (site) {
    return site !== "same-origin" && site !== "none";
  }
  const origin = head.get("origin");
  if (!origin) {
    return false;
  }
  // Each proxy may append a host, so the first one is the host that the browser has requested. Compare parsed URLs,
  // because some proxies add the default port, which browsers omit.
  const host = (head.get("x-forwarded-host") ?? head.get("host") ?? "").split(",")[0]!.trim();
  const here = `${origin.split(":")[0]}://${host}`;
  return !URL.canParse(origin) || !URL.canParse(here) || new URL(origin).host !== new URL(here).host;
}
