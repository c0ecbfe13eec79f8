import { NextResponse } from "next/server";
import { sessions, tokens } from "./app/sessions.js";

const proxies = {
  ...sessions,
  tokenAuth: tokens.tokenProxy,
  guardInProxy: sessions.refuseImpersonation(() => NextResponse.next()),
  emptyGuard: sessions.refuseImpersonation(() => {}),
};

export const config = { matcher: ["/members/:name", "/alone/tokenAuth", "/alone/guardInProxy"] };
export const proxy = (request) => proxies[request.nextUrl.pathname.split("/").at(-1)](request);
