import { loginParameters, returnPath, type ProviderTokens } from "@holdfast/next";
import { cookies } from "next/headers";
import { unstable_rethrow } from "next/navigation";
import { createHmac } from "node:crypto";
import * as oidc from "openid-client";
import { auth, signOut } from "./session";

// Login with any OpenID Connect provider, such as Auth0 or Keycloak. SHOP_URL ends with the basePath of next.config.js, if
// there is one, because Next.js does not add it to redirects of route handlers.
const { SHOP_URL, LOGIN_ISSUER, LOGIN_CLIENT_ID, LOGIN_CLIENT_SECRET } = process.env;
const redirectUri = `${SHOP_URL}/login/callback`;
const provider = () =>
  oidc.discovery(new URL(LOGIN_ISSUER!), LOGIN_CLIENT_ID!, LOGIN_CLIENT_SECRET, undefined, {
    execute: LOGIN_ISSUER!.startsWith("http:") ? [oidc.allowInsecureRequests] : [], // for a provider on this machine
  });

/**
 * Makes every login ask for the password. Turn this off for single sign-on, or for a provider without `auth_time`.
 * The cost: a lost device stays logged in at the provider, so one click on "Log in" undoes "log out everywhere".
 */
const ALWAYS_ASK_FOR_PASSWORD: boolean = true;
const clockSkewSeconds = 10;

/** The nonce signs the time of the attempt, so a thief can't backdate it in the cookie. */
const nonceFor = (verifier: string, began: number): string =>
  createHmac("sha256", LOGIN_CLIENT_SECRET || process.env.HOLDFAST_KEY!)
    .update(JSON.stringify([verifier, began]))
    .digest("base64url");

/** A cookie for each login that has begun, so that several tabs can log in at once. */
const attempt = {
  path: `${SHOP_URL?.replace(/^https?:\/\/[^/]+/, "")}/login`,
  maxAge: 3600, // enough to create an account at the provider
  httpOnly: true,
  sameSite: "lax",
  secure: SHOP_URL?.startsWith("https:"),
} as const;

/** The cookie with the ID token. The logout sends the browser to the provider with it, so it's no secret from the user. */
const hint = { ...attempt, name: "id-token-hint", path: attempt.path.replace(/login$/, ""), maxAge: 400 * 86_400 };

/** What the sign-in page says if its address has the parameter `problem`. */
export const problems = new Map([
  ["canceled", "The login was canceled."],
  ["expired", "This login has expired or was already used."],
  ["level", "This page needs a second factor, such as a code from your phone. Your login did not include one."],
  ["age", "This page needs a recent login. Please enter your password again."],
  ["failed", "The login did not work. Please try again in a moment."],
]);
const withProblem = (signInPage: string, problem: string, returnTo = "/") =>
  `${SHOP_URL}${signInPage}?${new URLSearchParams({ problem, return_to: returnTo })}`;

/** Begins the login that the address `url` asks for, and returns the provider's address for the browser. */
export async function beginLogin(url: string, signInPage: string): Promise<string> {
  const [returnTo, wanted] = [returnPath(url), loginParameters(url)];
  const [verifier, state, began] = [oidc.randomPKCECodeVerifier(), oidc.randomState(), Date.now()];
  try {
    const address = oidc.buildAuthorizationUrl(await provider(), {
      // Providers must say when the user has authenticated only if a request has max_age. This value is longer than any
      // session, so nobody has to enter a password because of it.
      max_age: String(400 * 86_400),
      ...wanted,
      ...(ALWAYS_ASK_FOR_PASSWORD && { prompt: "login", max_age: "0" }), // some providers honor only one of them
      redirect_uri: redirectUri,
      scope: "openid email",
      state,
      nonce: nonceFor(verifier, began),
      code_challenge: await oidc.calculatePKCECodeChallenge(verifier),
      code_challenge_method: "S256",
    });
    const jar = await cookies();
    const begun = jar.getAll().filter(({ name }) => name.startsWith("login-"));
    for (const { name } of begun.slice(0, -9)) jar.delete({ name, path: attempt.path }); // servers reject too many cookies
    const checks = { pkceCodeVerifier: verifier, expectedState: state };
    jar.set({ ...attempt, name: `login-${state}`, value: JSON.stringify({ checks, returnTo, wanted, began }) });
    return address.href;
  } catch (error) {
    console.error("cannot begin a login:", error);
    return withProblem(signInPage, "failed", returnTo);
  }
}

