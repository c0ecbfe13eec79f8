import { Holdfast, HoldfastError, UnavailableError } from "@holdfast/node";
import { Application } from "@holdfast/node/internal";
import { HoldfastStore } from "@holdfast/node/express-session";
import { createHoldfast } from "@holdfast/node/routes";
import { getEventListeners } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { inspect } from "node:util";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import ownerCases from "../../../testdata/owners.json" with { type: "json" }; // as in the tests of nodes and other clients
import pastedCases from "../../../testdata/pasted.json" with { type: "json" };

const key = "hfk_the-service-key";
const token = "hfs_01a2833e-4099-7d3e-b89c-be3be19ab70d.the-secret";
const addresses = ["http://a.invalid", "http://b.invalid", "http://c.invalid"];

test("a proxy that refuses a slash in a key is told from a wrong address", async () => {
  const holdfast = new Holdfast({ addresses, key, ...cluster(new Response("Not Found", { status: 404 })) });
  await expect(holdfast.items("files").get("a/b")).rejects.toThrow(/check the address.*AllowEncodedSlashes NoDecode/);
});

type Sent = { url: string; headers: Record<string, string>; signal: AbortSignal };

/**
 * Returns a `fetch` that returns the given responses in order, and repeats the last one. `sent` contains the requests.
 */
function cluster(...answers: (Response | Error)[]): { sent: Sent[]; fetch: typeof globalThis.fetch } {
  const sent: Sent[] = [];
  const fetch = async (url: unknown, init?: unknown): Promise<Response> => {
    sent.push({ url, ...(init as object) } as Sent);
    const answer = answers.length > 1 ? answers.shift()! : answers[0]!;
    if (answer instanceof Error) {
      throw answer;
    }
    return answer.clone();
  };
  return { sent, fetch: fetch as typeof globalThis.fetch };
}

const problem = (status: number, code: string, headers: Record<string, string> = {}): Response =>
  new Response(JSON.stringify({ code, detail: "what to do" }), {
    status,
    headers: { "Content-Type": "application/problem+json", ...headers },
  });
const refused = new TypeError("fetch failed", { cause: new Error("connect ECONNREFUSED") });
const ok = new Response(JSON.stringify({ session: { version: 2 } }), {
  headers: { "Holdfast-Index": `${"a".repeat(16)}.7` },
});

const open = (fetch: typeof globalThis.fetch, options: object = {}): Holdfast =>
  new Holdfast({ addresses, key, fetch, timeout: 250, ...options });

