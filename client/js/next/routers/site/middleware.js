import { sessions } from "./session";

export const middleware = sessions.userProxy;
export const config = { matcher: ["/app/account", "/logout"], runtime: "nodejs" };
