import type { OwnEvent } from "@holdfast/node";
import { createHoldfast } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
import { spawnSync } from "node:child_process";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { eventStream } from "../../src/adapter/stream.js";

test("events wait at the cluster while the browser does not read", async () => {
  let asked = 0;
  async function* endless(): AsyncGenerator<OwnEvent> {
    while (asked < 1000) yield { id: String(++asked), type: "updated" } as OwnEvent;
  }
  const reader = eventStream(endless(), () => {}).body!.getReader();
  await reader.read(); // the first chunk only sets the delay for reconnecting
  await reader.read();
  await setImmediate();
  expect(asked).toBe(1);
  await reader.cancel();
});

test("a silent stream shows now and then that it is there, and loses no event by that", async () => {
  vi.useFakeTimers();
  try {
    let happen = (_: OwnEvent): void => {};
    async function* one(): AsyncGenerator<OwnEvent> {
      yield await new Promise<OwnEvent>((resolve) => (happen = resolve));
    }
    const reader = eventStream(one(), () => {})
      .body!.pipeThrough(new TextDecoderStream())
      .getReader();
    await reader.read();
    for (let pulse = 0; pulse < 2; pulse++) {
      const read = reader.read();
      await vi.advanceTimersByTimeAsync(15_000);
      expect((await read).value).toBe(":\n\n");
    }
    happen({ id: "7", type: "updated" } as OwnEvent);
    expect((await reader.read()).value).toMatch(/^id: 7\nevent: updated\n/);
    expect((await reader.read()).done).toBe(true);
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

test("heartbeats leave no promise waiting for the next event", () => {
  const program = `
    import { queryObjects } from "node:v8";
    import { eventStream } from "${new URL("../../dist/adapter/stream.js", import.meta.url)}";
    globalThis.setTimeout = (beat) => void setImmediate(beat);
    const event = new Promise(() => {});
    const reader = eventStream({ [Symbol.asyncIterator]: () => ({ next: () => event }) }, () => {}).body.getReader();
    const promisesAfter = async (heartbeats) => {
      for (let i = 0; i < heartbeats; i++) await reader.read();
      return queryObjects(Promise); // collects the garbage first
    };
    const before = await promisesAfter(10);
    console.log(String((await promisesAfter(1000)) - before));`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
  expect(parseInt(stdout), stderr).toBeLessThan(10);
});

test("an event that arrives between a heartbeat and the next read is sent", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  async function* late(): AsyncGenerator<OwnEvent> {
    yield await new Promise<OwnEvent>((resolve) => setTimeout(resolve, 16_000, { id: "7", type: "updated" } as OwnEvent));
  }
  const reader = eventStream(late(), () => {}).body!.getReader();
  const read = async (): Promise<string> => new TextDecoder().decode((await reader.read()).value);
  await read();
  const heartbeat = read();
  await vi.advanceTimersByTimeAsync(20_000);
  expect([await heartbeat, await read(), await read()]).toEqual([":\n\n", expect.stringMatching(/^id: 7\n/), ""]);
});

test("a response that the framework drops, because the visitor has left, keeps no memory", () => {
  const open = () => Reflect.get(globalThis, Symbol.for("@holdfast/node streams"))?.open.size ?? 0;
  const count = open();
  eventStream((async function* () {})(), () => {});
  expect(open()).toBe(count);
});

// Tabs don't poll while their stream is open.
test.for<[string, string, number, RegExp]>([
  ["ends for 30 seconds if every node is at --max-streams", "overloaded", Infinity, /retry: 30000\n\n$/],
  ["tries the next node if two are full", "overloaded", 2, /event: revoked\n.*\n\n$/],
  ["stays open during an outage", "no_leader", 10, /event: revoked\n.*\n\n$/],
])("the browser's stream %s", async ([, code, rejections, ending]) => {
  const twin = createTwin();
  const { token } = await twin.create({ user_id: "ada" });
  const problem = { status: 503, headers: { "Content-Type": "application/problem+json" } };
  const fetch: typeof globalThis.fetch = async (url, init) =>
    String(url).endsWith("/events/") && rejections-- > 0 ? Response.json({ code }, problem) : twin.fetch(url, init);
  const { handler } = createHoldfast({ fetch, key: twin.key, addresses: "a.invalid,b.invalid,c.invalid", warn: () => {} });
  const headers = { cookie: `__Host-holdfast=${token}` };
  const response = await handler(new Request("https://shop.example/api/session?events", { headers }));
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let sent = "";
  void response.text().then((text) => (sent = text));
  await vi.advanceTimersByTimeAsync(20_000);
  await twin.session(token).revoke();
  await vi.advanceTimersByTimeAsync(1000);
  expect(sent).toMatch(ending);
});

type End = (stream: ReadableStreamDefaultController) => void;
const dies: End = (stream) => stream.error(new TypeError("terminated", { cause: new Error("other side closed") }));
const restarts: End = (stream) => stream.close();
const freezes: End = () => {};

// The first node ends its stream right after opening it. `rejected` more nodes then have no leader.
test.for<[name: string, isBrowser: boolean, end: End, random: number, rejected: number, ms: number]>([
  ["a browser's stream waits at least a second after its node has died", true, dies, 0, 0, 1000],
  ["a browser's stream waits at most eight seconds", true, dies, 1, 0, 8000],
  ["a browser's stream also waits after a restart", true, restarts, 0.5, 0, 4500],
  ["a browser's stream waits only once", true, dies, 0, 1, 1000],
  ["a browser's stream doesn't wait after its timeout", true, freezes, 1, 0, 20_000],
  ["a backend's stream doesn't wait", false, dies, 1, 0, 0],
])("%s", async ([, isBrowser, end, random, rejected, ms]) => {
  const twin = createTwin();
  const { token } = await twin.create({ user_id: "ada" });
  vi.useFakeTimers();
  vi.spyOn(Math, "random").mockReturnValue(random);
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  const attempts: number[] = [];
  const fetch: typeof globalThis.fetch = async (url, init) => {
    if (!String(url).endsWith("/events/")) return twin.fetch(url, init);
    if (attempts.push(Date.now()) > 1) {
      const code = attempts.length > 1 + rejected ? "session_invalid" : "no_leader";
      const headers = { "Content-Type": "application/problem+json" };
      return Response.json({ code }, { status: code === "no_leader" ? 503 : 401, headers });
    }
    const start: End = (stream) => {
      stream.enqueue(new TextEncoder().encode("id: 7-0\nretry: 1000\n\n"));
      init!.signal!.onabort = () => stream.error(init!.signal!.reason);
    };
    return new Response(new ReadableStream({ start, pull: end }));
  };
  const { handler, holdfast } = createHoldfast({ fetch, key: twin.key, addresses: "a.invalid,b.invalid,c.invalid" });
  const request = new Request("https://shop.example/api/session?events", { headers: { cookie: `__Host-holdfast=${token}` } });
  const ended = isBrowser ? (await handler(request)).text() : holdfast.session(token).events()[Symbol.asyncIterator]().next();
  await vi.advanceTimersByTimeAsync(30_000);
  await ended;
  expect(attempts).toHaveLength(2 + rejected);
  expect(attempts.at(-1)! - attempts[0]!).toBeCloseTo(ms, -1); // a fake timer of 0 ms takes 1
});
