import { redirect } from "next/navigation";
import type { ReactNode } from "react";
import { django } from "@/lib/django";
import { protect } from "@/lib/session";

interface Team {
  name: string;
  bags: number;
  members: string[];
}

async function upgrade(): Promise<never> {
  "use server";
  await protect();
  const { url } = await django<{ url: string }>("POST", "/api/payment/checkout/");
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
        <form className="card" action={upgrade}>
          <h2>Plan</h2>
          <strong id="plan">{data.subscription_plan}</strong>
          <p>From the session</p>
          {data.subscription_plan === "free" && <button>Upgrade to Professional</button>}
        </form>
        <section className="card">
          <h2>Bags per month</h2>
          <strong id="bags">{team.bags}</strong>
          <p>From the Django API</p>
        </section>
      </div>
      <section className="card">
        <h2>Members</h2>
        {team.members.join(", ")}
      </section>
    </>
  );
}
