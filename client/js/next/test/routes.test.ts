import { Holdfast } from "@holdfast/node";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { createHoldfast, type NextOptions } from "@holdfast/next";
import { notFound, permanentRedirect, redirect } from "next/navigation";
import { beforeEach, expect, test } from "vitest";
import { Browser } from "./browser.js";

let twin: Twin;
let browser: Browser;

beforeEach(() => {
  twin = createTwin({ protectedKeys: ["plan"] });
  browser = new Browser();
});

/** Logs the browser in, and returns the session routes. */
async function routes(options: NextOptions = {}) {
  const holdfast = createHoldfast({ client: twin, browserWritable: ["theme", "plan"], ...options });
  const session = await browser.act(() => holdfast.signIn({ user_id: "ada", data: { theme: "light", plan: "free" } }));
  return { ...holdfast.handlers, ...holdfast.refreshHandlers, session };
}

test("GET gives the session, and 304 to who has it", async () => {
  const { GET, session } = await routes();
  const answer = await browser.fetch(GET);
  expect(answer.headers.get("cache-control")).toBe("private, no-store");
  expect(await answer.json()).toMatchObject({ session: { id: session.id, data: { theme: "light" } } });
  const etag = answer.headers.get("etag")!;
  for (const known of [etag, `W/${etag}`, `"other", ${etag}`]) {
    const again = await browser.fetch(GET, "", { headers: { "if-none-match": known } });
    expect(again.status, known).toBe(304);
    expect(Number(again.headers.get("holdfast-expires-in"))).toBeGreaterThan(0);
  }

  const other = new Browser();
  await other.act(() => createHoldfast({ client: twin }).signIn({ user_id: "eve" }));
  const hers = await other.fetch(GET, "", { headers: { "if-none-match": answer.headers.get("etag")! } });
  expect(hers.status, "the same version of another session").toBe(200);
});

test("a read that follows somebody else's write is remembered for the next page", async () => {
  const { GET } = await routes();
  const index = () => browser.cookies.get("__Host-holdfast-index")!.value;
  const before = index();
  await new Holdfast({ fetch: twin.fetch, key: twin.key }).user("ada").update({ plan: "pro" });
  await browser.fetch(GET, "", { headers: { "holdfast-consistency": "strong" } });
  expect(index()).not.toBe(before);
});

test("a page that asks by itself is no activity, and its user is", async () => {
  const { GET, session } = await routes();
  const active = async () => (await twin.byId(session.id).get())!.last_active_at;
  twin.advance(600_000);
  await browser.fetch(GET, "", { headers: { "holdfast-touch": "no" } });
  expect(await active()).toBe(session.last_active_at);
  await browser.fetch(GET);
  expect(await active()).not.toBe(session.last_active_at);
});

test("only a session that is over is a 401", async () => {
  const { GET, PATCH, DELETE, POST, session } = await routes();
  twin.outage = true;
  for (const [handler, method] of [
    [GET, "GET"],
    [PATCH, "PATCH"],
    [DELETE, "DELETE"],
    [POST, "POST"],
  ] as const) {
    const answer = await browser.fetch(handler, "", { method, ...(method === "PATCH" && { body: { theme: "dark" } }) });
    expect(answer.status, method).toBe(503);
    expect(answer.headers.get("retry-after"), method).toBe("1");
  }
  twin.outage = false;
  expect((await browser.fetch(GET)).status).toBe(200);
  await twin.byId(session.id).revoke();
  expect((await browser.fetch(GET)).status).toBe(401);
  expect((await browser.fetch(POST, "", { method: "POST" })).status).toBe(401);
  expect((await new Browser().fetch(GET)).status).toBe(401);
});

test("a patch without end is given up, whoever sends it", async () => {
  const { PATCH } = await routes();
  let sent = 0;
  const body = new ReadableStream({
    pull(controller) {
      if (sent++ === 1000) controller.close();
      else controller.enqueue(new Uint8Array(64 * 1024).fill(32));
    },
  });
  const request = new Request("https://shop.example/api/session", { method: "PATCH", body, duplex: "half" } as object);
  expect((await browser.act(() => PATCH(request))).status).toBe(413);
  expect(sent).toBeLessThan(20);
});

test("PATCH changes what the browser may change, and nothing else", async () => {
  const { PATCH, session } = await routes();
  const patch = async (body: unknown, headers = {}) => {
    const answer = await browser.fetch(PATCH, "", { method: "PATCH", body, headers });
    return [answer.status, (await answer.json()).code];
  };
  expect(await patch({ theme: "dark" }, { "if-match": `"${session.version}-gzip"` })).toEqual([200, undefined]);
  expect(await patch({ theme: "light" }, { "if-match": `"${session.version}"` })).toEqual([412, "version_conflict"]);
  const now = session.version + 1;
  expect(await patch({ theme: "light" }, { "if-match": `"${session.id}.${now}"` })).toEqual([200, undefined]);
  const another = "00000000-0000-7000-8000-000000000000";
  expect(await patch({ theme: "dark" }, { "if-match": `"${another}.${now + 1}"` })).toEqual([412, "version_conflict"]);
  expect(await patch({ theme: "dark", role: "admin" })).toEqual([403, "protected_key"]);
  expect(await patch({ plan: "pro" }), "the cluster protects it, whatever the application says").toEqual([
    403,
    "protected_key",
  ]);
  expect(await patch(["theme"])).toEqual([400, "invalid_request"]);
  expect(await patch({ theme: "dark" }, { "if-match": "yes" })).toEqual([400, "invalid_request"]);
});

