import { UnavailableError } from "@holdfast/next";
import { redirect, unstable_rethrow } from "next/navigation";
import { django } from "@/lib/django";
import { protect, withSession } from "@/lib/session";

const OUTAGE_PAGE = `<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><meta http-equiv="refresh" content="3"><title>One moment</title>
<p>Your account cannot be reached just now. If you have paid, <b>your payment isn't lost.</b>
This page tries again by itself.</p><p><a href="/">Back to the site</a></p></html>`;

export const GET = withSession(async () => {
  try {
    await protect({ returnTo: "/payment/return" });
    await django("POST", "/api/payment/sync/");
  } catch (error) {
    unstable_rethrow(error); // a redirect to the login
    console.error(error);
    const headers = { "Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-store" };
    if (error instanceof UnavailableError) return new Response(OUTAGE_PAGE, { status: 503, headers });
  }
  redirect("/"); // leads to the dashboard, which looks for the payment too
});
