import { HoldfastError } from "../errors.js";

/** The origins whose pages may send writes with a visitor's cookie: that of the request itself, and the trusted ones. */
export class Origins {
  readonly #trusted: ReadonlySet<string>;

  constructor(trusted: readonly string[] = []) {
    if (!Array.isArray(trusted) || !trusted.every(isOrigin)) {
      throw new TypeError(`trustedOrigins ${JSON.stringify(trusted)}: must be a list such as ["https://app.example.com"]`);
    }
    this.#trusted = new Set(trusted.map((text) => new URL(text).origin));
  }

  /** Throws an error with status 403 if a request is a write from a page of another origin. */
  check(method: string | undefined, head: Headers): void {
    if (isWriteMethod(method) && this.#isUntrusted(head)) {
      const detail = "This write came from a page of another origin, which is not in trustedOrigins.";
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
    return isCrossOrigin(head) && !this.#trusted.has(head.get("origin") ?? "");
  }
}

export const isWriteMethod = (method = ""): boolean => !["GET", "HEAD", "OPTIONS"].includes(method);

const isOrigin = (text: string): boolean => /^https?:\/\/[^*/?#]+\/?$/i.test(text) && URL.canParse(text);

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