describe("a call", () => {
  test("goes on to the next node, as the same write", async () => {
    const { sent, fetch } = cluster(refused, problem(503, "draining"), ok);
    await open(fetch).session(token).update({ n: 1 });
    expect(new Set(sent.map(({ url }) => new URL(url).origin)).size).toBe(3);
    const keys = new Set(sent.map(({ headers }) => headers["Idempotency-Key"]));
    expect([...keys]).toEqual([expect.stringMatching(/^[0-9a-f-]{36}$/)]);
  });

  // What fetch throws in each runtime, when a node is down, dies, or has an unknown certificate.
  const refusedByBun = "ECONNREFUSED: Unable to connect. Is the computer able to access the url?";
  const deno = "error sending request for url (http://a.invalid/api/users/?id=ada): client error (Connect): ";
  test.for<[string, Error, string]>([
    ["Node.js", refused, "(connect ECONNREFUSED): check the address"],
    ["Bun 1.5", Object.assign(new TypeError(refusedByBun), { code: "ECONNREFUSED" }), "Unable to connect): check"],
    ["Bun 1.3", Object.assign(new Error("Unable to connect. Is"), { code: "ConnectionRefused" }), "(Unable to connect):"],
    ["Bun", Object.assign(new Error("unable to verify"), { code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" }), "NODE_EXTRA_CA_CERTS"],
    ["Deno", new TypeError(`${deno}tcp connect error: Connection refused`), "(tcp connect error: Connection refused):"],
    ["Deno", new TypeError("error reading a body from connection"), "(error reading a body from connection):"],
    ["Deno", new TypeError(`${deno}invalid peer certificate: UnknownIssuer`), "NODE_EXTRA_CA_CERTS"],
  ])("goes on to the next node after a network error of %s: %s", async ([, error, reason]) => {
    await open(cluster(error, ok).fetch).stats();
    await expect(open(cluster(error).fetch).stats()).rejects.toThrow(reason);
  });

  test.for([400, 403, 404, 409, 412, 413, 429, 500, 507])(
    "is not repeated after a refusal with status %i",
    async (status) => {
      const { sent, fetch } = cluster(problem(status, "some_code", { "Retry-After": "30" }));
      await expect(open(fetch).session(token).update({ n: 1 })).rejects.toMatchObject({
        status,
        code: "some_code",
        retryAfter: 30,
      });
      expect(sent).toHaveLength(1);
    },
  );

  test("ends in time, with the last reason, when no node can answer", async () => {
    const began = performance.now();
    const { sent, fetch } = cluster(refused);
    await expect(open(fetch).stats()).rejects.toThrow(/unreachable: http:.*ECONNREFUSED.*check the address/);
    expect(performance.now() - began).toBeLessThan(2000);
    expect(sent.length).toBeGreaterThanOrEqual(3);
    expect(sent.length).toBeLessThan(20);
  });

  test("reads no time of day, also while a node is away: Next refuses to prefetch a page that does", async () => {
    const clock = vi.spyOn(Date, "now");
    const holdfast = open(cluster(refused, ok).fetch);
    await holdfast.session(token).get();
    await holdfast.session(token).get();
    expect(clock).not.toHaveBeenCalled();
    clock.mockRestore();
  });

  test("gives up a node that does not answer", async () => {
    const fetch = ((_: unknown, { signal }: { signal: AbortSignal }) =>
      new Promise((_resolve, reject) =>
        signal.addEventListener("abort", () => reject(signal.reason as Error)),
      )) as typeof globalThis.fetch;
    await expect(open(fetch, { attemptTimeout: 60 }).stats()).rejects.toMatchObject({
      code: "timeout",
      name: "UnavailableError",
    });
  });

  test("leaves a silent node also for callers who are impatient", async () => {
    let silent: string | undefined;
    const fetch = ((url: string, { signal }: { signal: AbortSignal }) =>
      url.startsWith((silent ??= new URL(url).origin))
        ? new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)))
        : Promise.resolve(ok.clone())) as typeof globalThis.fetch;
    const holdfast = open(fetch, { timeout: 10_000 });
    await expect(holdfast.stats({ signal: AbortSignal.timeout(50) })).rejects.toMatchObject({ name: "TimeoutError" });
    await holdfast.stats({ signal: AbortSignal.timeout(2000) });
  });

  test("ends with its signal, also in a pause, and leaves nothing behind on it", async () => {
    const stop = new AbortController();
    const { fetch } = cluster(refused);
    const call = open(fetch, { timeout: 60_000 }).stats({ signal: stop.signal });
    setTimeout(() => stop.abort(new Error("enough")), 100);
    await expect(call).rejects.toThrow("enough");
    expect(getEventListeners(stop.signal, "abort")).toEqual([]);
  });

  test("reads at least what was written, in the process and in the context", async () => {
    const { sent, fetch } = cluster(ok);
    const holdfast = open(fetch);
    await holdfast.session(token, { index: "rubbish" }).update({ n: 1 });
    await holdfast.session(token).get();
    await holdfast.session(token, { index: `${"a".repeat(16)}.9` }).get();
    expect(sent.map(({ headers }) => headers["Holdfast-Index"])).toEqual([
      undefined,
      `${"a".repeat(16)}.7`,
      `${"a".repeat(16)}.9`,
    ]);
  });

  test("says for whom it is made", async () => {
    const { sent, fetch } = cluster(ok);
    await open(fetch)
      .session(token, { ip: "2001:db8::1", userAgent: "Füchsin\n", consistency: "strong" })
      .get({ touch: false });
    expect(sent[0]!.headers).toEqual({
      "Accept-Encoding": "identity",
      Authorization: `Bearer ${key}`,
      "Holdfast-Session": token,
      "Holdfast-Client-IP": "2001:db8::1",
      "Holdfast-Client-User-Agent": "F?chsin?",
      "Holdfast-Consistency": "strong",
      "Holdfast-Touch": "no",
    });
  });

  test.for([
    ["192.0.2.7:51324", "192.0.2.7"],
    ["[2001:db8::1]:443", "2001:db8::1"],
    ["::ffff:192.0.2.7", "192.0.2.7"],
    ["192.0.2.700", undefined],
    ["192.0.2", undefined],
    ["cafe", undefined],
    ["1:2:3", undefined],
    ["unknown", undefined],
  ])("names an address as nodes take it, or none: %s is %s", async ([ip, named]) => {
    const { sent, fetch } = cluster(ok);
    await open(fetch).session(token, { ip }).get();
    expect(sent[0]!.headers["Holdfast-Client-IP"]).toBe(named);
  });

  test("stays small enough for a node, whatever a browser has sent", async () => {
    const { sent, fetch } = cluster(ok);
    const much = "x".repeat(1_000_000);
    await open(fetch).session(`hfs_${much}`, { userAgent: much }).get();
    expect(JSON.stringify(sent[0]!.headers).length).toBeLessThan(16_384);
    expect(sent[0]!.headers["Holdfast-Session"]).toBe("malformed");
  });

  test.for([{ digest: "DYNAMIC_SERVER_USAGE" }, { code: "NEXT_STATIC_GEN_BAILOUT" }])(
    "leaves alone what frameworks throw through fetch: %j",
    async (marks) => {
      const signal = Object.assign(new Error("this page is not static"), marks);
      const { sent, fetch } = cluster(signal);
      await expect(open(fetch).stats()).rejects.toBe(signal);
      expect(sent).toHaveLength(1);
    },
  );
});

