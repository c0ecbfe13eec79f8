import { createHoldfast, refusal, type WebHoldfast } from "@holdfast/node/routes";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { createVerifier, requireToken, type WithToken } from "@holdfast/node/tokens";
import type { Request } from "express";
import { beforeEach, expect, test, vi } from "vitest";
import durations from "../../../../testdata/durations.json" with { type: "json" }; // as in the tests of other clients
import { Browser, type Site } from "../stores/browser.js";
import { expressSite, listen } from "./servers.js";

const shop = "https://shop.example";
const minute = 60_000;

let twin: Twin;
let holdfast: WebHoldfast;
let site: Site;
let browser: Browser;

beforeEach(async () => {
  twin = createTwin({ protectedKeys: ["plan"] });
  holdfast = createHoldfast({ client: twin, browserWritable: ["theme"] });
  const { requireFresh, requireLevel, refuseImpersonation, stepUp, impersonate, signOut, auth } = holdfast;
  const app = expressSite(holdfast);
  app.post("/again", async (request, response) => {
    twin.advance(1); // it must be later than the last login
    const time = (await twin.create()).session.created_at; // now, by the clock of the twin
    await stepUp(request, response, { time, ...request.body });
    response.sendStatus(204);
  });
  app.post("/support", async (request, response) => {
    await impersonate(request, response, { user_id: "eve", reason: "ticket 7" });
    response.sendStatus(204);
  });
  app.post("/logout", async (request, response) => {
    await signOut(request, response);
    response.sendStatus(204);
  });
  const done = async (request: Request, response: { json(body: unknown): void }) =>
    response.json({ user: (await auth(request))?.user_id ?? null });
  app.get("/who", done);
  app.post("/cart", async (request, response) => {
    if (!(await auth(request))) await holdfast.signIn(request, response, {});
    response.json(await holdfast.updateSession(request, response, { cart: ["tea"] }));
  });
  app.post("/twice", async (request, response) => response.json([await auth(request), await auth(request)]));
  app.post("/stop", async (request, response) => {
    await auth(request);
    await signOut(request, response);
    response.sendStatus(204);
  });
  app.get("/pay", requireFresh("15m"), done);
  app.get("/strong", requireLevel("aal2", "aal3"), done);
  app.get("/both", requireFresh("1 hour", "aal2"), done);
  app.get("/password", refuseImpersonation, done);
  site = await listen(app);
  browser = new Browser();
});

const post = async (path: string, body = {}): Promise<number> => (await browser.ask(site, shop + path, body)).status;
const get = async (path: string): Promise<[number, Record<string, unknown>, string | null]> => {
  const answer = await browser.ask(site, shop + path);
  return [answer.status, (await answer.json()) as Record<string, unknown>, answer.headers.get("www-authenticate")];
};

test("a route asks for a newer or stronger login, and accepts it", async () => {
  expect(await get("/pay")).toMatchObject([401, { code: "session_invalid" }, "Session"]);
  await post("/login");
  expect(await get("/pay"), "a login is recent").toMatchObject([200, { user: "ada" }, null]);
  twin.advance(16 * minute);
  const asked = 'Session error="insufficient_user_authentication"';
  expect(await get("/pay")).toMatchObject([403, { code: "step_up_required", max_age: 900 }, `${asked}, max_age=900`]);
  expect(await get("/strong")).toMatchObject([403, { acr_values: "aal2 aal3" }, `${asked}, acr_values="aal2 aal3"`]);
  expect(await get("/both")).toMatchObject([403, { max_age: 3600, acr_values: "aal2" }, expect.anything()]);
  expect((await get("/password"))[0]).toBe(200);

  expect(await post("/again", { acr: "aal2" })).toBe(204);
  for (const path of ["/pay", "/strong", "/both"]) expect(await get(path)).toMatchObject([200, { user: "ada" }, null]);
  twin.advance(14 * minute);
  expect((await get("/pay"))[0]).toBe(200);
  twin.advance(2 * minute);
  expect(await get("/pay")).toMatchObject([403, { auth_time: expect.any(Number) }, expect.anything()]);
  expect((await get("/both"))[0]).toBe(200);
});

