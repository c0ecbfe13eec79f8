import {
  changeable,
  failure,
  keepPrivate,
  sessionHandlers,
  type Application,
  type Browser,
  type BrowserHandler,
} from "@holdfast/node/internal";
import { readable } from "./outage.js";

export type Handler = (request: Request) => Promise<Response>;

/** For `app/api/session/route.ts`: `export const { GET, PATCH, DELETE } = handlers`. */
export interface Handlers {
  GET: Handler;
  PATCH: Handler;
  DELETE: Handler;
}

/** For `app/api/session/refresh/route.ts`: `export const { POST } = refreshHandlers`. */
export interface RefreshHandlers {
  POST: Handler;
}

/** Returns the routes for @holdfast/react. `browser` returns the browser of the current request. */
export function routeHandlers(
  application: Application<any>,
  browser: () => Promise<Browser<any>>,
): Handlers & RefreshHandlers {
  const { GET, PATCH, DELETE, POST } = sessionHandlers(application);
  const serve =
    (handler: BrowserHandler): Handler =>
    async (request) =>
      handler(request, await browser());
  return { GET: serve(GET), PATCH: serve(PATCH), DELETE: serve(DELETE), POST: serve(POST) };
}

export type RouteWrapper = <Asked extends Request, Rest extends unknown[]>(
  handler: (request: Asked, ...rest: Rest) => Response | Promise<Response>,
) => (request: Asked, ...rest: Rest) => Promise<Response>;

/** Returns the function `withSession`. */
export function routeWrapper({ origins }: Application<any>): RouteWrapper {
  return (handler) =>
    async (request, ...rest) => {
      try {
        origins.check(request.method, request.headers);
        const response = changeable(await respond(() => handler(request, ...rest), request));
        keepPrivate(response.headers, { setsCookies: true }); // Next.js adds the cookies later, so assume that there are some
        return response;
      } catch (error) {
        return readable(failure(error), request, "handler");
      }
    };
}

/**
 * Runs a handler, and turns what `redirect`, `notFound`, and the like throw into the response that Next.js would send.
 * Next.js offers no other way to give that response a header.
 */
async function respond(handle: () => Response | Promise<Response>, request: Request): Promise<Response> {
  try {
    return await handle();
  } catch (error) {
    const digest = String((error as { digest?: unknown } | undefined)?.digest);
    const [, Location, status] = /^NEXT_REDIRECT;\w+;(.+);(30\d);$/.exec(digest) ?? [];
    if (Location) return new Response(null, { status: mayBeAction(request) ? 303 : Number(status), headers: { Location } });
    const [, rejection] = /^NEXT_HTTP_ERROR_FALLBACK;(40\d)$/.exec(digest) ?? [];
    if (rejection) return new Response(null, { status: Number(rejection) });
    throw error;
  }
}

/** Reports whether Next.js would redirect a request with 303, so that the browser doesn't send a form again. */
function mayBeAction({ method, headers }: Request): boolean {
  const isForm = /^(application\/x-www-form-urlencoded$|multipart\/form-data)/.test(headers.get("content-type") ?? "");
  return method === "POST" && (isForm || headers.has("next-action"));
}
