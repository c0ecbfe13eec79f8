import { problem } from "../adapter/answers.js";
import type { Application } from "../adapter/application.js";
import { sessionHandlers } from "../adapter/handlers.js";
import { browserOf } from "./browsers.js";
import type { Handler } from "./node-handler.js";

/**
 * Returns one handler for all routes that @holdfast/react calls. A path that ends with `/refresh` refreshes the
 * session.
 */
export function allRoutes(application: Application<any>): Handler {
  const { GET, PATCH, DELETE, POST } = sessionHandlers(application);
  const session = new Map(Object.entries({ GET, HEAD: GET, PATCH, DELETE }));
  const refresh = new Map(Object.entries({ POST }));
  return async (request) => {
    const routes = /\/refresh\/?$/.test(new URL(request.url).pathname) ? refresh : session;
    const handler = routes.get(request.method);
    if (!handler) {
      return problem(405, "method_not_allowed", undefined, { Allow: [...routes.keys()].join(", ") });
    }
    const cookies = new Headers();
    const answer = await handler(request, browserOf(application, request, cookies));
    cookies.forEach((cookie) => answer.headers.append("Set-Cookie", cookie));
    return answer;
  };
}
