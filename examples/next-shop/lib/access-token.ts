import { redirect } from "next/navigation";
import { setTimeout as pause } from "node:timers/promises";
import { refreshTokenGrant } from "openid-client";
import { keepTokens, provider, providerTokens } from "./login";
import { protect } from "./session";

/** Returns the user's access token for the provider's API, and renews it when necessary. login.ts must request offline_access. */
export async function accessToken(): Promise<string> {
  const session = await protect();
  const kept = await providerTokens.get(session.id, { consistency: "strong" });
  if (!kept) redirect("/login");
  const tokens = JSON.parse(kept.text());
  if (Date.now() < tokens.renew_at) return tokens.access_token;

  // Refresh tokens are often single-use. This counter is a 10-second lock: the first request renews, and the others retry.
  const place = await providerTokens.increment(`${session.id} ${kept.etag}`, { ttl: 10 });
  if (place > 1) return pause(200).then(accessToken);

  const renewed = await refreshTokenGrant(await provider(), tokens.refresh_token).catch(() => redirect("/login"));
  await keepTokens(session, { ...tokens, ...renewed });
  return renewed.access_token;
}
