// The options of `createLogin`, and their checks.
import type { ProviderTokens } from "@holdfast/node";
import type { NextSessions } from "../holdfast.js";
import { signInPathOf, type SignInPath } from "../options.js";

/** The options are checked when a route uses them, so they may be undefined during `next build`. */
export interface LoginOptions {
  /** The address that browsers see, with any `basePath`. The provider returns them to `/login/callback` below it. */
  appUrl: string | undefined;
  /** Needs HTTPS, unless the provider is on this machine. */
  issuer: string | undefined;
  clientId: string | undefined;
  /** Pass null if the provider has given your app no secret. HOLDFAST_KEY must then be set. */
  clientSecret: string | null | undefined;
  /**
   * More parameters for the provider, such as `scope` (default: "openid email") or `audience`. Those without a value
   * are left out. A `prompt` replaces "login". A visitor can change them, so check the claims in `accept`.
   */
  authorizationParameters?:
    | AuthorizationParameters
    | ((request: Request) => AuthorizationParameters | Promise<AuthorizationParameters>)
    | undefined;
  /**
   * Lets the user in with `signIn` or `stepUp`. To reject the login, redirect or throw before that: the result is
   * ignored. The default admits everyone whom the provider knows:
   * `isStepUp ? stepUp(auth) : signIn({ user_id: auth.subject, auth })`.
   */
  accept?: ((login: Login) => unknown) | undefined;
  /**
   * Default: true. Turn this off for single sign-on, or for a provider without `auth_time`. The cost: a lost device
   * stays logged in at the provider, so one click on "Log in" undoes "log out everywhere".
   */
  alwaysAskForPassword?: boolean | undefined;
}

export type AuthorizationParameters = Record<string, string | null | undefined>;

/** A login that has passed all checks. */
export interface Login {
  /** The claims of the ID token. */
  claims: { iss: string; sub: string; [claim: string]: unknown };
  /** What `signIn` and `stepUp` store of the claims. */
  auth: { issuer: string; subject: string; method: string; time?: string; sid?: string; acr?: string; amr?: string[] };
  /** The argument for `setProviderTokens`. */
  tokens: ProviderTokens & { id_token: string };
  /** Whether a page has asked for a newer or stronger login, and the session's own user has now given one. */
  isStepUp: boolean;
  /** The path below `appUrl` that the browser opens next, unless `accept` redirects. */
  returnTo: string;
}

/** The options after their checks. */
export interface Settings {
  /** Has no slash at its end. */
  appUrl: string;
  home: string;
  redirectUri: string;
  signInPath: SignInPath;
  issuer: URL;
  clientId: string;
  clientSecret: string | undefined;
  /** Signs the nonce. */
  key: string;
  alwaysAsks: boolean;
}

const thisMachine = /^((.+\.)?localhost|127(\.\d+){3}|\[::1\])$/;

/** Throws an error that names the first option that is missing or wrong. */
export function settingsOf(sessions: NextSessions<object>, options: LoginOptions): Settings {
  const appUrl = requiredUrl("appUrl", options.appUrl).replace(/\/+$/, "");
  const issuer = new URL(requiredUrl("issuer", options.issuer));
  // openid-client trusts the connection, and doesn't check the ID token's signature.
  if (issuer.protocol === "http:" && !thisMachine.test(issuer.hostname)) {
    const exception = "unless its host is localhost, *.localhost, or a loopback address";
    throw new TypeError(`createLogin: issuer needs https://, ${exception}`);
  }
  const clientId = required("clientId", options.clientId);
  const clientSecret = options.clientSecret === null ? undefined : required("clientSecret", options.clientSecret);
  return {
    appUrl,
    home: `${appUrl}/`,
    redirectUri: `${appUrl}/login/callback`,
    signInPath: signInPathOf(sessions),
    issuer,
    clientId,
    clientSecret,
    key: clientSecret ?? required("HOLDFAST_KEY", process.env.HOLDFAST_KEY),
    alwaysAsks: options.alwaysAskForPassword !== false,
  };
}

function required(name: string, value: string | undefined): string {
  if (!value) throw new TypeError(`createLogin: ${name} is not set`);
  return value;
}

function requiredUrl(name: string, value: string | undefined): string {
  const url = required(name, value);
  if (!/^https?:\/\/[^/]/.test(url) || !URL.canParse(url)) {
    throw new TypeError(`createLogin: ${name} must be an address that begins with https:// or http://`);
  }
  return url;
}

/** The parameters on which the callback's checks depend. */
const reserved = [
  "client_id", "redirect_uri", "response_type", "response_mode", "state", "nonce", "code_challenge",
  "code_challenge_method", "request", "request_uri", "max_age", "acr_values",
];

/** Returns the app's own parameters for the provider, without the empty ones. */
export async function extraParameters(request: Request, options: LoginOptions): Promise<Record<string, string>> {
  const { authorizationParameters: given = {} } = options;
  const parameters = typeof given === "function" ? await given(request) : given;
  const entries = Object.entries(parameters).filter((entry): entry is [string, string] => !!entry[1]);
  for (const [name] of entries) {
    if (reserved.includes(name)) throw new TypeError(`createLogin: authorizationParameters can't set ${name}`);
  }
  return Object.fromEntries(entries);
}
