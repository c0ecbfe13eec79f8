/**
 * The code that all adapters for web frameworks share. It depends only on the headers and cookies of a request. The
 * adapter for Next.js is the package @holdfast/next; those for other frameworks use ../routes.
 */
export { failure } from "./answers.js";
export { Application } from "./application.js";
export type { Browser, CookieAttributes, Cookies } from "./browser.js";
export { changeable, keepPrivate } from "./caches.js";
export type { ConfiguredAttributes, CookieOptions } from "./cookie.js";
export { checked, isFresh, missingLogin, recent, refusal, type Requirements, type StepUp } from "./requirements.js";
export { sessionHandlers, type BrowserHandler, type SessionHandlers } from "./handlers.js";
export type { WebOptions } from "./options.js";
export { HeaderCookies } from "../routes/cookies.js";
export { reply } from "../routes/middleware.js";
export { allRoutes } from "../routes/all-routes.js";
export { browsersOf, type BrowserOf } from "../routes/browsers.js";
