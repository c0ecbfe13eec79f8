/**
 * Login at an OpenID Connect provider, such as Auth0 or Keycloak. Only this entry point needs openid-client 6.
 *
 * To follow a browser, read login.ts, callback.ts, and logout.ts. The URLs and cookies must not change: logins in
 * progress depend on them, and apps' own logins share these cookies.
 */
import type { Handler } from "../handlers.js";
import type { NextSessions } from "../holdfast.js";
import { callbackHandler } from "./callback.js";
import { loginHandler } from "./login.js";
import { logoutHandler } from "./logout.js";
import type { LoginOptions } from "./options.js";
import { Provider } from "./provider.js";

export type { AuthorizationParameters, Login, LoginOptions } from "./options.js";
export { problems } from "./responses.js";

/** Each handler is a whole route: `export { loginHandler as GET } from "@/lib/login"`. */
export interface LoginHandlers {
  /**
   * GET, at `/login` or below it: sends the browser to the provider. If this route is the `signInPath`, it shows a plain
   * page instead after a failed login, and with single sign-on, in a browser that has been logged in before.
   */
  loginHandler: Handler;
  /** GET, at `/login/callback`: calls `accept`. A failed login leads to `signInPath`, with one of the `problems`. */
  callbackHandler: Handler;
  /** POST: ends the session, and then the login at the provider. GET: shows a button that sends the POST. */
  logoutHandler: Handler;
}

/** Creates the routes of a login. Call it once, with the result of `createHoldfast`. */
export function createLogin<Data extends object>(sessions: NextSessions<Data>, options: LoginOptions): LoginHandlers {
  const provider = new Provider();
  return {
    loginHandler: loginHandler(sessions, options, provider),
    callbackHandler: callbackHandler(sessions, options, provider),
    logoutHandler: logoutHandler(sessions, options, provider),
  };
}
