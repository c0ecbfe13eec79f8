export { userProxy as proxy } from "@/lib/session";

export const config = { matcher: ["/", "/onboarding", "/devices", "/tenant/:path*"] };
