import { cancelPlan, openCheckout, syncPlan } from "@/lib/payment";
import { plans, type Plan } from "@/lib/plans";
import { protect, requireFresh } from "@/lib/session";

/**
 * Handles the form in which the customer chooses a plan. Redirects to the payment page, unless the plan is free.
 * Customers who have logged in more than 15 minutes ago log in again first, and staff cannot pay for them.
 */
export const POST = requireFresh("15m")(async (request: Request) => {
  const { user_id: customer } = await protect({ returnTo: "/account" });
  const plan = String((await request.formData()).get("plan"));
  if (!Object.hasOwn(plans, plan)) return new Response("there is no such plan\n", { status: 400 });
  if (plan !== "taster") {
    const checkout = await openCheckout(customer, plan as Plan);
    // After a logout in another tab, the browser's next user must not get this customer's checkout.
    await protect({ returnTo: "/account", consistency: "strong" });
    return Response.redirect(checkout, 303);
  }
  await cancelPlan(customer);
  await syncPlan(customer);
  return Response.redirect(`${process.env.SHOP_URL}/account`, 303);
});

/** The form's outage page stands at this address, so the browser may open it again. */
export const GET = (): Response => new Response(null, { status: 303, headers: { Location: "/account" } });
