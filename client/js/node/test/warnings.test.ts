import { Holdfast, type HoldfastOptions } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import { httpTransport } from "@holdfast/node/http";
import { createHoldfast } from "@holdfast/node/routes";
import { createVerifier } from "@holdfast/node/tokens";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";

const log = vi.spyOn(console, "warn");
/** Returns what has been logged since the last call. */
const logged = (): unknown[] => log.mock.calls.splice(0).flat();
beforeEach(() => void log.mockReset().mockReturnValue());

describe("a missing key", () => {
  const mark = Symbol.for("@holdfast/node key missing");
  beforeEach(() => void vi.stubEnv("NODE_ENV", "production"));
  afterEach(() => {
    vi.unstubAllEnvs();
    Reflect.deleteProperty(globalThis, mark);
  });

  test.for<[string, () => unknown, number]>([
    ["an application", () => createHoldfast(), 1],
    ["an application with its own client", () => createHoldfast({ client: new Holdfast() }), 1],
    ["a store", () => new HoldfastStore(), 1],
    ["a service that verifies tokens", () => createVerifier({ audience: "orders" }), 0],
    ["a client for the tokens of users", () => new Holdfast().session("hfs_token"), 0],
    ["a program with a key", () => createHoldfast({ key: "hfk_key" }), 0],
  ])("is logged once when it starts, if it needs one: %s", ([, start, times]) => {
    start();
    start();
    expect(logged()).toEqual(Array(times).fill("HOLDFAST_KEY is not set: without a service key, nobody can log in"));
  });

  test.for([
    ["NODE_ENV", "test"],
    ["NEXT_PHASE", "phase-production-build"],
  ])("is not logged by tests and builds: %s=%s", ([name, value]) => {
    vi.stubEnv(name!, value);
    createHoldfast();
    expect(logged()).toEqual([]);
  });

  test("is named by the error of a call that needs it", async () => {
    const problem = { status: 401, headers: { "Content-Type": "application/problem+json" } };
    const fetch = async (): Promise<Response> => new Response('{"code":"login_invalid"}', problem);
    const error = { code: "key_invalid", status: 401, message: expect.stringContaining("HOLDFAST_KEY is not set") };
    const holdfast = new Holdfast({ fetch });
    await expect(holdfast.create({ user_id: "ada" })).rejects.toMatchObject(error);
    await expect(holdfast.events()[Symbol.asyncIterator]().next()).rejects.toMatchObject(error);
    await expect(holdfast.login("a.b.c").create()).rejects.toMatchObject({ code: "login_invalid" });
  });

  test("is named by a store's read for a visitor", async () => {
    // Like a node, which checks the headers about a visitor before it asks for a key
    const fetch = async (_: unknown, { headers }: RequestInit = {}): Promise<Response> => {
      const [status, code] = new Headers(headers).has("Holdfast-Client-IP") ? [400, "invalid_request"] : [401, "key_invalid"];
      return Response.json({ code }, { status, headers: { "Content-Type": "application/problem+json" } });
    };
    const forVisitor = { signal: AbortSignal.timeout(5000), visitor: { ip: "192.0.2.7" } };
    await expect(new Holdfast({ fetch }).items("sess").get("a", forVisitor)).rejects.toThrow("HOLDFAST_KEY is not set");
  });
});

