// Each of the wrappers by itself.
import { createLogin } from "@holdfast/next/oidc";
import { callAlone, guardsOf } from "../../../../alone.js";
import { sessions, tokens } from "../../sessions.js";
import { afterGate } from "../../../after-gate.js";

const guarded = async (request) => Response.json(await afterGate(request.headers.get("X-Gate")));
const claims = async (request) => Response.json({ user: (await tokens.tokenAuth(request))?.sub });
const login = { appUrl: "https://shop.example", issuer: process.env.ISSUER, clientId: "shop", clientSecret: "secret" };

const routes = {
  ...Object.fromEntries(Object.entries(guardsOf(sessions)).map(([name, guard]) => [name, guard(guarded)])),
  withSession: sessions.withSession(async () => Response.json(await callAlone(sessions, "auth"))),
  logoutHandler: createLogin(sessions, login).logoutHandler,
  tokenAuth: claims,
  withoutTokenProxy: claims,
  guardInProxy: () => Response.json({}),
};

export const GET = async (request, { params }) => routes[(await params).name](request);
export const POST = GET;
