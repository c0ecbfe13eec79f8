import { redirect } from "next/navigation";
import { syncPlan } from "@/lib/payment";
import { protect, withSession } from "@/lib/session";

/** Handles the customer's return from the payment page. Updates the plan, because the webhook may arrive later. */
export const GET = withSession(async () => {
  const { user_id: customer } = await protect({ returnTo: "/payment/return" });
  await syncPlan(customer);
  redirect("/account");
});
