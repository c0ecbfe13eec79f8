import { Holdfast } from "@holdfast/node";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";

const token = "hfs_01a2833e-4099-7d3e-b89c-be3be19ab70d.the-secret";

/** What a node does with a request: it's dead, it succeeds, or it rejects the request with this code. */
type Behavior = (method: string) => string;

const dead: Behavior = () => "dead";
const healthy: Behavior = () => "ok";
const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

/** A client of fake nodes. `sent` has the time of each request, except for readiness checks. */
class App {
  nodes: Behavior = dead;
  latency = 0;
  readonly sent: number[] = [];
  readonly holdfast: Holdfast;

  constructor(addresses: string) {
    const fetch: typeof globalThis.fetch = async (url, init) => {
      const { pathname } = new URL(String(url));
      if (pathname !== "/readyz") this.sent.push(performance.now());
      const code = this.nodes(init!.method!);
      if (this.latency) await new Promise((resolve) => setTimeout(resolve, this.latency));
      if (code === "dead") throw new TypeError("fetch failed", { cause: new Error("connect ECONNREFUSED") });
      if (code !== "ok") return Response.json({ code }, { status: 503, headers: { "Content-Type": "application/problem+json" } });
      if (pathname.endsWith("/events/")) return new Response(new ReadableStream());
      return Response.json({ session: {} }, { headers: { "Holdfast-Index": "aaaaaaaaaaaaaaaa.7" } });
    };
    this.holdfast = new Holdfast({ addresses, key: "hfk_the-service-key", fetch, warn() {} });
  }

  /** Starts reads. The array fills with how each one ends. */
  read(count: number): string[] {
    const results: string[] = [];
    for (let i = 0; i < count; i++) {
      this.holdfast.session(token).get().then(() => results.push("ok"), (error) => results.push(error.code));
    }
    return results;
  }

  /** Opens streams, which wait for their first event. */
  follow(count: number, options: object): void {
    for (let i = 0; i < count; i++) void this.holdfast.session(token).events(options)[Symbol.asyncIterator]().next();
  }

  /** Lets time pass, and returns the number of requests in that time. */
  async requestsIn(ms: number): Promise<number> {
    const before = this.sent.length;
    await pass(ms);
    return this.sent.length - before;
  }
}

beforeEach(() => {
  vi.useFakeTimers();
  let seed = 7;
  vi.spyOn(Math, "random").mockImplementation(() => (seed = (seed * 48271) % 2147483647) / 2147483647);
});
afterEach(() => void vi.useRealTimers().restoreAllMocks());

describe.each(["a.invalid,b.invalid,c.invalid", "a.invalid"])("an outage of %s", (addresses) => {
  test("gets ten retries a second, and calls fail within their timeout", async () => {
    const app = new App(addresses);
    const results = app.read(300);
    await pass(3000);
    expect(await app.requestsIn(5000)).toSatisfy((count: number) => count >= 40 && count <= 51);
    expect(results).toEqual([]);
    await pass(2000);
    expect(results).toEqual(Array(300).fill("unreachable"));
  });

  test("gets every first attempt", async () => {
    const app = new App(addresses);
    app.read(300);
    await pass(4000);
    const before = app.sent.length;
    app.read(100);
    await pass(0);
    expect(app.sent.length - before).toBeGreaterThanOrEqual(100);
  });

  test("limits no retry in its first three seconds", async () => {
    const app = new App(addresses);
    app.read(300);
    await pass(1900);
    expect(await app.requestsIn(1000)).toBeGreaterThanOrEqual(300);
  });

  test("ends without a burst, and all waiting calls succeed", async () => {
    const app = new App(addresses);
    const results = app.read(300);
    await pass(6000);
    app.nodes = healthy;
    for (let tenth = 0; tenth < 12; tenth++) expect(await app.requestsIn(100)).toBeLessThan(75);
    expect(results).toEqual(Array(300).fill("ok"));
  });

  test("doesn't make a logout wait behind saves", async () => {
    const app = new App(addresses);
    app.nodes = () => "overloaded";
    for (let i = 0; i < 300; i++, await pass(15)) app.holdfast.session(token).update({ i }).catch(() => {});
    let logouts = 0;
    app.nodes = (method) => (method === "DELETE" && ++logouts > 1 ? "ok" : "overloaded");
    app.holdfast.session(token).revoke().catch(() => {});
    await pass(101);
    expect(logouts).toBe(2);
  });

  test("doesn't delay the retries of back-channel logouts, which a surviving node saves", async () => {
    const app = new App(addresses);
    app.read(300);
    await pass(4000);
    let logouts = 0;
    app.nodes = (method) => (method === "POST" && logouts++, "dead");
    for (let i = 0; i < 20; i++) app.holdfast.backchannelLogout(`token-${i}`).catch(() => {});
    await pass(1000);
    expect(logouts).toBeGreaterThanOrEqual(20 * 3);
  });

  test("doesn't begin with a failure from long ago", async () => {
    const app = new App(addresses);
    app.read(1);
    await pass(60_000);
    app.latency = 200;
    const results = app.read(30);
    await pass(1);
    app.nodes = healthy;
    await pass(addresses.includes(",") ? 410 : 510); // two attempts, and with one address a pause
    expect(results).toEqual(Array(30).fill("ok"));
  });

  test("gets ten retries a second from browsers' streams, which all return afterward", async () => {
    const app = new App(addresses);
    app.follow(300, { forBrowser: true });
    await pass(3000);
    expect(await app.requestsIn(10_000)).toBeLessThanOrEqual(101);
    app.nodes = healthy;
    expect(await app.requestsIn(9000)).toBe(300);
  });

  test("doesn't delay a backend's streams", async () => {
    const app = new App(addresses);
    app.follow(300, {});
    await pass(5000);
    expect(await app.requestsIn(1000)).toBeGreaterThanOrEqual(300);
  });
});

test("failed writes are no outage while reads succeed", async () => {
  const app = new App("a.invalid");
  app.nodes = (method) => (method === "GET" ? "ok" : "no_leader");
  for (let i = 0; i < 300; i++) app.holdfast.session(token).update({ i }).catch(() => {});
  for (let second = 0; second < 8; second++) {
    app.read(1);
    expect(await app.requestsIn(1000)).toBeGreaterThanOrEqual(300);
  }
});

test.for(["break", "throw", "revoked"])("a loop over events ends by %s, although its node has died", async (exit) => {
  let kill = (): void => {};
  const fetch = vi.fn(async () => {
    const start = (stream: ReadableStreamDefaultController): void => {
      stream.enqueue(new TextEncoder().encode(`id: 7-0\nevent: ${exit === "revoked" ? exit : "updated"}\ndata: {}\n\n`));
      kill = () => stream.error(new TypeError("terminated", { cause: new Error("other side closed") }));
    };
    return new Response(new ReadableStream({ start }));
  });
  const loop = async (): Promise<void> => {
    for await (const { type } of new Holdfast({ addresses: "a.invalid", fetch }).session(token).events()) {
      kill();
      if (exit === "throw") throw new Error(type);
      if (exit === "break") break;
    }
  };
  const ended = vi.fn();
  loop().then(ended, ended);
  await pass(1000);
  expect(ended.mock.calls).toEqual([[exit === "throw" ? new Error("updated") : undefined]]);
  expect(fetch).toHaveBeenCalledOnce();
});