test.for([
  [{ HTTP_PROXY: "http://proxy:3128", NODE_USE_ENV_PROXY: "1" }, "n1,n2"],
  [{ HTTP_PROXY: "http://proxy:3128", NODE_USE_ENV_PROXY: "1", NO_PROXY: "example.com, n2" }, "n1"],
  [{ HTTP_PROXY: "http://proxy:3128", NODE_USE_ENV_PROXY: "1", NO_PROXY: "*" }, ""],
  [{ HTTPS_PROXY: "http://proxy:3128", NODE_USE_ENV_PROXY: "1" }, ""],
  [{ HTTP_PROXY: "http://proxy:3128" }, ""],
] as const)("a proxy that sees the key is named: %j", ([variables, hosts], { skip }) => {
  skip("Bun" in globalThis || "Deno" in globalThis, "they always use HTTP_PROXY");
  for (const name of ["HTTP_PROXY", "http_proxy", "NO_PROXY", "no_proxy", "NODE_USE_ENV_PROXY"]) vi.stubEnv(name, "");
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  new Holdfast({ addresses: ["n1:80", "n2:80", "https://n3"], key: "hfk_key" });
  vi.unstubAllEnvs();
  expect(logged()).toEqual(hosts ? [`the proxy in HTTP_PROXY sees HOLDFAST_KEY: add ${hosts} to NO_PROXY`] : []);
});

test("a proxy is named only once fetch is in use", async () => {
  onTestFinished(() => void (vi.unstubAllEnvs(), vi.unstubAllGlobals()));
  const variables = { HTTP_PROXY: "http://proxy:3128", NODE_USE_ENV_PROXY: "1", NO_PROXY: "", no_proxy: "" };
  Object.entries({ ...variables, HOLDFAST_KEY: "hfk_key" }).forEach(([name, value]) => vi.stubEnv(name, value));
  vi.stubGlobal("fetch", async () => Response.json({ code: "forbidden" }, { status: 403 }));
  const warning = [expect.stringContaining("the proxy in HTTP_PROXY sees HOLDFAST_KEY")];

  new HoldfastStore();
  const holdfast = new Holdfast({ transport: httpTransport() });
  expect(logged()).toEqual([]);
  for (const expected of [warning, []]) {
    await expect(holdfast.events()[Symbol.asyncIterator]().next()).rejects.toThrow();
    expect(logged(), "a stream").toEqual(expected);
  }
  new HoldfastStore({ fetch });
  expect(logged()).toEqual(warning);
});

