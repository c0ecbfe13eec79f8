// Step 2 of the migration from next-auth (docs/migration.md): logs in browsers that have only next-auth's cookie.
import { getToken } from "next-auth/jwt";
import { cookies } from "next/headers";
import { NextResponse, type NextRequest } from "next/server";
import { asBefore } from "@/lib/move";
import { auth, signIn } from "@/lib/session";

export async function proxy(request: NextRequest) {
  // Another site's form, such as a payment provider's, comes without cookies, and `auth` would reject it.
  if (request.method !== "GET" && request.headers.get("sec-fetch-site") !== "same-origin") return NextResponse.next();
  const jar = await cookies();
  if (jar.get("moved")) return NextResponse.next();
  jar.set("moved", "1", { maxAge: 30 * 86_400 }); // your next-auth maxAge
  const headers = { "Cache-Control": "private, no-store" }; // never cache the cookies
  const token = (await auth()) ? null : await getToken({ req: request });
  if (!token) return NextResponse.next({ headers });
  await signIn({ ...asBefore(token), auth: { method: "next-auth" } });
  return NextResponse.redirect(request.url, { headers }); // reload with the new cookie
}

export const config = {
  matcher: [{ source: "/((?!api|_next).*)", missing: [{ type: "header", key: "next-router-prefetch" }] }],
};
