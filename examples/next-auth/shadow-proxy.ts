// Step 1 of the migration from next-auth (docs/migration.md): keeps a Holdfast session in step with next-auth's.
import { getToken } from "next-auth/jwt";
import { NextResponse, type NextRequest } from "next/server";
import { isDeepStrictEqual } from "node:util";
import { asBefore } from "@/lib/move";
import { auth, signIn, signOut } from "@/lib/session";

export async function proxy(request: NextRequest) {
  try {
    const [token, session] = await Promise.all([getToken({ req: request }), auth()]);
    const old = token && asBefore(token);
    if (old?.user_id !== session?.user_id || !isDeepStrictEqual(old?.data, session?.data)) {
      if (request.cookies.has("__Host-holdfast")) console.warn("holdfast: different", old?.user_id, session?.user_id);
      await (old ? signIn({ ...old, auth: { method: "next-auth" } }) : signOut()); // login time unknown
      return NextResponse.next({ headers: { "Cache-Control": "private, no-store" } }); // never cache the cookie
    }
  } catch (error) {
    console.error("holdfast:", error);
  }
  return NextResponse.next();
}

export const config = {
  matcher: [{ source: "/((?!api|_next).*)", missing: [{ type: "header", key: "next-router-prefetch" }] }],
};
