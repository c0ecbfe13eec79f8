// What a browser shows in place of a page while no node can respond.
import { headersOf, isNavigation } from "@holdfast/node/internal";
import type { IncomingMessage } from "node:http";
import { configuredBasePath } from "./return-path.js";

type Asked = Request | IncomingMessage;

/**
 * What has failed: the check before a handler, a handler that may have done part of its work, or our own logout.
 * "rejected" is a handler whose call a working node has rejected, for example because its disk is nearly full.
 */
export type Step = "check" | "handler" | "rejected" | "logout";

/** Replaces the JSON of a temporary failure with a page, unless a script has sent the request. */
export const readable = (failure: Response, request: Asked, step: Step): Response =>
  [429, 503].includes(failure.status) && isNavigation(headersOf(request)) ? outagePage(request, step) : failure;

export const outagePage = (request: Asked, step: Step): Response =>
  page(503, "One moment", explain(request, step), { "Retry-After": "3" });

/** Stands at the logout's address for a GET, as when the user opens it again after a failed logout. */
export const logoutPage = (): Response =>
  page(200, "Log out", `<p>Do you want to log out?</p>${button("Log out")}`, { "X-Frame-Options": "DENY" });

function page(status: number, title: string, body: string, more: Record<string, string>): Response {
  // If a retry leads to a login, the user returns to the referrer. That mustn't be this URL, which may need a POST.
  const html = `<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><meta name="referrer" content="origin"><title>${title}</title>
${body}<p><a href="${configuredBasePath() || "/"}">Back to the site</a></p></html>`;
  const headers = { "Content-Type": "text/html; charset=utf-8", "Cache-Control": "private, no-store", ...more };
  return new Response(html, { status, headers });
}

const button = (label: string): string => `<form method="post"><button>${label}</button></form>`;

/** Never says that the user is logged in: the session may have ended, and no node can tell. */
function explain(request: Asked, step: Step): string {
  const cause = "Your account cannot be reached just now.";
  if (step === "logout") return `<p>${cause} <b>You may still be logged in.</b></p>${button("Try again")}`;
  // The timer sends a GET, so it can't repeat a form. After a rejection, it would repeat a handler's work for hours.
  if (request.method !== "POST" && step !== "rejected") {
    return `<meta http-equiv="refresh" content="3"><p>${cause} This page tries again by itself.</p>`;
  }
  const outcome = step === "check" ? "Your request was not processed." : "Your request may not have been completed.";
  // The button sends no fields, and would make another origin's form look like ours. A reload keeps both.
  const head = headersOf(request);
  const isBare = head.get("content-length") === "0" && head.get("sec-fetch-site") === "same-origin";
  const retry = isBare ? button("Try again") : "<p>Reload this page to try again.</p>";
  return `<p>${cause} ${outcome} If you were logging out, <b>you may still be logged in.</b></p>${retry}`;
}
