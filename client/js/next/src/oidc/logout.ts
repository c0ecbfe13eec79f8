// The last step: ends the session, and sends the browser to the provider's logout.
import { failure, isNavigation } from "@holdfast/node/internal";
import { cookies } from "next/headers.js";
import type { Handler } from "../handlers.js";
import type { NextSessions } from "../holdfast.js";
import { logoutPage, readable } from "../outage.js";
import { deleteHint, readHint, storeHint } from "./cookies.js";
import { settingsOf, type LoginOptions } from "./options.js";
import type { Provider } from "./provider.js";
import { redirect } from "./responses.js";

export function logoutHandler(sessions: NextSessions<object>, options: LoginOptions, provider: Provider): Handler {
  // Another site's form sends no cookie, so a logout would delete the cookie and leave its session alive. `withSession`
  // rejects such a form, but it lets every GET through.
  return sessions.withSession(async (request: Request) => {
    const jar = await cookies();
    if (request.method === "GET" && isNavigation(request.headers)) return logoutPage();
    if (request.method !== "POST") return new Response(null, { status: 405, headers: { Allow: "POST" } });
    try {
      await sessions.signOut(); // comes before the settings, so that a wrong option can't keep the session alive
    } catch (error) {
      return readable(failure(error), request, "logout");
    }

    const settings = settingsOf(sessions, options);
    const idToken = readHint(jar);
    if (settings.alwaysAsks) deleteHint(jar, settings);
    else storeHint(jar, settings, ""); // tells the next login that this browser has been logged in

    try {
      return redirect((await provider.logoutAddress(settings, idToken)) ?? settings.home);
    } catch (error) {
      console.error("cannot log out at the provider:", error);
      return redirect(settings.home);
    }
  });
}
