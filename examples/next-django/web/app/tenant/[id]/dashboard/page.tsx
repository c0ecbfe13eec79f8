import { redirect } from "next/navigation";
import type { ReactNode } from "react";
import { ActionButton } from "@/app/action-button";
import { django } from "@/lib/django";
import { protect } from "@/lib/session";

interface Team {
  name: string;
  plan: string;
  bags: number;
  members: string[];
}

async function upgrade(): Promise<never> {
  "use server";
  await protect();
  const { url } = await django<{ url: string }>("POST", "/api/payment/checkout/");
  await protect(); // after a logout in another tab, the browser's next user must not get this team's checkout
  redirect(url);
}

export default async function Dashboard({ params }: PageProps<"/tenant/[id]/dashboard">): Promise<ReactNode> {
  const id = encodeURIComponent((await params).id);
  const { tenant_id, data } = await protect({ returnTo: `/tenant/${id}/dashboard` });
  if (data.needs_onboarding) redirect("/onboarding");
  if (tenant_id && tenant_id !== id) redirect(`/tenant/${tenant_id}/dashboard`); // the URL may be a former user's
  const team = await django<Team>("GET", `/api/tenants/${id}/dashboard/`);
  return (
    <>
      <h1>{team.name}</h1>
      <div className="columns">
        <section className="card">
          <h2>Plan</h2>
          <strong id="plan">{team.plan}</strong>
          {team.plan === "free" && (
            <ActionButton action={upgrade} pending="Opening the checkout…" failure="The checkout didn't open. Please try again.">
              Upgrade to Professional
            </ActionButton>
          )}
        </section>
        <section className="card">
          <h2>Bags per month</h2>
          <strong id="bags">{team.bags}</strong>
        </section>
      </div>
      <section className="card">
        <h2>Members</h2>
        {team.members.join(", ")}
      </section>
    </>
  );
}
