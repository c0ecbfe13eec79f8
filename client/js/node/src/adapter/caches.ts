import type { ServerResponse } from "node:http";

/**
 * Tells caches that a response depends on the session. Many CDNs ignore `Vary`, so a response for a browser with a
 * session is also `private`, unless its handler has decided who may cache it.
 */
export function keepPrivate(
  head: Headers | ServerResponse,
  { hasToken, setsCookies }: { hasToken?: boolean; setsCookies: boolean },
): void {
  merge(head, "Vary", "Cookie");
  const directives = listOf(head, "Cache-Control").split(",");
  const isDecided = directives.some((each) => /^(public|no-store|s-maxage=.*)$/i.test(each.trim()));
  if ((hasToken || setsCookies) && !isDecided) {
    merge(head, "Cache-Control", "private");
  }
  if (setsCookies) {
    merge(head, "Cache-Control", 'no-cache="Set-Cookie"');
  }
}

const listOf = (head: Headers | ServerResponse, name: string): string =>
  "getHeader" in head ? [head.getHeader(name) ?? []].flat().join(", ") : (head.get(name) ?? "");

/** Adds an element to a header that is a list. The result is one line, because some middleware reads only one. */
function merge(head: Headers | ServerResponse, name: string, element: string): void {
  const list = listOf(head, name);
  const has = list.split(",").some((each) => ["*", element.toLowerCase()].includes(each.trim().toLowerCase()));
  const merged = has ? list : list ? `${list}, ${element}` : element;
  "getHeader" in head ? head.setHeader(name, merged) : head.set(name, merged);
}

/** The cookies for which each response is watched. An application may have several, such as one for its staff. */
const watched = new WeakMap<ServerResponse, Set<string>>();

/**
 * Calls `keepPrivate` just before the headers are written, because the application or its middleware may replace them
 * until then. `cookie` is the beginning of the names of the session's cookies.
 */
export function keepPrivateWhenSent(response: ServerResponse, cookie: string, hasToken: boolean): void {
  const names = watched.get(response) ?? new Set<string>();
  if (names.has(cookie) || !response.writeHead) {
    return;
  }
  watched.set(response, names.add(cookie));
  const writeHead = response.writeHead as (...all: unknown[]) => ServerResponse;
  response.writeHead = (...all: unknown[]) => {
    const given = all.at(-1);
    if (typeof given === "object" && given && !Array.isArray(given)) {
      Object.entries(all.pop() as object).forEach(([name, value]) => response.setHeader(name, value));
    }
    const cookies = [response.getHeader("Set-Cookie") ?? []].flat();
    keepPrivate(response, { hasToken, setsCookies: cookies.some((line) => String(line).startsWith(cookie)) });
    return writeHead.apply(response, all);
  };
}

/** Returns a response whose headers can be changed. Those of `fetch` and `Response.redirect` can't. */
export function changeable(response: Response): Response {
  try {
    response.headers.delete("holdfast-probe");
    return response;
  } catch {
    return new Response(response.body, response);
  }
}
