/** Runs the real `cookies`, `headers`, and `fetch` of Next.js, in the scopes that its server creates for them. */
import { createHoldfast } from "@holdfast/next";
import { Holdfast } from "@holdfast/node";
import { createTwin, type Twin } from "@holdfast/node/testing";
import { workAsyncStorage } from "next/dist/server/app-render/work-async-storage.external.js";
import { workUnitAsyncStorage } from "next/dist/server/app-render/work-unit-async-storage.external.js";
import { createPatchedFetcher } from "next/dist/server/lib/patch-fetch.js";
import { RequestCookies } from "next/dist/server/web/spec-extension/cookies.js";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";

await vi.hoisted(async () => {
  const { AsyncLocalStorage } = await import("node:async_hooks");
  Object.assign(globalThis, { AsyncLocalStorage }); // Next.js expects it there
});
vi.mock("next/headers.js", async () => ({
  ...(await import("next/dist/server/request/cookies.js")),
  ...(await import("next/dist/server/request/headers.js")),
}));
// As while a page renders, `cache` calls its function only once.
vi.mock("react", () => ({ default: { cache: (make: () => object, made?: object) => () => (made ??= make()) } }));

let twin: Twin;
let token: string;
let request: object;

beforeEach(async () => {
  twin = createTwin();
  ({ token } = await twin.create({ user_id: "ada" }));
  const headers = new Headers({ cookie: `__Host-holdfast=${token}` });
  request = { type: "request", phase: "render", headers, cookies: new RequestCookies(headers) };
});
afterEach(() => void vi.unstubAllGlobals());

const inScope = <Result>(unit: object, work: () => Result, page: object = {}): Result =>
  workAsyncStorage.run({ route: "/account", ...page } as never, () => workUnitAsyncStorage.run(unit as never, work));

describe.each(["auth", "protect", "sessionHeaders"] as const)("after the layout has read the session, %s", (name) => {
  test("throws inside unstable_cache, whose result all visitors share", async () => {
    const sessions = createHoldfast({ client: twin });
    await inScope(request, () => sessions.auth());
    const call = inScope<Promise<unknown>>({ type: "unstable-cache", phase: "render" }, sessions[name]);
    await expect(call).rejects.toThrow("unstable_cache");
  });

  test.each(["render", "after"])("needs no second read in the phase %s", async (phase) => {
    const sessions = createHoldfast({ client: twin });
    const first = await inScope<Promise<unknown>>(request, sessions[name]);
    twin.outage = true;
    expect(await inScope<Promise<unknown>>({ ...request, phase }, sessions[name])).toEqual(first);
  });
});

describe("with the fetch of Next.js", () => {
  let holdfast: Holdfast;
  beforeEach(() => {
    vi.stubGlobal("fetch", createPatchedFetcher(twin.fetch, { workAsyncStorage, workUnitAsyncStorage }));
    holdfast = new Holdfast({ addresses: "http://twin.invalid", key: twin.key });
  });

  test.for<[string, () => Promise<unknown>]>([
    ["a session", () => holdfast.session(token).get()],
    ["a list, which needs only the service key", () => holdfast.user("ada").sessions()],
    ["a new token", () => holdfast.session(token).refresh({ rotate: true })],
  ])("fetchCache = 'force-cache' doesn't cache %s", async ([, call]) => {
    const incrementalCache = { generateCacheKey: () => "key", lock: () => () => {}, get: vi.fn(), set: vi.fn() };
    await inScope(request, call, { fetchCache: "force-cache", incrementalCache });
    expect([...incrementalCache.get.mock.calls, ...incrementalCache.set.mock.calls]).toEqual([]);
  });

  test("a call still keeps its page from being rendered at build time", async () => {
    const build = { type: "prerender-legacy", phase: "render", revalidate: Infinity };
    await expect(inScope(build, () => holdfast.stats())).rejects.toMatchObject({ digest: "DYNAMIC_SERVER_USAGE" });
  });
});
