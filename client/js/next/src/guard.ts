import {
  checked,
  failure,
  missingLogin,
  refusal,
  reply,
  type BrowserOf,
  type Requirements,
} from "@holdfast/node/internal";
import type { Session } from "@holdfast/node";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { NextOptions, SignInPath } from "./options.js";
import { isNavigation, readable } from "./outage.js";
import { removeBasePath, signInAddress, stepUpAddress, wholeAddress } from "./return-path.js";

/** Returns a handler that rejects some requests, and passes the others on to `handler`. */
export interface Guard {
  /** For route handlers and `proxy.ts`. */
  <Asked extends Request, Rest extends unknown[], Answer extends Response | void>(
    handler: (request: Asked, ...rest: Rest) => Answer | Promise<Answer>,
  ): (request: Asked, ...rest: Rest) => Promise<Answer | Response>;
  /** For API routes of the Pages Router. */
  <Asked extends IncomingMessage, Answer extends ServerResponse>(
    handler: (request: Asked, response: Answer) => unknown,
  ): (request: Asked, response: Answer) => Promise<void>;
}

/** The pages for a login. */
export interface LoginPaths {
  signInPath: SignInPath;
  stepUpPath: SignInPath;
}

export function guardOf(
  browserOf: BrowserOf<any>,
  paths: LoginPaths,
  requirements: Requirements,
  consistency: NextOptions["consistency"],
): Guard {
  checked(requirements);
  /** Returns the response to a request that is rejected. `session` is null if nobody is signed in. */
  const refuse = async (request: Request | IncomingMessage): Promise<[Response | undefined, Session | null]> => {
    try {
      const cookies = new Headers(); // a write deletes the cookie of an ended impersonation
      const browser = browserOf(request, cookies);
      browser.checkOrigin(request.method);
      const { session } = await browser.read({ consistency });
      const refused = refusal(session, requirements);
      cookies.getSetCookie().forEach((line) => refused?.headers.append("Set-Cookie", line));
      return [refused, session];
    } catch (error) {
      return [readable(failure(error), request, "check"), null];
    }
  };
  const guard =
    (handler: (...call: any[]) => unknown) =>
    async (request: Request | IncomingMessage, ...rest: unknown[]): Promise<unknown> => {
      const [refused, session] = await refuse(request);
      if (!refused) return handler(request, ...rest);
      if (!(request.headers instanceof Headers)) return reply(rest[0] as ServerResponse, refused);
      const asked = request as Request;
      if ((session ? session.act : refused.status !== 401) || !isNavigation(asked)) return refused;
      const needed = session?.user_id ? missingLogin(session, requirements) : undefined;
      const from = returnTo(asked);
      const address = needed ? stepUpAddress(paths.stepUpPath, needed, from) : signInAddress(paths.signInPath, from);
      const response = redirect(asked, address);
      refused.headers.getSetCookie().forEach((line) => response.headers.append("Set-Cookie", line));
      return response;
    };
  return guard as Guard;
}

/** Returns the path to open after the login: the requested page, or the page with the form that was sent. */
export function returnTo({ method, url, headers }: Request): string {
  const page = method === "GET" || method === "HEAD" ? url : (headers.get("referer") ?? "/");
  const { pathname, search } = URL.canParse(page) ? new URL(page) : new URL("http://here.invalid/");
  return removeBasePath(pathname) + search;
}

/** Redirects the browser. Next.js accepts no relative address in proxy.ts. */
function redirect({ headers, url }: Request, address: string): Response {
  const Location = wholeAddress(address, headers, new URL(url));
  return new Response(null, { status: 303, headers: { Location, "Cache-Control": "no-store" } });
}
