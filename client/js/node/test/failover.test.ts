import { Holdfast, type HoldfastOptions } from "@holdfast/node";
import { execFile } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Cluster, startCluster } from "../../testing/cluster.js";

/** The number of seconds for which the test keeps ending leaders while clients send requests. */
const runTime = Number(process.env["FAILOVER_SECONDS"] ?? 6);

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
}, 60_000);
afterAll(() => cluster.stop());

/** Returns a new client that prefers the node with this number. */
function clientOf(node: number, options: HoldfastOptions = {}): Holdfast {
  vi.spyOn(Math, "random").mockReturnValueOnce(node / cluster.nodes.length);
  return new Holdfast({ addresses: cluster.addresses, key: cluster.service, ...options });
}

/** The calls of one client: their number, and the duration of the longest one. */
class Traffic {
  calls = 0;
  longest = 0;
  readonly #holdfast: Holdfast;

  constructor(holdfast: Holdfast) {
    this.#holdfast = holdfast;
  }

  async #timed<T>(call: Promise<T>): Promise<T> {
    const began = performance.now();
    const result = await call;
    this.calls++;
    this.longest = Math.max(this.longest, performance.now() - began);
    return result;
  }

  /** Writes and reads a session and a counter until the given time. Throws if a call fails or returns a wrong value. */
  async run(until: number): Promise<void> {
    const { token } = await this.#timed(this.#holdfast.create({ data: { n: 0 } }));
    const items = this.#holdfast.items("failover");
    const counter = crypto.randomUUID();
    for (let n = 1; Date.now() < until; n++) {
      // If a write was executed twice, the version would be too high, and the next write would be rejected.
      const written = await this.#timed(this.#holdfast.session(token).update({ n }, { ifMatch: n }));
      expect(written.version).toBe(n + 1);
      expect((await this.#timed(this.#holdfast.session(token).get()))!.data).toEqual({ n });
      expect(await this.#timed(items.increment(counter, { ttl: 3600 }))).toBe(n);
      expect((await this.#timed(items.get(counter)))!.text()).toBe(String(n));
      await pause(5);
    }
  }
}

test(
  "no call fails, nothing is written twice and nothing old is read while leaders die",
  async () => {
    const until = Date.now() + runTime * 1000;
    const clients = Array.from({ length: 12 }, (_, i) => new Traffic(clientOf(i % 3)));
    const running = Promise.allSettled(clients.map((client) => client.run(until)));
    let ends = 0;
    while (Date.now() < until - 2500) {
      await pause(700);
      const leader = await cluster.leader();
      // Kill one leader, and stop the next one with SIGTERM, as for an upgrade.
      await (ends++ % 2 === 0 ? leader.kill() : leader.terminate());
      await pause(1000);
      leader.start();
      await leader.ready();
    }
    expect((await running).filter(({ status }) => status === "rejected")).toEqual([]);
    const calls = clients.reduce((sum, client) => sum + client.calls, 0);
    const longest = Math.max(...clients.map((client) => client.longest));
    console.log(
      `${calls} calls, none failed; ${ends} leaders ended, the first by SIGKILL; the longest call took ${Math.round(longest)} ms`,
    );
    expect(ends).toBeGreaterThan(0);
  },
  runTime * 1000 + 30_000,
);

test("an event stream goes on through another node, without a gap or a double", async () => {
  const [holdfast, other] = [clientOf(0), clientOf(1)];
  const { token } = await holdfast.create({ data: { n: 0 } });
  const { events } = await holdfast.session(token).history();
  await other.session(token).update({ n: 1 });
  const versions: number[] = [];
  for await (const { type, version } of holdfast.session(token).events({ lastEventId: events[0]!.id })) {
    versions.push(version);
    if (version === 2) {
      await cluster.nodes[0]!.kill();
      await other.session(token).update({ n: 2 });
      await other.session(token).update({ n: 3 });
    } else if (version === 4 && type === "updated") {
      await other.session(token).revoke();
    }
  }
  expect(versions).toEqual([2, 3, 4, 4]);
  cluster.nodes[0]!.start();
  await cluster.nodes[0]!.ready();
}, 30_000);

test("a node that is there but says nothing is left for another, and taken back five minutes later", async () => {
  let asked = "";
  const holdfast = clientOf(0, {
    attemptTimeout: 3000,
    fetch: (url, init) => {
      asked = String(url);
      return fetch(url, init);
    },
  });
  const [silent] = cluster.nodes;
  const timed = async (): Promise<number> => {
    const began = performance.now();
    await holdfast.stats();
    return performance.now() - began;
  };
  await timed();
  expect(asked).toContain(silent!.address);
  await silent!.freeze();
  expect(await timed()).toBeGreaterThan(900);
  expect(await timed()).toBeLessThan(900);
  await silent!.thaw();
  const now = performance.now.bind(performance);
  const later = vi.spyOn(performance, "now").mockImplementation(() => now() + 300_000);
  await vi.waitFor(
    async () => {
      await holdfast.stats();
      expect(asked).toContain(`${silent!.address}/api`);
    },
    { timeout: 10_000 },
  );
  later.mockRestore();
}, 30_000);

// The program uses the built package: run `npm run build` first.
test("a program that has nothing left to do ends by itself", async () => {
  const program = `
    import { Holdfast } from "@holdfast/node";
    const holdfast = new Holdfast();
    const { token } = await holdfast.create();
    const session = holdfast.session(token);
    const { events } = await session.history();
    await session.update({ n: 1 });
    for await (const event of session.events({ lastEventId: events[0].id })) break;
    console.log("done", Date.now());`;
  const env = {
    ...process.env,
    HOLDFAST_ADDR: `127.0.0.1:1,${cluster.addresses.join()}`,
    HOLDFAST_KEY: cluster.service,
  };
  const cwd = fileURLToPath(new URL("..", import.meta.url));
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program], {
    env,
    cwd,
  });
  expect(stderr).toBe("");
  // The program must not wait for its timers. The shortest one takes 6 s.
  expect(Date.now() - Number(stdout.split(" ")[1])).toBeLessThan(4000);
}, 30_000);
