import { Holdfast, type Items } from "@holdfast/node";
import { httpTransport } from "@holdfast/node/http";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { type Cluster, startCluster } from "../../testing/cluster.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
}, 60_000);
afterAll(() => cluster.stop());

/** Decides what the client gets. `ask` sends the request to a node, and returns a function that passes its response on. */
type Proxy = (path: string, response: ServerResponse, ask: () => Promise<() => void>) => unknown;

const users = ["ada", "bob", "cy", "dee"];
const ttl = 60;

describe.each([
  ["fetch", () => undefined],
  ["httpTransport", httpTransport],
])("with %s", (_, transport) => {
  /** Returns a new namespace behind a proxy, and the methods in each batch that has reached the proxy. */
  async function open(proxy: Proxy = async (_path, _response, ask) => (await ask())()): Promise<{ items: Items; batches: string[][] }> {
    const batches: string[][] = [];
    const server = createServer(async (request, response) => {
      const { method = "", url = "", headers } = request;
      const body = await buffer(request);
      url === "/api/batch/" && batches.push(JSON.parse(`${body}`).calls.map((call: { method: string }) => call.method));
      await proxy(url, response, async () => {
        const node = new URL(cluster.addresses[0]!.replace(/^(?!http)/, "http://"));
        const got = await fetch(node.origin + url, { method, headers: headers as Record<string, string>, body: body.length ? body : null });
        const bytes = Buffer.from(await got.arrayBuffer());
        return () => response.writeHead(got.status, Object.fromEntries(got.headers)).end(bytes);
      });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close().closeAllConnections());
    const addresses = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const holdfast = new Holdfast({ addresses, key: cluster.service, transport: transport(), warn: () => {} });
    return { items: holdfast.items(crypto.randomUUID()), batches };
  }
  const setAll = (items: Items, keys = users): Promise<unknown> => Promise.all(keys.map((key) => items.set(key, `é ${key}`, { ttl, ifAbsent: true })));
  const expectAll = async (items: Items, keys = users): Promise<void> =>
    expect(await Promise.all(keys.map(async (key) => (await items.get(key))?.text()))).toEqual(keys.map((key) => `é ${key}`));

  test("the first call goes alone, and the others share batches of at most 64", async () => {
    const { items, batches } = await open();
    const keys = Array.from({ length: 100 }, (_, i) => `user/${i}`);
    await setAll(items, keys);
    await expectAll(items, keys);
    expect(batches.map(({ length }) => length).sort()).toEqual([35, 35, 64, 64]);
  });

  test("a value has the same bytes and text in a batch as alone", async () => {
    const { items, batches } = await open();
    await items.set("ada", "\ufeffé", { ttl });
    const got = await Promise.all(users.map(() => items.get("ada")));
    expect(batches).toHaveLength(1);
    expect(got.map((item) => [item?.value, item?.text()])).toEqual(users.map(() => [new TextEncoder().encode("\ufeffé"), "é"]));
  });

  test("in Next.js, only calls that avoid its fetch share batches", async () => {
    vi.stubEnv("NEXT_RUNTIME", "nodejs");
    onTestFinished(() => void vi.unstubAllEnvs());
    const { items, batches } = await open();
    await setAll(items);
    expect(batches.length).toBe(transport === httpTransport ? 1 : 0);
  });

  test("reads, saves, and logouts never share a batch", async () => {
    const { items, batches } = await open();
    await Promise.all(users.flatMap((user) => [items.get(user), items.set(user, "", { ttl }), items.delete(user)]));
    expect(batches.map((methods) => [...new Set(methods)]).sort()).toEqual([["DELETE"], ["GET"], ["PUT"]]);
  });

  test("only a read that must ask the leader is retried alone", async () => {
    const paths: string[] = [];
    const { items } = await open(async (path, _response, ask) => (paths.push(path.split("/").at(-2)!), (await ask())()));
    await setAll(items);
    for (const consistency of ["strong", "local"] as const) {
      paths.length = 0;
      const got = await Promise.all(["ada", "bob", "nobody", "cy"].map((key) => items.get(key, { consistency })));
      expect(got.map((item) => item?.text())).toEqual(["é ada", "é bob", undefined, "é cy"]);
      expect(paths.sort()).toEqual(consistency === "local" ? ["ada", "batch", "nobody"] : ["ada", "batch"]);
    }
  });

  test.each([200, 403, 404, 413])("after a proxy's own page with status %i, calls go alone", async (status) => {
    const { items, batches } = await open(async (path, response, ask) => (path === "/api/batch/" ? response.writeHead(status).end("<html>") : (await ask())()));
    await setAll(items);
    await expectAll(items);
    expect(batches).toHaveLength(1);
  });

  test("if the response to a batch breaks off, each write is retried with its own key", async () => {
    const { items, batches } = await open(async (path, response, ask) => {
      const pass = await ask();
      path === "/api/batch/" ? response.writeHead(200, { "Content-Length": 999 }).write("{", () => response.destroy()) : pass();
    });
    await setAll(items); // with new keys, the retries would find their own items, and fail
    await expectAll(items);
    expect(batches).toHaveLength(2);
  });

  test("a retry is the same write even if fetch escapes more of its query than the batch did", async () => {
    const { items } = await open(async (path, response, ask) => {
      const pass = await ask();
      return path === "/api/batch/" ? response.destroy() : pass();
    });
    const results = await Promise.all(users.map((key) => items.set(key, "", { ttl, owner: "O'Brien " })));
    expect(results.map(({ created }) => created)).toEqual(users.map(() => true));
  });

  test("the late response to a canceled call reaches nobody else", async () => {
    const canceled = new AbortController();
    let late: (() => void) | undefined;
    const { items } = await open(async (path, _response, ask) => {
      const pass = await ask();
      late?.();
      late = path.includes("/canceled/") ? pass : undefined;
      late ? canceled.abort() : pass();
    });
    await setAll(items);
    await expect(items.get("canceled", { signal: canceled.signal })).rejects.toThrow(/abort/);
    await expectAll(items);
  });
});
