import { redirect } from "next/navigation";
import { django, fetchDjango } from "@/lib/django";
import { finishLogin, type Login } from "@/lib/login";
import { signIn, signOut } from "@/lib/session";

export async function GET(request: Request): Promise<never> {
  redirect(await finishLogin(request.url, "/", accept));
}

async function accept({ auth, tokens }: Login): Promise<void> {
  const body = new URLSearchParams({ id_token: tokens.id_token! });
  const response = await fetchDjango("/admit/", { method: "POST", body });
  if (response.status === 403) redirect("/?problem=deactivated");
  if (!response.ok) throw new Error(`Django responded to the login with ${response.status}`);
  await signIn({ ...(await response.json()), auth });
  try {
    await django("POST", "/api/me/sync/"); // catches a payment or a deactivation that arrived in between
  } catch (error) {
    await signOut();
    throw error;
  }
}
