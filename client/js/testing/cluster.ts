/**
 * Starts real Holdfast nodes for the tests of all packages. Needs bin/holdfast (`make build`), or another binary that
 * HOLDFAST_BIN names.
 */
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Issuer } from "./issuer.js";
import { Guarded } from "./process.js";

const startTime = 60_000;

export interface ClusterOptions {
  /** The number of nodes, at most three. Default: three. */
  nodes?: number;
  /** Returns additional flags for a node. */
  args?: (node: Place) => string[];
  /** The first of the ports of 127.0.0.1 that the nodes use. Default: free ports of an address that no other test uses. */
  port?: number;
}

/** Starts a new cluster, and waits until all nodes are ready. The caller must stop it. */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const bin = process.env["HOLDFAST_BIN"] ?? fileURLToPath(new URL("../../../bin/holdfast", import.meta.url));
  if (!existsSync(bin)) {
    throw new Error(`${bin} does not exist: run make build first`);
  }
  const cluster = new Cluster(bin, (await places(options.port)).slice(0, options.nodes), options.args);
  try {
    cluster.nodes.forEach((node) => node.start());
    await Promise.all(cluster.nodes.map((node) => node.ready()));
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

export class Cluster {
  readonly issuer: Issuer = new Issuer();
  readonly nodes: Node[];
  /** A service key and an operator key. */
  readonly service: string;
  readonly operator: string;
  readonly #bin: string;
  readonly #dir = mkdtempSync(join(tmpdir(), "holdfast-js-"));

  constructor(bin: string, where: Place[], args: ClusterOptions["args"]) {
    const file = (name: string): string => join(this.#dir, name);
    this.#bin = bin;
    this.run(["cluster-key", "create", "--out", file("cluster.key")]);
    this.service = this.createKey("service");
    this.operator = this.createKey("operator");
    const common = [
      "--join",
      where.map((place) => place.gossip).join(),
      "--bootstrap-expect",
      String(where.length),
      "--cluster-key-file",
      file("cluster.key"),
      "--keys-file",
      file("keys.json"),
      "--drain-wait",
      "0s",
      "--disk-timeout",
      "1m",
      ...this.issuer.flags(file("login.jwks.json")),
    ];
    this.nodes = where.map(
      (place) =>
        new Node(place, file(`${place.id}.log`), [
          bin,
          "server",
          "--node-id",
          place.id,
          "--data-dir",
          file(place.id),
          "--http-addr",
          place.http,
          "--cluster-addr",
          place.cluster,
          "--gossip-addr",
          place.gossip,
          ...common,
          ...(args?.(place) ?? []),
        ]),
    );
  }

  /** Runs a command of holdfast, and returns what it prints. */
  run(line: string[], env: Record<string, string> = {}): string {
    return execFileSync(this.#bin, line, {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, ...env },
    });
  }

  /** Adds a key to the keys file, and returns it. Nodes that run know it after `reload`. */
  createKey(role: string, name: string = role): string {
    return this.#changeKeys("create", "--role", role, "--name", name).trim();
  }

  /** Removes a key from the keys file. Nodes that run accept it until `reload`. */
  revokeKey(name: string): void {
    this.#changeKeys("revoke", "--name", name);
  }

  #changeKeys(...line: string[]): string {
    return this.run(["keys", ...line, "--keys-file", join(this.#dir, "keys.json")]);
  }

  /** Lets all nodes read their keys files and certificates again. */
  async reload(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.reload()));
  }

  /** The addresses of the nodes, for a client: http://HOST:PORT. */
  get addresses(): string[] {
    return this.nodes.map((node) => node.address);
  }

  /** Returns the leader. Waits until there is one. */
  async leader(): Promise<Node> {
    return until("a leader", 15_000, async () => {
      for (const node of this.nodes) {
        if (node.running && (await node.answers("/leaderz"))) {
          return node;
        }
      }
      return undefined;
    });
  }

  /** Kills all nodes and removes their data. */
  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    rmSync(this.#dir, { recursive: true, force: true });
  }
}

export class Node {
  readonly id: string;
  readonly address: string;
  /** The address of the web console, if `args` has --console-addr. */
  readonly console: string;
  readonly #logFile: string;
  readonly #command: string[];
  #process: Guarded | undefined;

  constructor(place: Place, logFile: string, command: string[]) {
    this.id = place.id;
    this.address = `http://${place.http}`;
    this.console = `http://${place.console}`;
    this.#logFile = logFile;
    this.#command = command;
  }

  get running(): boolean {
    return this.#process?.running ?? false;
  }

  /** Starts the node. After a stop, it continues with its data. */
  start(): void {
    this.#process = new Guarded(this.#command, this.#logFile);
  }

  async ready(): Promise<void> {
    await until(`${this.id} to be ready`, startTime, async () => {
      if (!this.running) {
        throw new Error(`${this.id} has ended: ${readFileSync(this.#logFile, "utf8").slice(-2000)}`);
      }
      return (await this.answers("/readyz")) || undefined;
    });
  }

  /** Reports whether a GET request for `path`, without a key, gets a successful status. */
  async answers(path: string): Promise<boolean> {
    try {
      const response = await fetch(this.address + path, {
        signal: AbortSignal.timeout(1000),
        headers: { Connection: "close" },
      });
      await response.body?.cancel();
      return response.ok;
    } catch {
      return false;
    }
  }

  /** Kills the node with SIGKILL, and waits until the process has ended. */
  async kill(): Promise<void> {
    await this.#process?.signal("KILL");
    await this.#process?.ended;
  }

  /** Ends the node with SIGTERM, which drains it, as during an upgrade. */
  async terminate(): Promise<void> {
    await this.#process?.signal("TERM");
    await this.#process?.ended;
  }

  /** Lets the node read its keys file and certificates again. */
  async reload(): Promise<void> {
    await this.#process?.signal("HUP");
  }

  /** Waits until the process has ended by itself. */
  async ended(): Promise<void> {
    await this.#process?.ended;
  }

  /** Suspends the process. Its connections stay open, but it does not answer. */
  async freeze(): Promise<void> {
    await this.#process?.signal("STOP");
  }

  async thaw(): Promise<void> {
    await this.#process?.signal("CONT");
  }
}

/** The id of a node, and the addresses (HOST:PORT) on which it can listen. */
export interface Place {
  id: string;
  http: string;
  cluster: string;
  gossip: string;
  console: string;
}

/** Returns free ports. On Linux, they belong to a random loopback address that other tests do not use. */
async function places(firstPort = 0): Promise<Place[]> {
  const host =
    process.platform === "linux" && firstPort === 0
      ? `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`
      : "127.0.0.1";
  const listeners = Array.from({ length: 12 }, () => createServer());
  await Promise.all(
    listeners.map(
      (each, i) =>
        new Promise<void>((listening, failed) => {
          each.once("error", failed).listen(firstPort && firstPort + i, host, listening);
        }),
    ),
  );
  const ports = listeners.map((each) => `${host}:${(each.address() as { port: number }).port}`);
  await Promise.all(listeners.map((each) => new Promise((closed) => each.close(closed))));
  return [0, 1, 2].map((i) => ({
    id: `n${i + 1}`,
    http: ports[4 * i]!,
    cluster: ports[4 * i + 1]!,
    gossip: ports[4 * i + 2]!,
    console: ports[4 * i + 3]!,
  }));
}

/** Calls `ask` repeatedly until it returns a value. */
async function until<T>(what: string, ms: number, ask: () => Promise<T | undefined>): Promise<T> {
  for (const deadline = Date.now() + ms; Date.now() < deadline; await pause(25)) {
    const answer = await ask();
    if (answer !== undefined) {
      return answer;
    }
  }
  throw new Error(`waited ${ms / 1000} s for ${what}`);
}
