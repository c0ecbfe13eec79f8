import { Holdfast, type HoldfastOptions } from "@holdfast/node";
import { httpTransport } from "@holdfast/node/http";
import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import table from "../../../testdata/retries.json" with { type: "json" }; // explains the fields

interface Sickness {
  dead?: boolean;
  frozen?: boolean;
  forgotten?: boolean;
  delay?: number;
  rejects?: string;
  status?: number;
  lasts?: number;
}
type Sicknesses = { [which in "home" | "all" | "after"]?: Sickness | undefined };

const key = "hfk_the-service-key";
const served = { status: 200, headers: { "holdfast-index": "aaaaaaaaaaaaaaaa.7" } as Record<string, string>, body: "{}" };
const rejected = (code: string): typeof served => ({ status: 503, headers: { "content-type": "application/problem+json" }, body: JSON.stringify({ code }) });

/** Fails as fetch does in Cloudflare's workerd: with a plain error that has neither a code nor a cause. */
const workerdFetch: typeof fetch = (...call) =>
  fetch(...call).catch((error: unknown) => Promise.reject(error instanceof TypeError ? new Error("Network connection lost.") : error));

async function listen(listener: RequestListener): Promise<Server> {
  const server = createServer({ keepAliveTimeout: 0 }, listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server;
}
const addressOf = (server: Server): string => `127.0.0.1:${(server.address() as AddressInfo).port}`;

/** The fake nodes of one case. */
class FakeNodes {
  requests = 0;
  atHome = 0;
  /** When the nodes changed. */
  since: number | undefined;
  #home: number | undefined;
  readonly #old = new WeakSet<Socket>();
  readonly #sickness: Sicknesses;

  constructor(sickness: Sicknesses) {
    this.#sickness = sickness;
  }

  readonly serve: RequestListener = async (request, response) => {
    const { socket, url = "" } = request;
    const { since } = this;
    const body = await text(request).catch(() => '{"calls":[]}');
    if (since === undefined) {
      this.#home = socket.localPort;
      this.#old.add(socket);
    }
    const atHome = socket.localPort === this.#home;
    const { home, all = {}, after = {} } = this.#sickness;
    const first: Sickness = since === undefined ? { delay: 50 } : (atHome && home) || all; // each first call needs a connection of its own
    const node = performance.now() - since! >= first.lasts! ? after : first;
    if (node.dead) {
      return void socket.destroy();
    }
    if (node.forgotten && this.#old.has(socket)) {
      return;
    }
    const calls: number = url === "/api/batch/" ? JSON.parse(body).calls.length : url === "/readyz" ? 0 : 1;
    if (since !== undefined) {
      this.requests += calls;
      this.atHome += atHome ? calls : 0;
    }
    if (node.frozen) {
      return;
    }
    if (node.status) {
      return void response.writeHead(node.status).end();
    }
    if (calls && node.delay) {
      await new Promise((resolve) => setTimeout(resolve, node.delay));
    }
    const each = calls && node.rejects ? rejected(node.rejects) : served;
    const result = url === "/api/batch/" ? { ...served, body: JSON.stringify({ results: Array(calls).fill(each) }) } : each;
    response.writeHead(result.status, result.headers).end(result.body);
  };
}

/** Advances the fake time until all calls have ended. Before each step, the real sockets get the turns that they need. */
async function finish(calls: Promise<unknown>[]): Promise<void> {
  let ended = false;
  void Promise.allSettled(calls).then(() => (ended = true));
  while (!ended) {
    for (let turn = 0; turn < 20; turn++) {
      await nextTurn();
    }
    vi.advanceTimersByTime(25);
  }
  await Promise.all(calls);
}

beforeAll(async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const server = await listen((_, response) => response.end());
  await fetch(`http://${addressOf(server)}`); // the first one compiles a parser, which takes real time
  server.close().closeAllConnections();
});
afterAll(() => void vi.useRealTimers());

describe.each<[string, () => HoldfastOptions, boolean]>([
  ["fetch", () => ({}), false],
  ["fetch and batches", () => ({}), true],
  ["the fetch of workerd", () => ({ fetch: workerdFetch }), false],
  ["httpTransport", () => ({ transport: httpTransport() }), false],
  ["httpTransport and batches", () => ({ transport: httpTransport() }), true],
])("with %s", (_, options, batches) => {
  test.for(table.cases)("$name", async (c) => {
    const nodes = new FakeNodes(c);
    const servers = await Promise.all(Array.from({ length: c.nodes }, () => listen(nodes.serve)));
    onTestFinished(() => servers.forEach((server) => server.close().closeAllConnections()));
    const items = new Holdfast({ addresses: servers.map(addressOf), key, timeout: c.timeout, warn() {}, ...options() }).items("shop");
    const call = (alone: boolean): Promise<unknown> => {
      const signal = alone ? new AbortController().signal : undefined; // a call with a signal joins no batch
      if (c.call === "logout everywhere") {
        return items.deleteOwned("ada", { signal });
      }
      return c.call === "save" ? items.set("k", "", { ttl: 60, signal }) : c.call === "read" ? items.get("k", { signal }) : items.delete("k", { signal });
    };
    await finish(Array.from({ length: 8 }, () => call(true)));

    nodes.since = performance.now();
    const caller = async (): Promise<void> => {
      for (let i = 0; i < c.calls; i++) {
        await (c.mayFail ? call(!batches).catch(() => {}) : call(!batches));
      }
    };
    await finish(Array.from({ length: c.callers }, caller));
    expect(nodes.requests).toBeLessThanOrEqual(c.requests);
    expect(nodes.atHome).toBeLessThanOrEqual(c.atHome ?? c.requests);
  });
});

describe("httpTransport", () => {
  test("doesn't let a proxy compress responses", async () => {
    const server = await listen(({ headers }, response) => response.writeHead(200, served.headers).end(headers["accept-encoding"]));
    onTestFinished(() => void server.close().closeAllConnections());
    const item = await new Holdfast({ addresses: addressOf(server), key, transport: httpTransport() }).items("shop").get("k");
    expect(item!.text()).toBe("identity");
  });

  test("aborts a request that waits for a free socket", async () => {
    const server = await listen(() => {});
    onTestFinished(() => void server.close().closeAllConnections());
    const exchange = httpTransport({ maxSockets: 1 });
    const send = (onAbort: (abort: () => void) => void): Promise<unknown> => exchange(`http://${addressOf(server)}`, { method: "GET", path: "/", headers: {} }, onAbort);
    send(() => {}).catch(() => {});
    await expect(send(queueMicrotask)).rejects.toThrow("aborted");
  });
});
