/**
 * Sends the same random calls to a real node and to the twins for JavaScript and Go, and compares the responses.
 * HOLDFAST_TEST_SEEDS=100-2000 tries other seeds.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { SessionEvent } from "@holdfast/node";
import { createTwin } from "@holdfast/node/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Cluster, startCluster } from "../../testing/cluster.js";
import { type Call, randomCalls } from "./random-calls.js";

const [firstSeed, lastSeed] = (process.env["HOLDFAST_TEST_SEEDS"] ?? "1-46").split("-").map(Number) as [number, number];
const callsPerSeed = 60;
const [writableKeys, protectedKeys] = [["theme", "cart"], ["plan", "role.*"]];

const file = (path: string): URL => new URL(`../../../../${path}`, import.meta.url);
const manual = readFileSync(file("docs/testing.md"), "utf8").split("### What the twins lack")[1]!.split("\n## ")[0]!;
const quoted = (text: string): string[] => Array.from(text.matchAll(/`(.+?)`/g), (match) => match[1]!);
const rows = Array.from(manual.matchAll(/^\| (`.+) \| (.+) \|$/gm), (row) => ({ calls: quoted(row[1]!), what: row[2]! }));
const omitted = quoted(/Responses lack the fields (.+)/.exec(manual)![1]!);

/** Reports whether the manual says that the twins lack an operation, or one of its parameters. */
function isListed(operation: string, parameter: string): boolean {
  const fits = (call: string): boolean => call === operation || (call.endsWith("…") && operation.includes(` ${call.slice(0, -1)}`));
  return rows.some(({ calls, what }) => calls.some(fits) && (what === "All" || quoted(what).includes(parameter)));
}

interface Side {
  name: string;
  address: string;
  key: string;
  fetch: typeof fetch;
}

let cluster: Cluster;
let goTwin: ChildProcess;
let node: Side;
let twins: Side[];

beforeAll(async () => {
  const lists = [writableKeys.join(), protectedKeys.join()] as const;
  goTwin = spawn("go", ["run", "./internal/twinserver", ...lists], { cwd: file("client"), stdio: ["pipe", "pipe", "inherit"] });
  const [printed] = await Promise.race([once(goTwin.stdout!, "data"), once(goTwin, "exit").then(() => expect.unreachable("the Go twin has ended"))]);
  const flags = ["--writable-keys", lists[0], "--protected-keys", lists[1], "--create-rate", "0", "--bad-token-rate", "0"];
  cluster = await startCluster({ nodes: 1, args: () => flags });
  const twin = createTwin({ writableKeys, protectedKeys });
  node = { name: "the node", address: cluster.addresses[0]!, key: cluster.service, fetch };
  twins = [
    { name: "JavaScript", address: "http://twin.invalid", key: twin.key, fetch: twin.fetch },
    { name: "Go", address: String(printed).trim(), key: twin.key, fetch },
  ];
});
afterAll(async () => {
  goTwin.stdin!.end();
  await cluster?.stop();
});

const noId = "00000000-0000-7000-8000-000000000001";
/** What a name stands for if no response has had such a value yet. */
const unknown: Record<string, string> = { id: noId, link: noId, token: `hfs_${noId}.${"A".repeat(43)}`, etag: '"1"' };
const patterns: Record<string, RegExp> = { token: /^hfs_/, id: /^[\da-f]{8}-[\da-f-]{27}$/, event: /^\d+-\d+$/ };
/** Fields that differ even between two real clusters. */
const arbitrary = ["index", "next", "applied_on", "complete_since", "database_bytes", "jti", "iat", "exp"];

/** Makes calls to one side, and replaces the values that the side chooses with names such as `<token 2>`, in order of appearance. */
class Caller {
  readonly side: Side;
  readonly chosen: Record<string, string[]>;

  constructor(side: Side) {
    this.side = side;
    this.chosen = { key: [side.key], id: [], link: [], token: [], etag: [], event: [] };
  }

