import type { IncomingMessage, ServerResponse } from "node:http";
import type { Application } from "../adapter/application.js";
import type { Browser } from "../adapter/browser.js";
import { keepPrivateWhenSent } from "../adapter/caches.js";
import { isWriteMethod } from "../adapter/origin.js";
import { HeaderCookies } from "./cookies.js";
import { connectionOf, headersOf } from "./node-request.js";

/**
 * Returns the browser that has sent a request. Its cookies are set in `response`. Without a response, none can be set.
 */
export type BrowserOf<Data extends object> = (
  request: Request | IncomingMessage,
  response?: ServerResponse | Headers,
) => Browser<Data>;

/** Returns a function that reads cookies from the headers of a `Request`, or of an `IncomingMessage` of Node.js. */
export function browsersOf<Data extends object>(application: Application<Data>): BrowserOf<Data> {
  return (request, response) => browserOf(application, request, response);
}

/** The cookies that the application has set for each request. Later calls for the same request read them. */
const changed = new WeakMap<object, Map<string, string>>();

/** Returns the browser of a request. `address` is the visitor's, if the framework knows it. */
export function browserOf<Data extends object>(
  application: Application<Data>,
  request: Request | IncomingMessage,
  response: ServerResponse | Headers | undefined,
  { address, isAnswered }: { address?: string | undefined; isAnswered?: boolean } = {},
): Browser<Data> {
  const headers = headersOf(request);
  const cookies = changed.get(request) ?? new Map<string, string>();
  changed.set(request, cookies);
  // Express adds the response to its request.
  const outgoing = response instanceof Headers ? undefined : (response ?? (request as { res?: ServerResponse }).res);
  if (outgoing) {
    keepPrivateWhenSent(outgoing, application.cookie.name, application.cookie.hasToken(headers));
  }
  const connection = { ...connectionOf(request), ...(address && { address }) };
  const isWrite = isWriteMethod(request.method);
  const arrival = { request, connection, isWrite, isAnswered: isAnswered || outgoing?.headersSent };
  const shown = address ? new Headers([...headers, ["x-forwarded-for", address]]) : headers;
  const answer = response ?? (isWrite ? outgoing : undefined); // `auth` deletes the cookie of an ended impersonation
  return application.browser(shown, Object.assign(new HeaderCookies(headers, cookies, answer), { arrival }));
}