test.for([
  ["/twice", "[null,null]"],
  ["/cart", expect.not.stringContaining('"ada"')],
])("after an impersonation has ended, POST %s leaves the staff member's session alone", async ([path, body]) => {
  await post("/login");
  await post("/support");
  await twin.user("eve").revokeAll();
  expect(await get("/who"), "a read falls back").toMatchObject([200, { user: "ada" }, null]);
  expect(await (await browser.ask(site, shop + path, {})).text()).toEqual(body);
  const write = async (): Promise<unknown> => (await browser.ask(site, `${shop}/twice`, {})).json();
  expect(await write(), "a second click has no session either").toEqual([null, null]);
  await browser.ask(site, "https://shop.example/api/session");
  expect(await write(), "the next write is the staff member's").toMatchObject([{ user_id: "ada" }, { user_id: "ada" }]);
  await post("/logout");
  expect((await twin.user("ada").sessions()).sessions).toEqual([]);
});

test.for(["/stop", "/logout"])("after an impersonation has ended, POST %s logs the staff member out", async (path) => {
  await post("/login");
  await post("/support");
  await twin.user("eve").revokeAll();
  await post(path);
  expect((await twin.user("ada").sessions()).sessions).toEqual([]);
});

test.for(durations.valid)("the maximum age $text means $seconds s", async ({ text, seconds }) => {
  const { session } = await twin.create({ user_id: "ada", auth: { method: "import" } });
  const refused = refusal(session, { maxAge: text });
  expect(await refused?.json()).toMatchObject({ code: "step_up_required", max_age: seconds });
});

test("a mistake in a requirement stops the application when it starts", () => {
  for (const wrong of [...durations.invalid, undefined, 900]) {
    expect(() => holdfast.requireFresh(wrong as string), String(wrong)).toThrow('write it like "15m"');
  }
  expect(() => holdfast.requireLevel()).toThrow("a level is");
  expect(() => holdfast.requireLevel('aal2"')).toThrow("a level is");
});

test("a trouble of the cluster asks nobody for a new login", async () => {
  await post("/login");
  vi.spyOn(console, "error").mockImplementation(() => {});
  twin.outage = true;
  expect((await browser.ask(site, `${shop}/pay`)).status).toBe(503);
});

test("short tokens are kept for the last 100 services only, because visitors may choose their names", async () => {
  const { token } = await twin.create({ user_id: "ada" });
  const request = new Request(shop, { headers: { cookie: `__Host-holdfast=${token}` } });
  const of = async (audience: string) => (await holdfast.shortToken(request, { audience })).token;
  const [first, second] = [await of("first"), await of("second")];
  for (let n = 0; n < 98; n++) await of(`service ${n}`);
  expect(await of("first")).toBe(first);
  await of("one more");
  expect(await of("first"), "it was used after the second").toBe(first);
  expect(await of("second")).not.toBe(second);
});

test("another service recognizes the user by a short token", async () => {
  const app = expressSite(holdfast);
  const orders = createVerifier<{ plan: string }>({ audience: "orders", fetch: twin.fetch });
  app.get("/orders", requireToken(orders), (request, response) => {
    const { sub, data } = (request as typeof request & WithToken<{ plan: string }>).auth;
    response.json({ sub, data });
  });
  app.post("/token", async (request, response) => {
    response.json(await holdfast.shortToken(request, { audience: "orders", claims: ["plan"] }));
  });
  const service = await listen(app);
  await browser.ask(service, `${shop}/login`, {});
  const { token, expires_in } = (await (await browser.ask(service, `${shop}/token`, {})).json()) as any;
  expect(expires_in).toBeGreaterThan(290);
  const call = (Authorization: string) =>
    service(new globalThis.Request(`${shop}/orders`, { headers: { Authorization } }));
  expect(await (await call(`Bearer ${token}`)).json()).toEqual({ sub: "ada", data: { plan: "free" } });
  const guest = await twin.session((await twin.create()).token).shortToken({ audience: "orders" });
  expect(await orders.verify(guest.token)).not.toHaveProperty("sub");
  for (const wrong of ["", `Session ${token}`, `Bearer ${token}x`, `Bearer ${guest.token}`]) {
    const answer = await call(wrong);
    expect([answer.status, answer.headers.get("www-authenticate")]).toEqual([401, 'Bearer error="invalid_token"']);
  }
});
