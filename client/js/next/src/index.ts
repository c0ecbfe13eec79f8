export { createHoldfast, type NextSessions, type SignedIn } from "./holdfast.js";
export type { Handler, Handlers, RefreshHandlers } from "./handlers.js";
export type { RouteWrapper } from "./wrapper.js";
export type { NextOptions } from "./options.js";
export type { Guard } from "./guard.js";
export { loginParameters, returnPath } from "./return-path.js";
export type { Proxy } from "./proxy.js";
export type { ProviderTokens } from "@holdfast/node";
export { HoldfastError, SessionInvalidError, UnavailableError, VersionConflictError } from "@holdfast/node";
