import { UnavailableError } from "@holdfast/next";
import { redirect } from "next/navigation";
import { syncPlan } from "@/lib/payment";
import { protect, withSession } from "@/lib/session";

const OUTAGE_PAGE = `<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><meta http-equiv="refresh" content="3"><title>One moment</title>
<p>Your account cannot be reached just now. If you have paid, <b>your payment isn't lost.</b>
This page tries again by itself.</p><p><a href="/account">Back to the site</a></p></html>`;

/** Handles the customer's return from the payment page. Updates the plan, because the webhook may arrive later. */
export const GET = withSession(async () => {
  try {
    const { user_id: customer } = await protect({ returnTo: "/payment/return" });
    await syncPlan(customer);
  } catch (error) {
    if (!(error instanceof UnavailableError)) throw error;
    console.error(error);
    const headers = { "Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-store" };
    return new Response(OUTAGE_PAGE, { status: 503, headers });
  }
  redirect("/account");
});
