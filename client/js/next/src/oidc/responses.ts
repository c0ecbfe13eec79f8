// What the browser gets: redirects, and a plain page.
import { hasHost, signInAddress } from "../return-path.js";
import type { Settings } from "./options.js";

const messages = {
  canceled: "The login was canceled.",
  expired: "This login has expired or was already used.",
  level: "This page needs a second factor, such as a code from your phone. Your login did not include one.",
  age: "This page needs a recent login. Please enter your password again.",
  failed: "The login did not work. Please try again in a moment.",
};

export type Problem = keyof typeof messages;

/** What the sign-in page says if its address has the parameter `problem`. Later releases may add entries. */
export const problems: ReadonlyMap<string, string> = new Map(Object.entries(messages));

const noStore = { "Cache-Control": "private, no-store" };

export const empty = (status: number): Response => new Response(null, { status, headers: noStore });

export const redirect = (Location: string): Response =>
  new Response(null, { status: 303, headers: { ...noStore, Location } });

/** Sends the browser to the sign-in page, which explains the problem. */
export function reject({ appUrl, signInPath }: Settings, problem: Problem, returnTo = "/"): Response {
  const page = signInAddress(signInPath, returnTo);
  const address = new URL(hasHost(page) ? page : appUrl + page, appUrl);
  address.search = String(new URLSearchParams([["problem", problem], ...address.searchParams]));
  return redirect(address.href);
}

/**
 * Stands in for the sign-in page of an app that has none. The link keeps the query, which `authorizationParameters` may
 * read. That's the only part that comes from the request, and URLSearchParams encodes its quotes and angle brackets.
 */
export function plainPage({ home }: Settings, url: URL): Response {
  const query = new URLSearchParams(url.search);
  const problem = query.get("problem");
  const message = problem ? (problems.get(problem) ?? messages.failed) : "Please log in to continue.";
  query.delete("problem");
  query.set("clicked", "1");
  const html = `<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><title>Log in</title>
<p>${message}</p>
<p><a href="?${String(query).replaceAll("&", "&amp;")}">Log in</a> <a href="${new URL(home).href}">Back</a></p></html>`;
  return new Response(html, { headers: { ...noStore, "Content-Type": "text/html; charset=utf-8" } });
}
