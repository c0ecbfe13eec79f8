import { redirect } from "next/navigation";
import { django } from "@/lib/django";
import { protect, withSession } from "@/lib/session";

export const GET = withSession(async () => {
  const { tenant_id } = await protect({ returnTo: "/payment/return" });
  await django("POST", "/api/payment/sync/").catch(console.error); // if this fails, the webhook brings the plan
  redirect(`/tenant/${tenant_id}/dashboard`);
});
