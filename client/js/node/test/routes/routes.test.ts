import { createHoldfast } from "@holdfast/node/routes";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { Browser, type Site } from "../stores/browser.js";
import { expressSite, listen, servers } from "./servers.js";

const routes = "https://shop.example/api/session";

let twin: Twin;
beforeEach(() => {
  twin = createTwin({ protectedKeys: ["plan"] });
});

/** A browser in which a page of the site calls the session routes. */
class Visitor extends Browser {
  readonly #site: Site;

  constructor(site: Site) {
    super();
    this.#site = site;
  }

  call(method: string, path = "", body?: object, headers: object = {}): Promise<Response> {
    return this.ask(this.#site, routes + path, body, {
      method,
      headers: { "Sec-Fetch-Site": "same-origin", ...headers },
    });
  }

  /** Calls a route, and returns the status and the error code, or the session's theme if there is no error. */
  async try(...call: Parameters<Visitor["call"]>): Promise<[number, string?]> {
    const answer = await this.call(...call);
    const { code, session } = answer.status === 204 ? {} : ((await answer.json()) as any);
    return [answer.status, code ?? session?.data.theme];
  }

  async logIn(): Promise<this> {
    await this.ask(this.#site, "https://shop.example/login", {});
    return this;
  }
}

describe.each(Object.entries(servers))("on %s", (_, open) => {
  const options = { browserWritable: ["theme", "plan"] };

  test("a browser reads and changes its session, but not what is protected, and logs out everywhere", async () => {
    const site = await open({ client: twin, ...options });
    const browser = new Visitor(site);
    expect(await browser.try("GET")).toEqual([401, "session_invalid"]);
    await browser.logIn();
    expect(browser.cookie).toMatch(/__Host-holdfast=hfs_.*; __Host-holdfast-index=/);
    expect(await browser.try("GET")).toEqual([200, "light"]);
    expect(await browser.try("PATCH", "", { theme: "dark" })).toEqual([200, "dark"]);
    expect(await browser.try("PATCH", "", { role: "admin" })).toEqual([403, "protected_key"]);
    expect(await browser.try("PATCH", "", { plan: "pro" }), "the cluster protects it").toEqual([403, "protected_key"]);
    expect(await browser.try("POST", "/refresh")).toEqual([200, "dark"]);

    const phone = await new Visitor(site).logIn();
    expect(((await (await phone.call("GET", "?devices")).json()) as any).sessions).toHaveLength(2);
    expect(await browser.try("DELETE", "?everywhere")).toEqual([204, undefined]);
    expect(browser.cookie).not.toContain("holdfast");
    expect(await phone.try("GET")).toEqual([401, "session_invalid"]);
  });

  test("a write that a page of another origin has made is refused", async () => {
    const browser = await new Visitor(await open({ client: twin, ...options })).logIn();
    const old = { "Sec-Fetch-Site": "", Host: "shop.example" };
    for (const headers of [{ "Sec-Fetch-Site": "cross-site" }, { ...old, Origin: "https://evil.example" }]) {
      expect(await browser.try("PATCH", "", { theme: "dark" }, headers)).toEqual([403, "cross_origin"]);
      expect(await browser.try("POST", "/refresh", {}, headers)).toEqual([403, "cross_origin"]);
      expect(await browser.try("DELETE", "?everywhere", {}, headers)).toEqual([403, "cross_origin"]);
    }
    expect(await browser.try("GET")).toEqual([200, "light"]);
  });

  test("trouble is no log out, and what is no route says so", async () => {
    const browser = await new Visitor(await open({ client: twin })).logIn();
    twin.outage = true;
    expect(await browser.try("GET")).toEqual([503, "no_leader"]);
    expect(await browser.try("DELETE")).toEqual([503, "no_leader"]);
    twin.outage = false;
    const answer = await browser.call("POST");
    expect([answer.status, answer.headers.get("allow")]).toEqual([405, "GET, HEAD, PATCH, DELETE"]);
    expect(await browser.try("GET", "/refresh")).toEqual([405, "method_not_allowed"]);
    expect(await browser.try("GET")).toEqual([200, "light"]);
  });

  test("a HEAD has the head of a GET, also from another origin, and a 401 names what it asks for", async () => {
    const site = await open({ client: twin, ...options });
    const stranger = await new Visitor(site).call("HEAD");
    expect([stranger.status, stranger.headers.get("www-authenticate")]).toEqual([401, "Session"]);
    const browser = await new Visitor(site).logIn();
    const { headers } = await browser.call("GET");
    const head = await browser.call("HEAD", "", undefined, { "Sec-Fetch-Site": "cross-site" });
    expect([head.status, head.headers.get("etag"), await head.text()]).toEqual([200, headers.get("etag"), ""]);
    const events = await browser.call("HEAD", "?events");
    expect([events.headers.get("content-type"), await events.text()]).toEqual(["text/event-stream", ""]);
    expect(events.headers.get("cache-control"), "compression would delay events").toContain("no-transform");
  });

  test("events come at once, and the stream ends with the session, or when the browser goes", async () => {
    const streams: AbortSignal[] = [];
    const fetch: typeof globalThis.fetch = (url, init) => {
      if (String(url).endsWith("/events/")) streams.push(init!.signal!);
      return twin.fetch(url, init);
    };
    const browser = await new Visitor(await open({ fetch, key: twin.key })).logIn();
    const follow = async () => {
      const { body } = await browser.call("GET", "?events");
      const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
      expect((await reader.read()).value).toBe("retry: 1000\n\n");
      return reader;
    };
    const [stays, goes] = [await follow(), await follow()];
    await twin.user("ada").update({ theme: "dark" });
    for (const reader of [stays, goes]) expect((await reader.read()).value).toContain("event: updated\n");
    await goes.cancel();
    await vi.waitFor(() => expect(streams.map(({ aborted }) => aborted)).toEqual([false, true]));
    await twin.user("ada").revokeAll();
    expect((await stays.read()).value).toContain("event: revoked\n");
    expect((await stays.read()).done).toBe(true);
  });
});

