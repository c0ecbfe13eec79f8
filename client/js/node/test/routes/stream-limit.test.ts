import { createHoldfast } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
import { spawnSync } from "node:child_process";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";

const twin = createTwin();
const warn = vi.fn<(message: string) => void>();

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers().restoreAllMocks().unstubAllGlobals();
  warn.mockClear();
  Reflect.deleteProperty(globalThis, Symbol.for("@holdfast/node streams"));
});

interface Tab {
  token: string;
  sent: string;
  isOpen: boolean;
  leave(): Promise<void>;
}

/** Returns a function that opens the stream of a new browser. */
function app(maxStreams: number | undefined): () => Promise<Tab> {
  const { handler } = createHoldfast({ fetch: twin.fetch, key: twin.key, addresses: "a.invalid", maxStreams, warn });
  return async () => {
    const { token } = await twin.create({});
    const headers = { cookie: `__Host-holdfast=${token}` };
    const reader = (await handler(new Request("https://shop.example/api/session?events", { headers }))).body!.getReader();
    const tab: Tab = { token, sent: "", isOpen: true, leave: () => reader.cancel() };
    onTestFinished(tab.leave);
    void (async () => {
      for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) tab.sent += Buffer.from(chunk.value);
      tab.isOpen = false;
    })();
    await vi.advanceTimersByTimeAsync(10);
    return tab;
  };
}

const areOpen = (...tabs: Tab[]): boolean[] => tabs.map((tab) => tab.isOpen);

test.for([[0, 300_000], [1, 600_000]])("a new stream displaces the oldest, for 5 to 10 minutes: %d", async ([random, ms]) => {
  vi.spyOn(Math, "random").mockReturnValue(random!);
  const open = app(2);
  const [oldest, older, newest] = [await open(), await open(), await open()];
  expect(areOpen(oldest, older, newest)).toEqual([false, true, true]);
  expect(oldest.sent).toBe(`retry: 1000\n\nretry: ${ms}\n\n`);
  await twin.session(newest.token).revoke();
  await vi.advanceTimersByTimeAsync(10);
  expect(newest.sent).toMatch(/event: revoked\n.*\n\n$/);
});

test("streams that have ended leave room, so nobody is displaced or warned", async () => {
  const open = app(3);
  const [oldest, left, revoked] = [await open(), await open(), await open()];
  await left.leave();
  await twin.session(revoked.token).revoke();
  await vi.advanceTimersByTimeAsync(10);
  expect(areOpen(oldest, await open(), await open())).toEqual([true, true, true]);
  expect(warn).not.toHaveBeenCalled();
});

test("all streams of the process count, under the limit of the instance that opens one", async () => {
  const [unlimited, limited] = [app(Infinity), app(1)];
  const tabs = [await limited(), await unlimited(), await unlimited()];
  expect(areOpen(...tabs)).toEqual([true, true, true]);
  expect(areOpen(await limited(), ...tabs)).toEqual([true, false, true, true]);
});

test("the process warns once a minute while streams are displaced", async () => {
  const [one, another] = [app(1), app(1)];
  for (const open of [one, one, another, one]) await open();
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/limit of 1 event streams.*90 seconds late.*maxStreams/)]]);
  await vi.advanceTimersByTimeAsync(60_000);
  await another();
  expect(warn).toHaveBeenCalledTimes(2);
});

test("Cloudflare Workers ignore maxStreams", async () => {
  vi.stubGlobal("navigator", { userAgent: "Cloudflare-Workers" });
  const open = app(1);
  expect(areOpen(await open(), await open())).toEqual([true, true]);
});

test.for([0, -1, 1.5, NaN, "500", null])("maxStreams %j is rejected", (value) => {
  expect(() => app(value as number)).toThrow(/^maxStreams .+: must be a positive integer or Infinity$/);
});

test.for<[string, string, string]>([
  ["a third of the heap", "", "1000"],
  ["a third of a smaller container", "process.constrainedMemory = () => 150e6", "500"],
  ["found without a permission in Deno", "globalThis.Deno = {}; process.constrainedMemory = () => process.exit(1)", "1000"],
  ["none in Bun", "globalThis.Bun = {}", "Infinity"],
  ["none in an old Node.js", "delete process.getBuiltinModule", "Infinity"],
])("the default limit is %s", ([, runtime, limit]) => {
  const dist = new URL("../../dist/adapter/", import.meta.url);
  const program = `
    process.getBuiltinModule("node:v8").getHeapStatistics = () => ({ heap_size_limit: 300e6 });
    process.constrainedMemory = () => 0;
    ${runtime};
    const { StreamLimit } = await import("${dist}stream-limit.js");
    const { onShutdown, streams } = await import("${dist}shutdown.js");
    const limit = new StreamLimit(undefined, () => {});
    for (let i = 0; i < 2000; i++) limit.makeRoom(), onShutdown(() => {});
    console.log(streams().open.size < 2000 ? String(streams().open.size) : "Infinity");`;
  const result = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" });
  expect(result.stdout + result.stderr).toBe(`${limit}\n`);
});
