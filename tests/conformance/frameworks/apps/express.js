// The shop in Express, with Holdfast's own sessions.
import { createHoldfast, toNodeHandler } from "@holdfast/node/routes";
import { callWithRequest, guardsOf } from "./alone.js";
import { deviceOf, expressApp, gate, listen, loginOf, options, ownHeaders, pageOf } from "./shop.js";

const sessions = createHoldfast(options);
const app = expressApp();
const page = async (request, response) => response.json(pageOf(await sessions.auth(request)));

app.use("/api/session", toNodeHandler(sessions.handler));
app.get("/me", async (request, response) => {
  const session = await sessions.auth(request);
  response.set(ownHeaders(request.get("X-Cache-Control"))).json(pageOf(session));
});
app.get("/account", async (request, response) => {
  const session = await sessions.auth(request);
  response.status(session?.user_id ? 200 : 401).json(pageOf(session));
});
app.get("/recent", sessions.requireFresh("15m"), page);
app.get("/strong", sessions.requireLevel("aal2"), page);

app.post("/login", async (request, response) => {
  const session = await sessions.signIn(request, response, loginOf(request.body));
  response.set("Cache-Control", "max-age=60").json(pageOf(session));
});
app.get("/streamed-login", async (request, response) => {
  response.write("begun, ");
  response.end(await sessions.signIn(request, response, { user_id: "late" }).then(() => "logged in", () => "failed"));
});
app.post("/data", async (request, response) => {
  const { patch, from_browser: fromBrowser } = request.body;
  const session = await sessions.auth(request);
  await gate(request.body);
  session || (await sessions.signIn(request, response, {}));
  response.json(pageOf(await sessions.updateSession(request, response, patch, { fromBrowser })));
});
app.post("/step-up", async (request, response) => {
  await sessions.stepUp(request, response, { time: new Date().toISOString(), acr: "aal2" });
  if (request.body.fail) throw new Error("the page is broken");
  await page(request, response);
});
app.post("/impersonate", async (request, response) => {
  response.json(pageOf(await sessions.impersonate(request, response, { user_id: request.body.user, reason: "test" })));
});
app.post("/end-impersonation", async (request, response) => {
  await sessions.endImpersonation(request, response);
  await page(request, response);
});

app.post("/logout", async (request, response) => {
  await sessions.signOut(request, response, request.body);
  await page(request, response);
});
app.post("/logout-others", async (request, response) => {
  await sessions.signOutOthers(request, response);
  await page(request, response);
});
app.get("/devices", async (request, response) => {
  response.json({ devices: (await sessions.devices(request)).map(deviceOf) });
});
app.post("/devices/logout", async (request, response) => {
  response.json({ ended: await sessions.signOutDevice(request, response, request.body.id) });
});

for (const [name, guard] of Object.entries(guardsOf(sessions))) app.all(`/alone/${name}`, guard, (_, response) => response.json({}));
app.all("/alone/:name", async (request, response) => response.json(await callWithRequest(sessions, request.params.name, request, response)));

listen(app);