/** The claims of the ID token, what `signIn` and `stepUp` store of them, and the argument for `setProviderTokens`. */
export interface Login {
  claims: oidc.IDToken;
  auth: { issuer: string; subject: string; method: string; time?: string; sid?: string; acr?: string; amr?: string[] };
  tokens: ProviderTokens & { id_token?: string };
}

/**
 * Finishes the login with which the browser returns from the provider to `url`. `accept` creates the session. Returns
 * the next address for the browser: the page that the user wanted, or the sign-in page with a problem.
 */
export async function finishLogin(
  url: string,
  signInPage: string,
  accept: (login: Login) => Promise<unknown>,
): Promise<string> {
  const { search, searchParams } = new URL(url);
  const jar = await cookies();
  const name = `login-${searchParams.get("state")}`;
  const begun = jar.get(name)?.value;
  if (!begun) return (await auth()) ? `${SHOP_URL}/` : withProblem(signInPage, "expired"); // after a reload, all is well
  jar.delete({ name, path: attempt.path });
  const { checks, returnTo, wanted, began } = JSON.parse(begun);
  if (Date.now() - began > attempt.maxAge * 1000) return withProblem(signInPage, "expired", returnTo);
  try {
    const answer = new URL(redirectUri + search);
    const expected = { ...checks, expectedNonce: nonceFor(checks.pkceCodeVerifier, began), idTokenExpected: true };
    const tokens = await oidc.authorizationCodeGrant(await provider(), answer, expected);
    const claims = tokens.claims()!;
    const { iss: issuer, sub: subject, auth_time: seconds } = claims;
    const { sid, acr, amr } = claims as { sid?: string; acr?: string; amr?: string[] }; // not all providers send them
    // The page that needs a better login would send the browser back to the provider, which would answer the same.
    if (wanted.acr_values && !wanted.acr_values.split(" ").includes(acr))
      return withProblem(signInPage, "level", returnTo);
    // A thief can remove the prompt from the provider's URL, so only auth_time proves a new login.
    const gap = Math.floor(began / 1000) - seconds!; // NaN without auth_time
    if ((ALWAYS_ASK_FOR_PASSWORD && !(gap <= clockSkewSeconds)) || (wanted.max_age && !(gap <= wanted.max_age))) {
      const clocks = `is ${gap} seconds older than the attempt. Compare this server's clock with the provider's`;
      const reason = seconds ? `${clocks}. If they agree, the provider didn't ask for the password` : "is missing";
      console.warn(`rejected a login whose auth_time ${reason}: see ALWAYS_ASK_FOR_PASSWORD in lib/login.ts`);
      return withProblem(signInPage, "age", returnTo);
    }
    const time = seconds ? new Date(seconds * 1000).toISOString() : undefined; // else the login never counts as recent
    const login = { issuer, subject, method: "oidc", time, sid, acr, amr };
    await accept({ claims, auth: login, tokens: { ...tokens, issuer, client_id: LOGIN_CLIENT_ID } });
    jar.set({ ...hint, value: tokens.id_token!.length < 3500 ? tokens.id_token! : "" }); // browsers drop a longer cookie
    return SHOP_URL + returnTo;
  } catch (error) {
    unstable_rethrow(error); // a redirect by `accept`
    const refused = error instanceof oidc.AuthorizationResponseError && error.error === "access_denied";
    if (!refused) console.error("cannot finish a login:", error);
    return withProblem(signInPage, refused ? "canceled" : "failed", returnTo);
  }
}

/** Ends the session, and returns the address for the browser at which the provider ends its own login, too. */
export async function logOut(): Promise<string> {
  const jar = await cookies();
  const idToken = jar.get(hint.name)?.value;
  await signOut();
  jar.delete({ name: hint.name, path: hint.path });
  const config = await provider().catch((error) => console.error("cannot log out at the provider:", error));
  if (!config) return SHOP_URL!;
  if (!config.serverMetadata().end_session_endpoint) {
    const remedy = 'In Auth0, turn on "RP-Initiated Logout End Session Endpoint Discovery".';
    console.warn(`the provider has no logout endpoint, so the user stays logged in there. ${remedy}`);
    return SHOP_URL!;
  }
  const back = { post_logout_redirect_uri: `${SHOP_URL}/` };
  return oidc.buildEndSessionUrl(config, idToken ? { ...back, id_token_hint: idToken } : back).href;
}
