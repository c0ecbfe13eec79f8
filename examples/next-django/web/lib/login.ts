import { createLogin, type Login } from "@holdfast/next/oidc";
import { redirect } from "next/navigation";
import { django, fetchDjango } from "./django";
import { sessions, signIn, signOut } from "./session";

export const { loginHandler, callbackHandler, logoutHandler } = createLogin(sessions, {
  appUrl: process.env.SHOP_URL,
  issuer: process.env.LOGIN_ISSUER,
  clientId: process.env.LOGIN_CLIENT_ID,
  clientSecret: process.env.LOGIN_CLIENT_SECRET || null, // a public client has none
  accept,
});

async function accept({ claims, auth, tokens, isStepUp }: Login): Promise<void> {
  if (isStepUp) return void (await sessions.stepUp(auth)); // a page needs a newer or stronger login
  const body = new URLSearchParams({ id_token: tokens.id_token });
  const response = await fetchDjango("/admit/", { method: "POST", body });
  if (response.status === 403) redirect("/?problem=deactivated");
  if (!response.ok) throw new Error(`Django responded to the login with ${response.status}`);
  const email = claims.email_verified === true ? String(claims.email) : undefined; // for the console's search
  await signIn({ ...(await response.json()), auth, email });
  try {
    await django("POST", "/api/me/sync/"); // catches a payment or a deactivation that arrived in between
  } catch (error) {
    await signOut();
    throw error;
  }
}