test("DELETE logs out here, on one device, or everywhere", async () => {
  const { GET, DELETE } = await routes();
  const others = [new Browser(), new Browser()];
  for (const other of others) await other.act(() => createHoldfast({ client: twin }).signIn({ user_id: "ada" }));
  const { sessions } = await (await browser.fetch(GET, "?devices")).json();
  expect(sessions).toHaveLength(3);
  const remove = async (query: string) => (await browser.fetch(DELETE, query, { method: "DELETE" })).status;
  expect(await remove(`?id=${sessions.find((each: { is_current: boolean }) => !each.is_current).id}`)).toBe(204);
  expect(await remove("?id=00000000-0000-7000-8000-000000000000")).toBe(404);
  expect((await (await browser.fetch(GET, "?devices")).json()).sessions).toHaveLength(2);
  expect(await remove("?everywhere")).toBe(204);
  expect(browser.cookies.size).toBe(0);
  for (const other of others) expect((await other.fetch(GET)).status).toBe(401);
  expect(await remove("")).toBe(204);
  expect(await remove("?everywhere"), "nobody says whose").toBe(401);
});

test("a refresh keeps the token, or gives the browser another one if the application wants that", async () => {
  const { POST } = await routes({ rotate: true });
  const token = () => browser.cookies.get("__Host-holdfast")!;
  const old = token();
  twin.advance(3_600_000 / 2);
  const answer = await browser.fetch(POST, "", { method: "POST" });
  expect(token().value).not.toBe(old.value);
  expect(Math.abs(old.maxAge! - 1800 - token().maxAge!), "what is left of the absolute time").toBeLessThanOrEqual(1);
  expect(token().maxAge! % 1, "browsers ignore a Max-Age with a fraction (RFC 6265, 5.2.2)").toBe(0);
  expect(await answer.text()).not.toContain(token().value.split(".")[1]);

  const { refreshHandlers } = createHoldfast({ client: twin });
  twin.advance(60_000);
  const kept = token().value;
  await browser.fetch(refreshHandlers.POST, "", { method: "POST" });
  expect(token().value).toBe(kept);
});

test("a stream that broke goes on behind its last event", async () => {
  const { GET, session } = await routes();
  const open = async (headers = {}) =>
    (await browser.fetch(GET, "?events", { headers })).body!.pipeThrough(new TextDecoderStream()).getReader();
  const first = await open();
  await first.read();
  await twin.byId(session.id).update({ theme: "dark" });
  const id = /^id: (\S+)/.exec((await first.read()).value!)![1]!;
  await first.cancel();

  await twin.byId(session.id).update({ theme: "light" });
  const second = await open({ "last-event-id": id });
  await second.read();
  expect((await second.read()).value).toContain('"version":3');
  await second.cancel();
});

test.for([
  [undefined, "private"],
  ["max-age=60", "max-age=60, private"],
  ["no-cache", "no-cache, private"],
  ['private="X-Name"', 'private="X-Name", private'],
  ["max-age=60, Public", "max-age=60, Public"],
  ["s-maxage=60", "s-maxage=60"],
  ["private, max-age=60", "private, max-age=60"],
  ["no-store", "no-store"],
])("withSession turns Cache-Control: %s into %s", async ([set, sent]) => {
  const { withSession } = createHoldfast({ client: twin });
  const { headers } = await browser.fetch(withSession(() => new Response("", { headers: set ? { "Cache-Control": set } : {} })));
  expect([headers.get("Cache-Control"), headers.get("Vary")]).toEqual([`${sent}, no-cache="Set-Cookie"`, "Cookie"]);
});

const post = (type: string) => ({ method: "POST", headers: { "content-type": type } });

test.for<[string, () => never, object, number, string | null]>([
  ["redirect", () => redirect("/files;v=1?signature=a"), {}, 307, "/files;v=1?signature=a"],
  ["permanentRedirect", () => permanentRedirect("/ada"), {}, 308, "/ada"],
  ["redirect after a form", () => redirect("/ada"), post("application/x-www-form-urlencoded"), 303, "/ada"],
  ["redirect after an upload", () => redirect("/ada"), post("multipart/form-data; boundary=a"), 303, "/ada"],
  ["redirect after JSON", () => redirect("/ada"), post("application/json"), 307, "/ada"],
  ["notFound", notFound, {}, 404, null],
])("withSession keeps the response of %s private", async ([, handler, init, status, location]) => {
  const response = await browser.fetch(createHoldfast({ client: twin }).withSession(handler), "", init);
  expect([response.status, response.headers.get("Location")]).toEqual([status, location]);
  expect(response.headers.get("Cache-Control")).toContain("private");
});

test("withSession passes on the other errors of Next.js", async () => {
  const error = Object.assign(new Error("not static"), { digest: "DYNAMIC_SERVER_USAGE" });
  await expect(browser.fetch(createHoldfast({ client: twin }).withSession(() => Promise.reject(error)))).rejects.toBe(error);
});
