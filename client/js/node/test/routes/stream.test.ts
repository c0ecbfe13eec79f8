import type { OwnEvent } from "@holdfast/node";
import { createHoldfast } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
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
