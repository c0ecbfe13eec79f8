import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import { createTwin } from "@holdfast/node/testing";
import { renewed } from "@holdfast/node/tokens";
import type { SessionData } from "express-session";
import { beforeEach, expect, test, vi } from "vitest";

/** The milliseconds for which the application has blocked its event loop. The clock moves on, but no timer runs. */
let blocked: number;
beforeEach(() => {
  blocked = 0;
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  const clock = vi.spyOn(performance, "now").mockImplementation(() => Date.now() + blocked);
  return () => void (clock.mockRestore(), vi.useRealTimers());
});

/** Waits until `ms` have passed, or the signal aborts. */
const respondIn = (ms: number, signal?: AbortSignal | null): Promise<void> =>
  new Promise((resolve, reject) => {
    setTimeout(resolve, ms);
    signal?.addEventListener("abort", () => reject(signal.reason));
  });

/** Returns a client whose next response arrives after `delay.ms`. */
function open() {
  const twin = createTwin();
  const delay = { ms: 0 };
  const fetch = vi.fn<typeof globalThis.fetch>(async (url, init) => {
    const { ms } = delay;
    delay.ms = 0;
    if (ms) await respondIn(ms, init?.signal);
    return twin.fetch(url, init);
  });
  const warn = vi.fn();
  return { holdfast: new Holdfast({ fetch, key: twin.key, warn }), fetch, warn, delay };
}

/** Lets the application block for `ms`, and then runs the timers of the next `then` milliseconds. */
async function block(ms: number, then: number): Promise<void> {
  await vi.advanceTimersByTimeAsync(0);
  blocked += ms;
  await vi.advanceTimersByTimeAsync(then);
}

test.for([5, 200, 10_000])("a warning that is %i ms late waits for the response", async (late) => {
  const { holdfast, warn, delay } = open();
  delay.ms = 1001;
  const call = holdfast.stats();
  await block(late, 1001);
  await call;
  await vi.advanceTimersByTimeAsync(5000);
  expect(warn).not.toHaveBeenCalled();
});

test("a timeout that is late waits for the response", async () => {
  const { holdfast, fetch, delay } = open();
  delay.ms = 2001;
  const call = holdfast.stats();
  await block(9000, 2001);
  await call;
  expect(fetch).toHaveBeenCalledOnce();
});

test("a call to a dead node ends, even if every timer is late", async () => {
  const { holdfast, warn, delay } = open();
  delay.ms = 1e9;
  const failed = vi.fn();
  holdfast.stats().catch(failed);
  for (let turn = 0; turn < 3; turn++) {
    await block(5000, 1000);
  }
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ code: "timeout" }));
  expect(warn).toHaveBeenCalledOnce();
});

test("a store's read still waits for the earlier write", async () => {
  const { holdfast, fetch, delay } = open();
  const store = new HoldfastStore({ holdfast });
  delay.ms = 1001;
  void store.set("id", { cookie: {}, user: "ada" } as unknown as SessionData);
  await vi.advanceTimersByTimeAsync(0);
  const read = store.get("id");
  await block(500, 1000);
  expect(fetch).toHaveBeenCalledOnce();
  await vi.advanceTimersByTimeAsync(1);
  expect(await read).toMatchObject({ user: "ada" });
});

test("the renewal of a short token waits for the response, but not forever", async () => {
  let ms = 0;
  const token = renewed(async (signal) => {
    if (ms) await respondIn(ms, signal);
    return { token: `after ${ms}`, expires_at: "", expires_in: 300 };
  });
  await token();
  for (ms of [2001, 3001]) {
    blocked += 200_000;
    const renewal = token();
    await block(5000, ms);
    expect(await renewal).toBe("after 2001");
  }
});
