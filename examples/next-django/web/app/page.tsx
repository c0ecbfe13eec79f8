import { problems } from "@holdfast/next/oidc";
import { redirect } from "next/navigation";
import type { ReactNode } from "react";
import { auth } from "@/lib/session";

export default async function Home({ searchParams }: PageProps<"/">): Promise<ReactNode> {
  const { return_to: returnTo = "/", problem } = await searchParams;
  const message = problem === "deactivated" ? "This account is deactivated." : problems.get(String(problem));
  const session = await auth();
  if (session?.user_id && !message) redirect(`/tenant/${session.tenant_id}/dashboard`);
  return (
    <form className="card" action="/login">
      <h1>Fresh coffee for your whole team</h1>
      {message ? <p role="alert">{message}</p> : <p>Your first bag each month is free.</p>}
      <input type="hidden" name="return_to" value={returnTo} />
      <button>Log in</button>
    </form>
  );
}
