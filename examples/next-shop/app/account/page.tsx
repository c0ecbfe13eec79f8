import { redirect } from "next/navigation";
import { after } from "next/server";
import { planOf, syncPlan } from "@/lib/payment";
import { plans } from "@/lib/plans";
import { protect } from "@/lib/session";
import { Delivery } from "./delivery";
import { Preferences } from "./preferences";

export default async function Account() {
  const { user_id: customer, data } = await protect({ returnTo: "/account" });
  if (data.needs_onboarding) redirect("/onboarding");
  const current = await planOf(customer); // the session has only a copy, which may have missed a payment
  const isOutdated = current !== data.subscription_plan;
  if (isOutdated) after(() => syncPlan(customer));
  return (
    <>
      <h1>Hello, {data.name}</h1>
      <p data-outdated={isOutdated || undefined}>
        You are on the plan <strong id="plan">{plans[current].name}</strong>.
      </p>
      <form method="post" action="/payment" className="cards">
        {Object.entries(plans).map(([id, plan]) => (
          <article key={id} className={id === current ? "chosen" : undefined}>
            <h2>{plan.name}</h2>
            <p>{plan.what}</p>
            <b>{plan.price}</b>
            <button name="plan" value={id} disabled={id === current}>
              {id === current ? "Your plan" : `Change to ${plan.name}`}
            </button>
          </article>
        ))}
      </form>
      <Delivery />
      <Preferences />
    </>
  );
}
