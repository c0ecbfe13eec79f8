import {
  changeable,
  failure,
  keepPrivate,
  sessionHandlers,
  type Application,
  type Browser,
  type BrowserHandler,
} from "@holdfast/node/adapter";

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
        const response = changeable(await handler(request, ...rest));
        keepPrivate(response.headers, { setsCookies: true }); // Next.js adds the cookies later, so assume that there are some
        return response;
      } catch (error) {
        return failure(error);
      }
    };
}
