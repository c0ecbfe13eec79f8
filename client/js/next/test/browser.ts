/**
 * A browser for tests, and a replacement for `next/headers`, because the real module only works in a running Next.js
 * application. vitest.config.ts selects the replacement. The tests of examples/next-shop use the real module.
 */
import { AsyncLocalStorage } from "node:async_hooks";

interface Cookie {
  name: string;
  value: string;
  maxAge?: number;
  httpOnly?: boolean;
  secure?: boolean;
  sameSite?: string;
  path?: string;
}

interface Served {
  browser: Browser;
  headers: Headers;
  /** Whether a page is being rendered. It can read cookies, but not set them. */
  rendering: boolean;
}

const served = new AsyncLocalStorage<Served>();
const current = (): Served => {
  const now = served.getStore();
  if (!now) throw new Error("`cookies` was called outside a request scope");
  return now;
};

export const headers = async (): Promise<Headers> => current().headers;

export const cookies = async () => {
  const { browser, rendering } = current();
  return {
    get: (name: string) => browser.cookies.get(name),
    getAll: () => [...browser.cookies.values()],
    set(...set: [Cookie] | [name: string, value: string, attributes: Omit<Cookie, "name" | "value">]): void {
      if (rendering) throw new Error("Cookies can only be modified in a Server Action or Route Handler.");
      const cookie = set.length === 1 ? set[0] : { name: set[0], value: set[1], ...set[2] };
      if (cookie.maxAge === 0) browser.cookies.delete(cookie.name);
      else browser.cookies.set(cookie.name, cookie);
    },
    delete: (which: string | Pick<Cookie, "name">) => void browser.cookies.delete(typeof which === "string" ? which : which.name),
  };
};

export class Browser {
  readonly cookies: Map<string, Cookie> = new Map();
  readonly #headers: Record<string, string>;

  constructor(
    headers: Record<string, string> = { "user-agent": "Firefox/150.0", "x-forwarded-for": "203.0.113.1, 192.0.2.7" },
  ) {
    this.#headers = headers;
  }

  /** Runs `work` like a server action or a route handler that this browser has called. */
  act<T>(work: () => T): T {
    return served.run({ browser: this, headers: new Headers(this.#headers), rendering: false }, work);
  }

  /** Runs `work` like the rendering of a page for this browser. */
  render<T>(work: () => T): T {
    return served.run({ browser: this, headers: new Headers(this.#headers), rendering: true }, work);
  }

  /** Calls a route handler like a script in a page of the same origin. */
  fetch(
    handler: (request: Request) => Promise<Response>,
    query = "",
    init: { method?: string; headers?: HeadersInit; body?: unknown } = {},
  ): Promise<Response> {
    const headers = new Headers({ ...this.#headers, "sec-fetch-site": "same-origin" });
    new Headers(init.headers).forEach((value, name) => headers.set(name, value));
    const request = new Request(`https://shop.example/api/session${query}`, {
      ...init,
      headers,
      body: JSON.stringify(init.body),
    });
    return this.act(() => handler(request));
  }
}
