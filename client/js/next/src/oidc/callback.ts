// The second step: checks the provider's response, and lets the app sign the user in.
import type { Session } from "@holdfast/node";
import { cookies } from "next/headers.js";
import * as oidc from "openid-client";
import type { Handler } from "../handlers.js";
import type { NextSessions } from "../holdfast.js";
import { hasExpired, nonceOf, storeHint, takeAttempt, type Attempt } from "./cookies.js";
import { settingsOf, type Login, type LoginOptions, type Settings } from "./options.js";
import type { Provider } from "./provider.js";
import { redirect, reject, type Problem } from "./responses.js";

const clockSkewSeconds = 10;

const noAttempt =
  "rejected a login whose cookie didn't reach the callback. Likely causes: the login began over an hour ago or in " +
  "another browser, it was already used, the browser blocks cookies, or a redirect has changed the callback's host " +
  "or path, for example by adding a locale";

export function callbackHandler(sessions: NextSessions<object>, options: LoginOptions, provider: Provider): Handler {
  return async (request) => {
    const jar = await cookies();
    const settings = settingsOf(sessions, options);
    const { search, searchParams } = new URL(request.url);
    const attempt = takeAttempt(jar, settings, searchParams.get("state"));
    if (!attempt) {
      const session = await sessions.auth().catch(() => null);
      if (session?.user_id) return redirect(settings.home); // after a reload, all is well
      if (searchParams.get("state")) console.warn(noAttempt); // crawlers send none
      return reject(settings, "expired");
    }
    const { returnTo } = attempt;
    if (hasExpired(attempt)) return reject(settings, "expired", returnTo);

    try {
      // openid-client checks the state, the PKCE verifier, the nonce, and the ID token's issuer, audience, and expiry.
      const expected = { ...attempt.checks, expectedNonce: nonceOf(attempt, settings), idTokenExpected: true };
      const config = await provider.discover(settings);
      const granted = await oidc.authorizationCodeGrant(config, new URL(settings.redirectUri + search), expected);
      const claims = granted.claims()!;
      // The page that needs a better login would send the browser back to the provider, which would respond the same way.
      if (isTooWeak(claims, attempt)) return reject(settings, "level", returnTo);
      if (isTooOld(claims, attempt, settings)) return reject(settings, "age", returnTo);

      const auth = authOf(claims);
      const tokens = { ...granted, id_token: granted.id_token!, issuer: claims.iss, client_id: settings.clientId };
      const login = { claims, auth, tokens, isStepUp: await isStepUp(auth, attempt, sessions), returnTo };
      await admit(login, sessions, options, () => storeHint(jar, settings, tokens.id_token));
      return redirect(settings.appUrl + returnTo);
    } catch (error) {
      (await import("next/navigation")).unstable_rethrow(error); // a redirect by `accept`; for the import, see `protect`
      return reject(settings, logFailure(error), returnTo);
    }
  };
}

const isTooWeak = ({ acr }: oidc.IDToken, { wanted }: Attempt): boolean =>
  !!wanted.acr_values && !wanted.acr_values.split(" ").includes(acr as string);

/** A thief can remove the prompt from the provider's URL, so only `auth_time` proves a new login. */
function isTooOld({ auth_time }: oidc.IDToken, { began, wanted }: Attempt, { alwaysAsks }: Settings): boolean {
  const gap = auth_time ? Math.floor(began / 1000) - auth_time : Infinity;
  const limit = Math.min(alwaysAsks ? clockSkewSeconds : Infinity, wanted.max_age ? Number(wanted.max_age) : Infinity);
  if (gap <= limit) return false;
  const clocks = `is ${gap} seconds older than the attempt. Compare this server's clock with the provider's`;
  const reason = auth_time ? `${clocks}. If they agree, the provider didn't ask for the password` : "is missing";
  console.warn(`rejected a login whose auth_time ${reason}: see alwaysAskForPassword in createLogin`);
  return true;
}

function authOf(claims: oidc.IDToken): Login["auth"] {
  const { iss: issuer, sub: subject, auth_time } = claims;
  const { sid, acr, amr } = claims as { sid?: string; acr?: string; amr?: string[] }; // not all providers send them
  const time = auth_time ? new Date(auth_time * 1000).toISOString() : undefined; // else the login never counts as recent
  return { issuer, subject, method: "oidc", time, sid, acr, amr };
}

async function isStepUp(auth: Login["auth"], { wanted }: Attempt, sessions: NextSessions<object>): Promise<boolean> {
  if (!wanted.max_age && !wanted.acr_values) return false;
  const session = await sessions.auth();
  if (!session || !auth.time || !belongsTo(session, auth)) return false;
  // The nodes reject a step-up whose time isn't newer.
  return !session.auth.time || Date.parse(auth.time) > Date.parse(session.auth.time);
}

/** Reports whether a session comes from a login of this person, who isn't impersonated. */
const belongsTo = (session: Session<object> | null, { issuer, subject }: Login["auth"]): boolean =>
  !!session?.user_id && !session.act && session.auth.issuer === issuer && session.auth.subject === subject;

/** Calls `accept`, and then `onSignIn` if the user got in. Throws if `accept` returns and leaves no user. */
async function admit(
  login: Login,
  sessions: NextSessions<object>,
  options: LoginOptions,
  onSignIn: () => void,
): Promise<void> {
  const acceptEveryone = ({ auth, isStepUp }: Login): unknown =>
    isStepUp ? sessions.stepUp(auth) : sessions.signIn({ user_id: auth.subject, auth });
  const { accept = acceptEveryone } = options;
  try {
    await accept(login);
  } catch (error) {
    // `accept` may let the user in, and then redirect or fail.
    if (belongsTo(await sessions.auth().catch(() => null), login.auth)) onSignIn();
    throw error;
  }
  // Without a user, the next page would begin another login, and so on. If no node responds, that page says so.
  const hasUser = await sessions.auth().then((session) => !!session?.user_id, () => true);
  if (!hasUser) throw new TypeError("createLogin: accept must call signIn, stepUp, or redirect");
  onSignIn();
}

/** Logs why a login has failed, and returns what the user is told. */
function logFailure(error: unknown): Problem {
  if (error instanceof oidc.WWWAuthenticateChallengeError) {
    const remedy = "check clientSecret, and allow client_secret_post at the provider";
    console.error(`cannot finish a login, because the provider rejected this app: ${remedy}.`, JSON.stringify(error.cause));
    return "failed";
  }
  if (!(error instanceof oidc.AuthorizationResponseError) || error.error !== "access_denied") {
    console.error("cannot finish a login:", error);
    return "failed";
  }
  // Auth0 also sends this code for an unknown audience, or if an Action denies the login.
  if (error.error_description) console.warn("the provider denied a login:", JSON.stringify(error.error_description));
  return "canceled";
}
