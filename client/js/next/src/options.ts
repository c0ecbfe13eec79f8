import type { AnyData } from "@holdfast/node";
import type { WebOptions } from "@holdfast/node/internal";

export type SignInPath = string | ((returnTo: string) => string);

// A shared symbol also works if an application loads both builds of this package.
const signInKey = Symbol.for("holdfast.signInPath");

/** Returns a hidden member for the result of `createHoldfast`, from which `createLogin` learns the sign-in page. */
export const withSignInPath = (path: SignInPath): object => ({ [signInKey]: path });

export const signInPathOf = (sessions: object): SignInPath => Reflect.get(sessions, signInKey) ?? "/login";

/**
 * The options of a Next.js application. Set the addresses of the nodes and the service key in the environment variables
 * HOLDFAST_ADDR and HOLDFAST_KEY, rather than here.
 */
export interface NextOptions<Data extends object = AnyData> extends WebOptions<Data> {
  /**
   * The page to which `protect` and `proxy` send signed-out visitors: a path below the `basePath` of next.config.js, or
   * an address on another domain. They append the path that the visitor wanted, as `?return_to=`. If your page expects
   * another parameter, pass a function: `(path) => "/signin?" + new URLSearchParams({ callbackUrl: path })`. Default:
   * "/login".
   */
  signInPath?: SignInPath | undefined;
  /**
   * The page to which signed-in users are sent when a page needs a newer or stronger login. It gets the parameters
   * `max_age` and `acr_values`, too, which `loginParameters` reads. Default: `signInPath`. Set it if that page sends
   * signed-in users away.
   */
  stepUpPath?: SignInPath | undefined;
  /**
   * How `auth`, `protect`, the guards, and the proxies read the session. Use "strong" if another backend changes
   * sessions too: the next page then sees each change, but needs the cluster's leader. Default: "local".
   */
  consistency?: "local" | "strong" | undefined;
}
