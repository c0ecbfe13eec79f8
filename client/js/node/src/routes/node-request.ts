import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import type { Connection } from "../adapter/proxies.js";

/** A request of Node.js, with the properties that Express and its body parsers add. */
type NodeRequest = IncomingMessage & {
  /** The whole path. `url` lacks the prefix at which a router is mounted. */
  originalUrl?: string;
  protocol?: string;
  ip?: string;
  app?: { get?(setting: "trust proxy fn"): ((address: string | undefined, hop: number) => boolean) | undefined };
  body?: unknown;
};

/**
 * Returns the headers of a request. X-Forwarded-For and X-Forwarded-Host contain the address and host of the browser.
 * With Express, its setting `trust proxy` determines them. Otherwise the headers of the closest proxy are trusted, as
 * in Next.js. Without a proxy, the address is that of the socket.
 */
export function headersOf(request: Request | IncomingMessage): Headers {
  if (request.headers instanceof Headers) {
    // A request that never crossed the network, such as one of SvelteKit's `event.fetch`, has its host only in its URL.
    const { headers, url } = request as Request;
    return headers.has("host") ? headers : new Headers([...headers, ["host", new URL(url).host]]);
  }
  const { headers, socket, ip, app } = request as NodeRequest;
  // HTTP/2, which Vite uses over https, has pseudo-headers whose names begin with a colon. `:authority` replaces Host.
  const all = new Headers(Object.entries(headers as Record<string, string>).filter(([name]) => !name.startsWith(":")));
  const authority = headers[":authority"];
  if (authority) {
    all.set("host", String(authority));
  }
  const address = ip ?? all.get("x-forwarded-for") ?? socket.remoteAddress;
  if (address) {
    all.set("x-forwarded-for", address);
  }
  const host = all.get("x-forwarded-host")?.split(",")[0]!.trim();
  if (!host || app?.get?.("trust proxy fn")?.(socket.remoteAddress, 0) === false) {
    all.delete("x-forwarded-host");
  } else {
    all.set("x-forwarded-host", host);
  }
  return all;
}

/** The property in which `toRequest` passes on the connection. The symbol is the same in every copy of this package. */
const original = Symbol.for("@holdfast/node connection");

/** Returns the connection on which a request arrived. */
export function connectionOf(request: Request | IncomingMessage): Connection {
  if (request.headers instanceof Headers) {
    return (request as { [original]?: Connection })[original] ?? { forwardedFor: request.headers.get("x-forwarded-for") };
  }
  const { socket, headers } = request as IncomingMessage;
  return { address: socket?.remoteAddress, forwardedFor: headers["x-forwarded-for"]?.toString() };
}

/**
 * Converts a request of Node.js to a `Request`. Returns undefined if that is impossible: for TRACE, or an invalid host.
 */
export function toRequest(request: IncomingMessage): Request | undefined {
  const { method, url, originalUrl = url, socket, protocol } = request as NodeRequest;
  const headers = headersOf(request);
  const forwarded = headers.get("x-forwarded-proto")?.split(",")[0]!.trim();
  const scheme = protocol ?? forwarded ?? ((socket as TLSSocket).encrypted ? "https" : "http");
  const host = headers.get("x-forwarded-host") ?? headers.get("host") ?? "localhost";
  const body = method === "GET" || method === "HEAD" ? undefined : bodyOf(request);
  try {
    const converted = new Request(`${scheme}://${host}${originalUrl}`, { method, headers, body, duplex: "half" });
    return Object.assign(converted, { [original]: connectionOf(request) });
  } catch {
    return undefined;
  }
}

/**
 * Returns the body as a stream, or encodes it again if a body parser has already read it. If the handler stops reading
 * early, the connection stays open for the response.
 */
function bodyOf(request: NodeRequest): RequestInit["body"] {
  if (!request.readableDidRead) {
    return request.iterator({ destroyOnReturn: false });
  }
  const { body } = request;
  return typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body);
}