describe("an outage", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  const refuses = async (): Promise<Response> => {
    throw new TypeError("fetch failed", { cause: new Error("connect ECONNREFUSED") });
  };
  const isSilent: typeof fetch = (_, init) =>
    new Promise((_resolve, reject) => init!.signal!.addEventListener("abort", () => reject(init!.signal!.reason)));
  const hasNoLeader = async (): Promise<Response> =>
    new Response('{"code":"no_leader","detail":"what to do"}', {
      status: 503,
      headers: { "Content-Type": "application/problem+json" },
    });
  const calls: [string, (holdfast: Holdfast, signal: AbortSignal) => Promise<unknown>][] = [
    ["a call", (holdfast, signal) => holdfast.stats({ signal })],
    ["a stream", (holdfast, signal) => holdfast.events({ signal })[Symbol.asyncIterator]().next()],
  ];
  const cases = Object.entries({ refuses, isSilent, hasNoLeader }).flatMap(([name, fetch]) =>
    calls.map(([what, call]) => ({ name, fetch, what, call })),
  );

  test.for(cases)("is logged after a second, and then once a minute: $what, $name", async ({ name, fetch, call }) => {
    const reason = {
      refuses: "unreachable: http://a.invalid cannot be reached (connect ECONNREFUSED): check the address, and whether",
      isSilent: "check the addresses, and whether the nodes are running",
      hasNoLeader: "no_leader: what to do",
    }[name];
    const holdfast = new Holdfast({ addresses: "a.invalid", key: "hfk_key", fetch });
    const stop = new AbortController();
    for (let minutes = 0; minutes < 2; minutes++) {
      call(holdfast, stop.signal).catch(() => {});
      await vi.advanceTimersByTimeAsync(999);
      expect(logged()).toEqual([]);
      await vi.advanceTimersByTimeAsync(1);
      const line = `no response from Holdfast for a second, at http://a.invalid: ${reason}`;
      expect(logged()).toEqual([expect.stringContaining(line)]);
      call(holdfast, stop.signal).catch(() => {});
      await vi.advanceTimersByTimeAsync(58_999);
      expect(logged()).toEqual([]);
      await vi.advanceTimersByTimeAsync(1000);
    }
    stop.abort();
  });

  test("is logged for one silent call among others that began with it", async () => {
    const warn = vi.fn();
    const transport: HoldfastOptions["transport"] = async (_node, { path }) =>
      path.includes("silent") ? new Promise(() => {}) : { status: 200, headers: { "holdfast-index": "a.1" }, body: new Uint8Array() };
    const items = new Holdfast({ addresses: "a.invalid", key: "hfk_key", transport, warn }).items("shop");
    const { signal } = new AbortController(); // keeps each call in a request of its own
    ["first", "silent", "last"].forEach((key) => items.get(key, { signal }));
    await vi.advanceTimersByTimeAsync(1000);
    expect(warn).toHaveBeenCalledOnce();
  });

  test.for<[string, (holdfast: Holdfast) => Promise<unknown>]>([
    ["revokeAll", (holdfast) => holdfast.user("ada").revokeAll()],
    ["deleteOwned", (holdfast) => holdfast.items("shop").deleteOwned("ada")],
  ])("is not logged for a call that is meant to wait: %s", async ([, call]) => {
    call(new Holdfast({ addresses: "a.invalid", key: "hfk_key", fetch: isSilent })).catch(() => {});
    await vi.advanceTimersByTimeAsync(5000);
    expect(logged()).toEqual([]);
  });

  test("is not logged after an answer, or when the caller has stopped waiting", async () => {
    const warn = vi.fn();
    const options: HoldfastOptions = { addresses: "a.invalid", key: "hfk_key", warn };
    const answer = async (): Promise<Response> => new Response("{}", { headers: { "Holdfast-Index": "a.1" } });
    await new Holdfast({ ...options, fetch: answer }).stats();
    const stop = new AbortController();
    for (const [, call] of calls) {
      call(new Holdfast({ ...options, fetch: isSilent }), stop.signal).catch(() => {});
    }
    await vi.advanceTimersByTimeAsync(500);
    stop.abort();
    await vi.advanceTimersByTimeAsync(5000);
    expect([...warn.mock.calls, ...logged()]).toEqual([]);
  });
});

describe("a logout that some nodes haven't confirmed", () => {
  const answering = (missing?: string[]): HoldfastOptions => ({
    key: "hfk_key",
    fetch: async () => Response.json({ revoked: 1, deleted: 1, missing }, { headers: { "Holdfast-Index": "a.1" } }),
  });
  const request = (): Request => new Request("https://shop.example/", { headers: { cookie: "__Host-holdfast=hfs_token" } });

  test.for<[string, (options: HoldfastOptions) => Promise<unknown>]>([
    ["signOut", (options) => createHoldfast(options).signOut(request(), new Headers(), { everywhere: true })],
    ["signOutOthers", (options) => createHoldfast(options).signOutOthers(request(), new Headers())],
    ["revokeAll", (options) => new Holdfast(options).user("ada").revokeAll()],
    ["a store", (options) => new HoldfastStore({ holdfast: new Holdfast(options), user: () => "ada" }).revokeAll("ada")],
  ])("is logged: %s", async ([, logOut]) => {
    await logOut(answering());
    expect(logged()).toEqual([]);
    await logOut(answering(["n2", "n3"]));
    expect(logged()).toEqual([expect.stringContaining("n2, n3")]);
  });

  test("is only returned to a caller who has asked for the nodes", async () => {
    const result = await new Holdfast(answering(["n2"])).user("ada").revokeAll({ wait: "all" });
    expect([result.missing, logged()]).toEqual([["n2"], []]);
  });
});

test("a zone in an IPv6 address is named as the reason why it is refused", () => {
  for (const address of ["[fe80::1%eth0]:8080", "http://[fe80::1%25eth0]:8080"]) {
    expect(() => new Holdfast({ addresses: address, key: "hfk_key" })).toThrow("the zone of an IPv6 address");
  }
});
