import type { GenerateKeyPairResult } from "jose";
import type { ProviderTokens, ShortToken, ShortTokenRequest } from "../types.js";
import type { Call } from "./call.js";
import type { Fields } from "./fields.js";
import { invalid, Refusal } from "./refusal.js";
import type { Reply, Route, State } from "./route.js";
import { duration, type Kept } from "./sessions.js";

const keyId = "twin";

/** Loads the package only when a test needs a short token, because it is optional. */
const jose = (): Promise<typeof import("jose")> => import("jose");

/** The routes for short tokens, their public keys, and the identity provider's tokens. */
export function tokenRoutes({ log, sessions }: State, fields: Fields): Route[] {
  let made: Promise<GenerateKeyPairResult> | undefined;
  const keys = (): Promise<GenerateKeyPairResult> => (made ??= jose().then(({ generateKeyPair }) => generateKeyPair("ES256")));

  const issue = (call: Call): Reply => {
    const { audience, lifetime = "5m", claims } = call.json<ShortTokenRequest>();
    const ms = duration(lifetime)!;
    if (!audience || ms < 10_000 || ms > 600_000) {
      throw invalid("a short token needs an audience, and a lifetime from 10s to 10m");
    }
    const open = claims?.find((key) => !fields.isProtected(key));
    if (open !== undefined) {
      throw invalid(`users can change the data key ${JSON.stringify(open)}: add it to --protected-keys`);
    }
    const kept = call.session();
    const session = sessions.show(kept, kept, call.token);
    const now = Math.floor(log.now / 1000);
    const seconds = Math.min(ms / 1000, session.expires_in);
    const { time, acr, amr } = session.auth;
    const data = Object.fromEntries((claims ?? []).flatMap((key) => (key in kept.data ? [[key, kept.data[key]]] : [])));
    const payload = {
      ...{ iss: "holdfast", aud: audience, iat: now, exp: now + seconds, jti: crypto.randomUUID(), sid: kept.id },
      ...(kept.user_id && { sub: kept.user_id }),
      ...(kept.tenant_id && { tenant_id: kept.tenant_id }),
      ...(acr && { acr }),
      ...(amr?.length && { amr }),
      ...(time && { auth_time: Math.floor(Date.parse(time) / 1000) }),
      ...(kept.act && { act: { sub: kept.act.sub } }),
      ...(claims && { data }),
    };
    const sign = async (): Promise<ShortToken> => ({
      token: await new (await jose()).SignJWT(payload)
        .setProtectedHeader({ alg: "ES256", kid: keyId, typ: "holdfast+jwt" })
        .sign((await keys()).privateKey),
      expires_at: new Date((now + seconds) * 1000).toISOString(),
      expires_in: seconds,
    });
    return { body: sign() };
  };

  const publish = async (): Promise<object> => {
    const key = await (await jose()).exportJWK((await keys()).publicKey);
    return { keys: [{ ...key, kid: keyId, alg: "ES256", use: "sig" }] };
  };

  const backendSession = (call: Call): Kept => {
    call.needKey();
    call.checkNotActing();
    return call.session();
  };

  const setProviderTokens = (call: Call): Reply => {
    const [kept, tokens] = [backendSession(call), call.json<ProviderTokens>()];
    if (!tokens.access_token) {
      throw invalid("access_token is missing");
    }
    kept.provider = { ...tokens, since: log.now };
    return { status: 204 };
  };

  /** Calls no provider. It refreshes an expired token by making one up. */
  const accessToken = (call: Call): Reply => {
    const tokens = backendSession(call).provider;
    const expired = !!tokens?.expires_in && log.now - tokens.since >= tokens.expires_in * 1000;
    if (!tokens || (expired && !tokens.refresh_token)) {
      throw new Refusal(409, "no_provider_tokens", "the session has no valid tokens of the identity provider");
    }
    if (expired) {
      Object.assign(tokens, { access_token: crypto.randomUUID(), since: log.now });
    }
    const expires_at = tokens.expires_in ? new Date(tokens.since + tokens.expires_in * 1000).toISOString() : null;
    return { body: { access_token: tokens.access_token, expires_at } };
  };

  return [
    ["PUT", "/api/sessions/current/provider-tokens", setProviderTokens],
    ["POST", "/api/sessions/current/access-token", accessToken],
    ["POST", "/api/tokens", issue],
    ["GET", "/.well-known/jwks.json", () => ({ body: publish() })],
  ];
}
