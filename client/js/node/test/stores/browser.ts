/** Answers requests: a server, or the handler of a framework. */
export type Site = (request: Request) => Promise<Response>;

/**
 * A browser that stores cookies, and does not follow redirects. It can send requests to several processes of a site.
 */
export class Browser {
  readonly #cookies = new Map<string, string>();

  get cookie(): string {
    return Array.from(this.#cookies, ([name, value]) => `${name}=${value}`).join("; ");
  }

  /**
   * Returns another browser with the same cookies, for an attacker who has stolen them, or for a concurrent request.
   */
  copy(): Browser {
    const copy = new Browser();
    this.#cookies.forEach((value, name) => copy.#cookies.set(name, value));
    return copy;
  }

  /**
   * Sends a request. With a body, it is a POST of a form (URLSearchParams) or of JSON. `more` can set another method
   * and further headers.
   */
  async ask(
    site: Site,
    url: string,
    body?: object,
    more: { method?: string; headers?: object } = {},
  ): Promise<Response> {
    const form = body instanceof URLSearchParams;
    const type = form ? "application/x-www-form-urlencoded" : "application/json";
    const own: object = "Origin" in (more.headers ?? {}) ? {} : { Origin: new URL(url).origin, "Sec-Fetch-Site": "same-origin" };
    const headers = { Cookie: this.cookie, "Content-Type": type, ...own, ...more.headers };
    const post = body && { method: "POST", body: form ? body : JSON.stringify(body) };
    const { method = post?.method } = more;
    const response = await site(new Request(url, { redirect: "manual", ...post, method, headers }));
    for (const cookie of response.headers.getSetCookie()) {
      const [, name, value, attributes] = /^([^=]+)=([^;]*)(.*)$/.exec(cookie)!;
      /max-age=0|expires=Thu, 01 Jan 1970/i.test(attributes!)
        ? this.#cookies.delete(name!)
        : this.#cookies.set(name!, value!);
    }
    return response;
  }
}
