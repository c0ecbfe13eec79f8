/** What @holdfast/next shares with ./routes. Any release may change it, so that package requires the exact version. */
export { failure, outcomeOf } from "./adapter/answers.js";
export { Application } from "./adapter/application.js";
export type { Browser, CookieAttributes, Cookies } from "./adapter/browser.js";
export { changeable, keepPrivate } from "./adapter/caches.js";
export type { ConfiguredAttributes, CookieOptions } from "./adapter/cookie.js";
export { checked, isFresh, missingLogin, recent, refusal, type Requirements, type StepUp } from "./adapter/requirements.js";
export { sessionHandlers, type BrowserHandler, type SessionHandlers } from "./adapter/handlers.js";
export type { WebOptions } from "./adapter/options.js";
export { isNavigation, type OriginOption } from "./adapter/origin.js";
export { HeaderCookies } from "./routes/cookies.js";
export { headersOf } from "./routes/node-request.js";
export { reply } from "./routes/middleware.js";
export { allRoutes } from "./routes/all-routes.js";
export { browserOf } from "./routes/browsers.js";
