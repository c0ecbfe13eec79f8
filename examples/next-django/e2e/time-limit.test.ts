import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { fetchDjango } from "../web/lib/django";

vi.mock("next/headers", () => ({ headers: async () => new Headers() }));
vi.mock("../web/lib/session", () => ({}));

test.for(["the default limit", "its own signal"])("a call to a stuck Django ends by %s", async (cause) => {
  const [limit, own] = [new AbortController(), new AbortController()];
  const signal = cause === "its own signal" ? own.signal : undefined;
  const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValue(limit.signal);
  const django = createServer(() => (signal ? own : limit).abort(new Error(cause))).listen(0, "127.0.0.1");
  onTestFinished(() => {
    django.close().closeAllConnections();
    vi.restoreAllMocks().unstubAllEnvs();
  });
  await once(django, "listening");
  vi.stubEnv("DJANGO_URL", `http://127.0.0.1:${(django.address() as AddressInfo).port}`);
  vi.stubEnv("SHOP_URL", "http://localhost");
  await expect(fetchDjango("/api/me/", { signal })).rejects.toThrow(cause);
  expect(timeout.mock.calls).toEqual(signal ? [] : [[30_000]]);
});