test("a server changes what the browser may not, and the browser's next request sees it through any node", async () => {
  const holdfast = createHoldfast({ client: twin });
  const app = expressSite(holdfast);
  app.post("/pay", async (request, response) => {
    const { version } = (await holdfast.auth(request))!;
    await holdfast.updateSession(request, response, { plan: "pro" }, { ifMatch: version });
    response.sendStatus(204);
  });
  const site = await listen(app);
  const browser = await new Visitor(site).logIn();
  const before = browser.cookie;
  await browser.ask(site, "https://shop.example/pay", {});
  expect(await holdfast.auth(new Request(routes, { headers: { Cookie: browser.cookie } }))).toMatchObject({
    data: { plan: "pro" },
  });
  const index = /(?<=holdfast-index=).+/;
  expect(index.exec(browser.cookie)![0] > index.exec(before)![0]).toBe(true);
  expect(await holdfast.auth(new Request(routes))).toBeNull();
});

test("a strong read asks the leader", async () => {
  const asked: (string | null)[] = [];
  const fetch: typeof globalThis.fetch = (input, init) => {
    asked.push(new Request(input, init).headers.get("holdfast-consistency"));
    return twin.fetch(input, init);
  };
  const { auth } = createHoldfast({ fetch, key: twin.key });
  const headers = { Cookie: `__Host-holdfast=${(await twin.create()).token}` };
  expect(await auth(new Request(routes, { headers }))).not.toBeNull();
  expect(await auth(new Request(routes, { headers }), { consistency: "strong" })).not.toBeNull();
  expect(asked).toEqual([null, "strong"]);
});

test("in an outage, the framework's error page says that a logout has failed", async () => {
  const headers = { Cookie: `__Host-holdfast=${(await twin.create({ user_id: "ada" })).token}` };
  const httpError = (status: number, message: string): Error => new Error(`${status} ${message}`);
  const visit = createHoldfast({ client: twin }).visit(new Request(routes, { headers }), { httpError });
  const log = vi.spyOn(console, "error").mockReturnValue();
  twin.outage = true;
  for (const logOut of [visit.signOut, visit.signOutOthers, () => visit.signOutDevice("1")]) {
    await expect(logOut()).rejects.toThrow(/^503 .*may still be logged in/);
  }
  await expect(visit.auth()).rejects.toThrow("503 The session store is unavailable. Try again.");
  log.mockRestore();
});

test("who signs in or out is known for the rest of that request, and the cookies go with the session", async () => {
  const { auth, signIn, signOut, updateSession } = createHoldfast({ client: twin });
  const request = new Request(routes);
  const headers = new Headers();
  await signIn(request, headers, { user_id: "ada" });
  await updateSession(request, headers, { theme: "dark" });
  expect(await auth(request)).toMatchObject({ user_id: "ada", data: { theme: "dark" } });

  twin.outage = true;
  const kept = new Headers();
  await expect(signOut(request, kept)).rejects.toMatchObject({ status: 503 });
  expect(kept.getSetCookie()).toEqual([]);
  twin.outage = false;
  const phone = await twin.create({ user_id: "ada" });
  await signOut(request, kept, { everywhere: true });
  expect(kept.getSetCookie()).toEqual([
    expect.stringMatching(/^__Host-holdfast=; .*Max-Age=0/),
    expect.stringMatching(/^__Host-holdfast-index=; .*Max-Age=0/),
  ]);
  expect(await auth(request)).toBeNull();
  expect(await twin.session(phone.token).get()).toBeNull();
});

test("a cluster that cannot be reached is a 503 of Express's, and no fault of the application", async () => {
  const fetch = (): Promise<Response> => Promise.reject(new TypeError("fetch failed", { cause: new Error("refused") }));
  const { auth } = createHoldfast({ fetch, key: twin.key, timeout: 1 });
  const request = new Request(routes, { headers: { Cookie: "__Host-holdfast=hfs_1" } });
  await expect(auth(request)).rejects.toMatchObject({ name: "UnavailableError", code: "unreachable", status: 503 });
});

test("a nearly full disk is a 503 too, with its own class of error", async () => {
  const full = { status: 507, headers: { "Content-Type": "application/problem+json" } };
  const { signIn } = createHoldfast({ fetch: async () => Response.json({ code: "disk_low" }, full), key: twin.key });
  await expect(signIn(new Request(routes), new Headers(), {})).rejects.toMatchObject({ name: "HoldfastError", code: "disk_low", status: 503 });
});

test("a wrong service key does not look like a log out", async () => {
  const { auth, signIn, updateSession } = createHoldfast({ fetch: twin.fetch, key: "hfk_wrong" });
  const request = new Request(routes, { headers: { Cookie: `__Host-holdfast=${(await twin.create()).token}` } });
  const calls = [() => auth(request), () => signIn(request, new Headers(), {}), () => updateSession(request, new Headers(), {})];
  for (const call of calls) {
    await expect(call()).rejects.toMatchObject({ code: "key_invalid", status: 503, statusCode: 503, expose: false });
  }
  const over = updateSession(new Request(routes), new Headers(), {});
  await expect(over, "and a session that is over does").rejects.toMatchObject({ status: 401 });
});