  fetch({ operation, path, query = {}, headers, body }: Call): Promise<Response> {
    const fill = (text: unknown): string =>
      String(text).replace(/<(\w+) (\d+)>/g, (_, kind: string, i: string) => this.chosen[kind]![Number(i)] ?? unknown[kind]!);
    const pairs = (fields: object): [string, string][] =>
      Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [[name, fill(value)]]));
    return this.side.fetch(`${this.side.address}${fill(path)}?${new URLSearchParams(pairs(query))}`, {
      method: operation.split(" ")[0]!,
      headers: pairs({ "Content-Type": "application/json", "User-Agent": "test", "X-Forwarded-For": "127.0.0.1", ...headers }),
      ...(body !== undefined && { body: Buffer.from(fill(typeof body === "string" ? body : JSON.stringify(body))) }),
    });
  }

  /** Returns the status, the headers that clients read, and the body or the error's code. Joins the pages of a list. */
  async send(call: Call): Promise<{ status: number }> {
    const response = await this.fetch(call);
    const header = (name: string): string | null => response.headers.get(name);
    const text = await response.text();
    const isJSON = text.startsWith("{");
    const body = isJSON ? JSON.parse(text) : text;
    for (let page = body; page.next; ) {
      const place = call.path.endsWith("/events/") ? "after" : "cursor";
      page = await (await this.fetch({ ...call, query: { ...call.query, [place]: page.next } })).json();
      ["sessions", "events", "keys", "values"].forEach((list) => body[list]?.push(...page[list]));
    }
    if (call.path === "/api/stats/") {
      body.items = body.events = null; // a node deletes items and records refused logins in the background
    } else if (body.events) {
      // A node may change a user's sessions concurrently, so only each session's own events have a fixed order.
      const place = ({ session_id }: SessionEvent): number => this.chosen["id"]!.indexOf(session_id);
      body.events = (body.events as SessionEvent[]).filter(({ type }) => String(type) !== "refused").sort((a, b) => place(a) - place(b));
    }
    const link = header("holdfast-session-id");
    if (link) {
      this.chosen["link"]!.push(link);
    }
    const headers = {
      [body.session ? "version" : "etag"]: header("etag"),
      ...{ ttl: header("holdfast-ttl"), session_id: link, moved: header("holdfast-moved") },
      type: text && !isJSON ? header("content-type") : null,
    };
    return { status: response.status, ...this.#object("", { headers, body: response.ok ? body : body.code }) };
  }

  /** Leaves out empty fields, because the Go twin writes "" for null. Adds the order of a session's times, which rounding hides. */
  #object(field: string, object: Record<string, unknown>): object {
    const isEmpty = (name: string): boolean => name !== "writable_keys" && /^(null|""|\[\])$/.test(JSON.stringify(object[name]));
    const isIgnored = (name: string): boolean => [...omitted, ...arbitrary].some((one) => one === name || one === `${field}.${name}`);
    const names = Object.keys(object).filter((name) => !isEmpty(name) && !isIgnored(name));
    const time = (name: string): number => Date.parse(object[`${name}_at`] as string);
    const order = "idle_expires_at" in object && {
      idleEndsInTime: time("idle_expires") <= time("absolute_expires"),
      expiresWhenIdle: time("expires") === time("idle_expires"),
      isCreatedFirst: time("created") <= Math.min(time("updated"), time("last_active")),
    };
    return { ...Object.fromEntries(names.sort().map((name) => [name, this.#value(name, object[name])])), ...order };
  }

  #value(field: string, value: unknown): unknown {
    if (Array.isArray(value)) {
      return value.map((one) => this.#value(field, one));
    }
    if (typeof value === "object") {
      return field === "data" ? value : this.#object(field, value as Record<string, unknown>);
    }
    const text = String(value);
    const kind = field === "etag" ? field : Object.keys(patterns).find((kind) => patterns[kind]!.test(text));
    if (kind) {
      const all = this.chosen[kind]!;
      return `<${kind} ${all.includes(text) ? all.indexOf(text) : all.push(text) - 1}>`;
    }
    if (field === "token") {
      return this.#object("claims", JSON.parse(Buffer.from(text.split(".")[1]!, "base64url").toString()));
    }
    const rounded = (seconds: number): string => `in ${Math.round(seconds / 60)} min`;
    if (field === "ttl" || field === "expires_in") {
      return rounded(Number(text));
    }
    return /^\d{4}-.+Z$/.test(text) ? rounded((Date.parse(text) - Date.now()) / 1000) : value;
  }
}

/** An operation of the API, or one parameter of it, with a call that has nothing else. */
type Part = [operation: string, parameter: string, call: Call];

function partsOfAPI(): Part[] {
  type Entry = { [name: string]: Entry };
  const api: Entry = JSON.parse(readFileSync(file("api/openapi.json"), "utf8"));
  const resolve = (entry: Entry = {}): Entry =>
    entry["$ref"] ? String(entry["$ref"]).split("/").slice(1).reduce((at, name) => at[name]!, api) : entry;
  return Object.entries(api["paths"]!).flatMap(([template, { parameters: shared, ...methods }]) =>
    Object.entries(methods).flatMap(([method, { parameters: own, requestBody }]) => {
      const operation = `${method.toUpperCase()} ${template}`;
      const part = (name: string, more: Partial<Call>): Part => [operation, name, { operation, path: template.replace(/[{}]/g, ""), ...more }];
      const parameters = [shared, own].flatMap((list) => Object.values(list ?? {})).map(resolve);
      const named = (place: string): string[] => parameters.filter((one) => String(one["in"]) === place).map(({ name }) => String(name));
      const fields = Object.keys({ ...resolve(resolve(requestBody)["content"]?.["application/json"]?.["schema"])["properties"] });
      return [
        part("", {}),
        ...named("query").map((name) => part(name, { query: { [name]: "1" } })),
        ...named("header").map((name) => part(name, { headers: { [name]: "1" } })),
        ...fields.map((name) => part(name, { body: { [name]: null } })),
      ];
    }),
  );
}

/** What the twins support, but the random calls leave out. The contract tests cover streams and the signing keys. */
const notCompared = [
  /^GET \/(readyz|\.well-known|api\/sessions\/current\/events)\/| Last-Event-ID$/,
  / (cursor|after)$/, // Caller adds them
  / (consistency|Holdfast-(Consistency|Index|Session|Authority|Touch|Client-.+))$/, // every operation shares their code
  /provider-tokens\/ (issuer|client_id|refresh_.+)$/, // only for calls to the provider
];

test("the twins respond to random calls like a node", { timeout: 10_000 * (lastSeed - firstSeed + 10) }, async () => {
  const compared = new Set<string>();
  for (let seed = firstSeed; seed <= lastSeed; seed++) {
    const [real, fakes] = [new Caller(node), twins.map((twin) => new Caller(twin))];
    const next = randomCalls(seed, cluster.issuer, (kind) => real.chosen[kind]!.length);
    let story = "";
    for (let i = 0; i < callsPerSeed; i++) {
      const call = next();
      const [want, ...got] = await Promise.all([real, ...fakes].map((caller) => caller.send(call)));
      story += `\n${want!.status} ${JSON.stringify(call)}`;
      got.forEach((one, i) => expect(one, `the ${twins[i]!.name} twin, seed ${seed}, after these calls:${story}\n`).toEqual(want));
      const parts = Object.entries({ "": true, ...call.query, ...call.headers, ...(typeof call.body === "object" && call.body) });
      if (want!.status < 300 || want!.status === 412) {
        parts.forEach(([name, value]) => value !== undefined && compared.add(`${call.operation} ${name}`));
      }
    }
  }
  const supported = partsOfAPI().flatMap(([operation, name]) => (isListed(operation, name) ? [] : `${operation} ${name}`));
  const missed = supported.filter((part) => !compared.has(part) && !notCompared.some((pattern) => pattern.test(part)));
  expect(missed, "add these to the random calls, or to what the twins lack").toEqual([]);
});

test("the twins reject exactly what the manual lists", async () => {
  const wrong: string[] = [];
  for (const twin of twins) {
    for (const [operation, name, call] of partsOfAPI()) {
      const response = await new Caller(twin).fetch(call);
      const isRejected = (await response.text()).includes("the twin doesn't support") && response.status === 400;
      if (isRejected !== isListed(operation, name)) {
        wrong.push(`the ${twin.name} twin ${isRejected ? "rejects" : "accepts"} ${operation} ${name}`);
      }
    }
    const withCookie = await twin.fetch(`${twin.address}/api/sessions/current/`, { headers: { Cookie: "__Host-holdfast=a" } });
    expect(await withCookie.text()).toContain("the twin doesn't support Cookie");
  }
  expect(wrong).toEqual([]);
});
