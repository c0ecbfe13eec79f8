// The shop in Next.js.
import { deviceOf, gate, loginOf, ownHeaders, pageOf } from "../../../settings.js";
import { sessions } from "../sessions.js";

const json = (body, headers) => Response.json(body, { headers });
const page = async () => json(pageOf(await sessions.auth()));

const routes = {
  "/me": async (_, { headers }) => json(pageOf(await sessions.auth()), ownHeaders(headers.get("X-Cache-Control") ?? undefined)),
  async "/account"() {
    const session = await sessions.auth();
    return Response.json(pageOf(session), { status: session?.user_id ? 200 : 401 });
  },
  "/recent": (_, request) => sessions.requireFresh("15m")(page)(request),
  "/strong": (_, request) => sessions.requireLevel("aal2")(page)(request),
  "/login": async (body) => json(pageOf(await sessions.signIn(loginOf(body))), { "Cache-Control": "max-age=60" }),
  async "/data"(body) {
    const session = await sessions.auth();
    await gate(body);
    session || (await sessions.signIn({}));
    return json(pageOf(await sessions.updateSession(body.patch, { fromBrowser: body.from_browser })));
  },
  async "/step-up"({ fail }) {
    await sessions.stepUp({ time: new Date().toISOString(), acr: "aal2" });
    if (fail) throw new Error("the page is broken");
    return page();
  },
  "/impersonate": async ({ user }) => json(pageOf(await sessions.impersonate({ user_id: user, reason: "test" }))),
  "/end-impersonation": () => sessions.endImpersonation().then(page),
  "/logout": (body) => sessions.signOut(body).then(page),
  "/logout-others": () => sessions.signOutOthers().then(page),
  "/devices": async () => json({ devices: (await sessions.devices()).map(deviceOf) }),
  "/devices/logout": async ({ id }) => json({ ended: await sessions.signOutDevice(id) }),
};

export const POST = sessions.withSession(async (request) => routes[request.nextUrl.pathname](await request.json(), request));
const read = sessions.withSession((request) => routes[request.nextUrl.pathname]({}, request));
export const GET = (request) => (request.nextUrl.pathname === "/static" ? json({}) : read(request));
