import { readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { expect, vi } from "vitest";
import { holdfast } from "../../next-shop/launcher.mjs";
import { run } from "../start.mjs";
import { place, processes } from "./stack";

const file = (name: string): string => join(place.dir, name);
const at = (offset: number): string => `127.0.0.1:${place.port + offset}`;

/** A real node behind a relay, which can delay what the other nodes send it. */
export class Node {
  /** The delay, in milliseconds. */
  lag = 0;
  readonly address: string;

  constructor(readonly n: number) {
    this.address = at(3 + n);
    const relay = createServer({ noDelay: true }, (from) => {
      const to = connect({ port: place.port + 6 + n, host: "127.0.0.1", noDelay: true });
      let sent: Promise<unknown> = Promise.resolve();
      from.on("data", (chunk) => (sent = Promise.all([sent, this.lag && pause(this.lag)]).then(() => to.write(chunk))));
      to.pipe(from);
      const close = (): void => [from, to].forEach((end) => end.destroy());
      for (const end of [from, to]) end.on("error", close).on("close", close);
    });
    relay.listen(place.port + 9 + n, "127.0.0.1").unref();
  }

  start(): Promise<void> {
    const id = `n${this.n}`;
    return processes.run(id, `http://${this.address}/readyz`, [
      ...["sh", "-c", 'echo $$ >"$0"; exec "$@"', file(`${id}.pid`), holdfast, "server", "--drain-wait=0s"],
      ...[`--node-id=${id}`, `--data-dir=${file(id)}`, `--http-addr=${this.address}`, "--bootstrap-expect=3"],
      ...[`--cluster-addr=${at(6 + this.n)}`, `--advertise-addr=${at(9 + this.n)}`, `--gossip-addr=${at(12 + this.n)}`],
      ...[`--join=${[13, 14, 15].map(at)}`, `--cluster-key-file=${file("key")}`, `--keys-file=${file("keys.json")}`],
    ]);
  }

  kill(): void {
    process.kill(Number(readFileSync(file(`n${this.n}.pid`), "utf8")), "SIGKILL");
  }
}

export const nodes = [1, 2, 3].map((n) => new Node(n));
const keys = { service: "", operator: "" };

/** Starts the nodes, and returns a service key. */
export async function startCluster(): Promise<string> {
  await run([holdfast, "cluster-key", "create", `--out=${file("key")}`]);
  for (const role of ["service", "operator"] as const) {
    const flags = [`--keys-file=${file("keys.json")}`, `--role=${role}`, `--name=${role}`];
    keys[role] = await run([holdfast, "keys", "create", ...flags]);
  }
  await Promise.all(nodes.map((node) => node.start()));
  return keys.service;
}

export const makeLeader = ({ address, n }: Node): Promise<void> =>
  vi.waitFor(
    async () => {
      if ((await fetch(`http://${address}/leaderz`)).ok) return;
      const env = { HOLDFAST_ADDR: address, HOLDFAST_KEY: keys.operator };
      await run([holdfast, "cluster", "transfer-leadership", `--to=n${n}`], env);
    },
    { timeout: 60_000, interval: 500 },
  );

/** Returns the number of calls for sessions, including open streams, once it has stopped rising. */
async function settledCalls(before?: number): Promise<number> {
  const metrics = await Promise.all(nodes.map(async ({ address }) => (await fetch(`http://${address}/metrics`)).text()));
  const counters = metrics.join("").matchAll(/^holdfast_http_(?:requests_total.*route="\/api\/sessions\/.*|event_streams) (\d+)$/gm);
  const calls = [...counters].reduce((sum, [, count]) => sum + Number(count), 0);
  return calls === before ? calls : pause(1500).then(() => settledCalls(calls));
}

/** Counts the calls that an action causes. It omits Django's read of a password hash, which happens once a minute. */
export async function callsFor(act: () => Promise<unknown>): Promise<number> {
  const before = await settledCalls();
  await act();
  const calls = (await settledCalls()) - before;
  console.log(`${calls} calls`);
  expect(calls).toBeGreaterThan(0);
  return calls;
}
