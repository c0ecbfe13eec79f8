import type { ServerResponse } from "node:http";

/** Tells caches that a response depends on the session, or sets its cookies. A cache that ignores `Vary` may still share it. */
export function keepPrivate(head: Headers | ServerResponse, setsCookies: boolean): void {
  merge(head, "Vary", "Cookie");
  if (setsCookies) {
    merge(head, "Cache-Control", 'no-cache="Set-Cookie"');
  }
}

/** Adds an element to a header that is a list. The result is one line, because some middleware reads only one. */
function merge(head: Headers | ServerResponse, name: string, element: string): void {
  const list = "getHeader" in head ? [head.getHeader(name) ?? []].flat().join(", ") : (head.get(name) ?? "");
  const has = list.split(",").some((each) => ["*", element.toLowerCase()].includes(each.trim().toLowerCase()));
  const merged = has ? list : list ? `${list}, ${element}` : element;
  "getHeader" in head ? head.setHeader(name, merged) : head.set(name, merged);
}

const watched = new WeakSet<ServerResponse>();

/**
 * Calls `keepPrivate` just before the headers are written, because the application or its middleware may replace them
 * until then. `cookie` is the beginning of the names of the session's cookies.
 */
export function keepPrivateWhenSent(response: ServerResponse, cookie: string): void {
  if (watched.has(response) || !response.writeHead) {
    return;
  }
  watched.add(response);
  const writeHead = response.writeHead as (...all: unknown[]) => ServerResponse;
  response.writeHead = (...all: unknown[]) => {
    const given = all.at(-1);
    if (typeof given === "object" && given && !Array.isArray(given)) {
      Object.entries(all.pop() as object).forEach(([name, value]) => response.setHeader(name, value));
    }
    const cookies = [response.getHeader("Set-Cookie") ?? []].flat();
    keepPrivate(response, cookies.some((line) => String(line).startsWith(cookie)));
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