describe("an error", () => {
  test("says what to do about a certificate", async () => {
    const cause = Object.assign(new Error("unable to verify"), { code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" });
    const { fetch } = cluster(new TypeError("fetch failed", { cause }));
    await expect(open(fetch).stats()).rejects.toThrow("NODE_EXTRA_CA_CERTS");
  });

  test("is not done because a balancer's page for maintenance says 200", async () => {
    const holdfast = open(cluster(new Response("<html>We are back soon.")).fetch);
    const [session, items] = [holdfast.session(token), holdfast.items("shop")];
    for (const call of [session.revoke(), items.get("a"), items.set("a", "b", { ttl: 60 }), items.delete("a")]) {
      await expect(call).rejects.toMatchObject({ code: "unexpected_answer" });
    }
  });

  test("says when the address is another server's", async () => {
    await expect(open(cluster(new Response("<html>", { status: 404 })).fetch).stats()).rejects.toMatchObject({
      code: "unexpected_answer",
    });
    await expect(open(cluster(new Response("<html>")).fetch).session(token).get()).rejects.toMatchObject({
      code: "unexpected_answer",
    });
    const moved = new Response(null, { status: 308, headers: { Location: "https://elsewhere.invalid/" } });
    await expect(open(cluster(moved).fetch).stats()).rejects.toMatchObject({ code: "redirected" });
  });

  test.for([
    refused,
    problem(401, "session_invalid"),
    problem(403, "forbidden"),
    problem(503, "no_leader"),
    new Response("<html>", { status: 502 }),
  ])("holds no token and no key: %s", async (answer) => {
    const error: unknown = await open(cluster(answer).fetch)
      .session(token)
      .update({ password: "hunter2" })
      .catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(HoldfastError);
    expect(inspect(error, { depth: 9, showHidden: true }) + JSON.stringify(error)).not.toMatch(
      /the-service-key|the-secret|hunter2/,
    );
  });

  test.for([
    { addresses: "http://user:hfk_x@a.invalid" },
    { addresses: "ftp://a.invalid" },
    { addresses: ["a b"] },
    { addresses: "http://a.invalid/api" },
    { key: "hfk_a\nb" },
    { key: "hfs_x" },
  ])("tells of wrong settings at once, without repeating them: %j", (options) => {
    expect(() => new Holdfast(options)).toThrow(HoldfastError);
    expect(() => new Holdfast(options)).toThrow(/^(?!.*(hfk_[ax]|hfs_x))/);
  });

  test("of a node's own trouble is never a logout", async () => {
    await expect(
      open(cluster(problem(503, "stale_node")).fetch)
        .session(token)
        .get(),
    ).rejects.toThrow(UnavailableError);
    expect(
      await open(cluster(problem(401, "session_invalid")).fetch)
        .session(token)
        .get(),
    ).toBeNull();
    await expect(
      open(cluster(problem(401, "key_invalid")).fetch)
        .session(token)
        .get(),
    ).rejects.toMatchObject({ code: "key_invalid" });
  });
});

test("a proxy that compresses answers, and weakens their ETags by that, has no reason to", async () => {
  const proxy = createServer(({ headers }, response) => {
    const compresses = /gzip/.test(headers["accept-encoding"] ?? "");
    const index = `${"a".repeat(16)}.7`;
    response.writeHead(200, { ETag: compresses ? 'W/"7"' : '"7"', "Holdfast-Index": index }).end("value");
  });
  await new Promise<void>((listens) => proxy.listen(0, "127.0.0.1", listens));
  const { port } = proxy.address() as AddressInfo;
  try {
    const holdfast = new Holdfast({ addresses: `127.0.0.1:${port}`, key });
    expect((await holdfast.items("shop").get("a"))!.etag, "what ifMatch takes").toBe('"7"');
  } finally {
    proxy.closeAllConnections();
    proxy.close();
  }
});

test("a stream does not show a token again that was rotated away: the cluster would take it for stolen", async () => {
  const data = JSON.stringify({ id: "8-0", type: "rotated" });
  const { sent, fetch } = cluster(new Response(`id: 8-0\nevent: refreshed\ndata: ${data}\n\n`), problem(403, "forbidden"));
  const told = [];
  for await (const { type } of open(fetch).session(token).events()) told.push(type);
  expect(told).toEqual(["refreshed"]);
  expect(sent).toHaveLength(1);
});

test("a stream leaves a frozen node after a missed heartbeat, and within a rotated token's grace period", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const fetch = vi.fn(cluster(problem(401, "session_invalid")).fetch).mockImplementationOnce(async (_url, init) => {
    const start = (body: ReadableStreamDefaultController): void => {
      body.enqueue(Buffer.from("id: 17-0\n\n"));
      init!.signal!.onabort = () => body.error(init!.signal!.reason);
    };
    return new Response(new ReadableStream({ start }));
  });
  void open(fetch).session(token).events()[Symbol.asyncIterator]().next();
  await vi.advanceTimersByTimeAsync(16_000);
  expect(fetch).toHaveBeenCalledTimes(1);
  await vi.advanceTimersByTimeAsync(13_000);
  expect(fetch).toHaveBeenCalledTimes(2);
});

test("a read of a login's old key includes the move", async () => {
  const headers = { "Holdfast-Index": `${"a".repeat(16)}.7`, "Holdfast-Moved": "true", "Holdfast-Session-Id": "id" };
  const { sent, fetch } = cluster(new Response("", { headers }));
  const items = open(fetch).items("shop");
  await items.set("new", "", { ttl: 60, login: { user: "ada", replaces: { key: "old", sessionId: "id" } } });
  await items.get("old");
  expect(sent[1]!.headers["Holdfast-Index"]).toBe(headers["Holdfast-Index"]);
});

test("addresses and the key come from the environment", async () => {
  const { sent, fetch } = cluster(ok);
  process.env["HOLDFAST_ADDR"] = " n1.invalid:8081 ,";
  process.env["HOLDFAST_KEY"] = `${key}\n`;
  try {
    await new Holdfast({ fetch }).stats();
  } finally {
    delete process.env["HOLDFAST_ADDR"];
    delete process.env["HOLDFAST_KEY"];
  }
  expect(sent[0]).toMatchObject({
    url: "http://n1.invalid:8081/api/stats/",
    headers: { Authorization: `Bearer ${key}` },
  });
});

test.for(pastedCases.addresses)("addresses are found however the list is written: $text", async ({ text, addresses }) => {
  const { sent, fetch } = cluster(...addresses.slice(1).map(() => refused), ok);
  await new Holdfast({ addresses: text, key, fetch }).stats();
  const hosts = addresses.map((address) => address.replace(/^https:|\//g, ""));
  expect(sent.map(({ url }) => new URL(url).host).sort()).toEqual(hosts);
});

test.for(pastedCases.keys)("a key is sent without what its file has around it: $text", async ({ text, key }) => {
  process.env["HOLDFAST_KEY"] = text;
  try {
    for (const options of [{}, { key: text }]) {
      const { sent, fetch } = cluster(ok);
      await new Holdfast({ addresses, fetch, ...options }).stats();
      expect(sent[0]!.headers).toMatchObject({ Authorization: `Bearer ${key}` });
    }
  } finally {
    delete process.env["HOLDFAST_KEY"];
  }
});

test("printing a client, a session, or a store shows no token or key", () => {
  const holdfast = open(cluster(ok).fetch);
  const sessions = createHoldfast({ client: holdfast });
  const visit = sessions.visit(new Request("https://shop.example/", { headers: { cookie: `__Host-holdfast=${token}` } }));
  const all = [sessions, visit, holdfast.session(token), holdfast.login(token), new HoldfastStore({ holdfast, secret: key })];
  expect(inspect(all, { depth: 9, showHidden: true }) + JSON.stringify(all)).not.toMatch(/the-secret|the-service-key/);
});

test.for(pastedCases.sessions)("a session is named by what people paste: $text", async ({ text, id = "none" }) => {
  const { sent, fetch } = cluster(ok);
  await open(fetch).byId(text).revoke();
  await open(fetch).session(token).device(text).revoke();
  await open(fetch).history({ sessionId: text || id }); // an empty filter throws
  const paths = sent.map(({ url }) => url.replace(/^http:..[a-c].invalid/, ""));
  const path = `/api/sessions/by-id/${id}/`;
  expect(paths).toEqual([path, path, `/api/events/?session_id=${id}`]);
});

test.for([
  ["true", false],
  ["Yes", false],
  ['"on"\r', false],
  ["1", false],
  ["no", true],
  ["off", true],
  ["", true],
] as const)("cookies demand https unless HOLDFAST_INSECURE_COOKIES says so: %j", ([said, secure]) => {
  vi.stubEnv("HOLDFAST_INSECURE_COOKIES", said);
  try {
    expect(new Application({ key }).secure).toBe(secure);
  } finally {
    vi.unstubAllEnvs();
  }
});

test.for(ownerCases.owners)("a request names the owner $owner of an item", async ({ owner, header, query }) => {
  const { sent, fetch } = cluster(ok);
  const items = open(fetch).items("sessions");
  await items.set("a", "", { ttl: 60, owner });
  await items.increment("a", { ttl: 60, owner });
  expect(sent).toHaveLength(2);
  for (const { url, headers } of sent) {
    const text = new Headers(headers).get("holdfast-owner");
    expect(text === null ? undefined : Buffer.from(text, "latin1").toString()).toBe(header);
    expect(new URL(url).searchParams.get("owner") ?? undefined).toBe(query);
  }
});

test.for<[string, (client: Holdfast, user: string) => Promise<unknown>]>([
  ["a change", (client, user) => client.user(user).update({ plan: "pro" })],
  ["a list", (client, user) => client.user(user).sessions()],
  ["the end", (client, user) => client.items("sessions").deleteOwned(user)],
])("%s of all sessions of a user needs the user's id, not the user", async ([, call]) => {
  const { sent, fetch } = cluster(ok);
  await expect(call(open(fetch), { id: "ada" } as unknown as string)).rejects.toThrow("must be a string");
  expect(sent).toEqual([]);
});
