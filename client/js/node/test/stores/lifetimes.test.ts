import type { SessionData as Auth0Session } from "@auth0/nextjs-auth0/types";
import { Holdfast } from "@holdfast/node";
import { HoldfastStore as Auth0Store } from "@holdfast/node/auth0";
import { HoldfastStore } from "@holdfast/node/express-session";
import { createTwin } from "@holdfast/node/testing";
import type { SessionData } from "express-session";
import { beforeEach, describe, expect, test, vi } from "vitest";

let holdfast: Holdfast;
let writes = 0;
/** If set, it responds to puts instead of the cluster. */
let putFault: (() => Promise<Response>) | undefined;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ["Date"] });
  putFault = undefined;
  const twin = createTwin();
  const fetch: typeof twin.fetch = (url, init) => {
    writes += Number(init?.method !== "GET");
    return putFault && init?.method === "PUT" ? putFault() : twin.fetch(url, init);
  };
  holdfast = new Holdfast({ key: twin.key, fetch, warn: () => {} });
  return () => vi.useRealTimers();
});

/** Creates a session. Returns a function that uses it as a request would, and reports whether it was live. */
type LogIn = (ms: number, rolling: boolean) => Promise<() => Promise<boolean>>;

const express: LogIn = async (ms, rolling) => {
  const store = new HoldfastStore({ holdfast, login: () => "sid" });
  const cookie = (): object => ({ originalMaxAge: ms, expires: new Date(Date.now() + ms) });
  await store.set("id", { cookie: cookie() } as SessionData);
  return async () => {
    const session = await store.get("id");
    if (!session || session.cookie.expires! <= new Date()) {
      return false; // Fastify and an explicit `save` go by `expires`
    }
    await store.touch("id", Object.assign(session, rolling && { cookie: cookie() }));
    return true;
  };
};

const auth0: LogIn = async (ms, rolling) => {
  const session = { rolling, [rolling ? "inactivityDuration" : "absoluteDuration"]: ms / 1000 };
  const store = new Auth0Store({ holdfast, secret: "test", session });
  await store.set("id", { user: { sub: "ada" }, tokenSet: {}, internal: { createdAt: Date.now() / 1000 } } as Auth0Session);
  return () => store.get("id").then((found) => !!found && store.update("id", found));
};

async function use(visit: () => Promise<boolean>, pauses: number[]): Promise<void> {
  writes = 0;
  for (const pause of pauses) {
    vi.advanceTimersByTime(pause);
    expect(await visit(), `after ${pause} ms`).toBe(true);
  }
}

describe.each(Object.entries({ express, auth0 }))("%s", (_, logIn) => {
  test.for([1000, 2000, 5000, 30_000, 150_000, 3_600_000])("a rolling session of %i ms ends at most a hundredth early", async (ms) => {
    const visit = await logIn(ms, true);
    await use(visit, [0.005, 0.012, 0.03, 0.3].flatMap((part) => [part * ms, 0.989 * ms]));
    vi.advanceTimersByTime(1.1 * ms + 1000);
    expect(await visit()).toBe(false);
  });

  test.for<[number, boolean, number]>([
    [60_000, true, 0],
    [300_000, true, 2000],
    [3_600_000, true, 30_000],
    [3_600_000, false, 3_590_000],
  ])("a session of %i ms (rolling: %j) needs no write after %i ms", async ([ms, rolling, pause]) => {
    await use(await logIn(ms, rolling), [pause, 100, 100, 300]);
    expect(writes).toBe(0);
  });
});

test("the extension of a short session undoes neither a change nor a logout", async () => {
  const store = new HoldfastStore({ holdfast, ttl: 1 });
  for (const next of [{ user: "bob" } as SessionData, null]) {
    await store.set("id", { user: "ada" } as SessionData);
    const read = await store.get("id");
    await (next ? store.set("id", next) : store.destroy("id"));
    vi.advanceTimersByTime(500);
    await store.touch("id", read!);
    expect(await store.get("id")).toEqual(next);
  }
});

test("an extension indexes a session that predates the option `login`", async () => {
  await new HoldfastStore({ holdfast }).set("id", {} as SessionData);
  const store = new HoldfastStore({ holdfast, login: () => "sid" });
  vi.advanceTimersByTime(100_000);
  await store.touch("id", {} as SessionData);
  await store.deleteByLogoutToken({ sid: "sid" });
  expect(await store.get("id")).toBeNull();
});

test("a healthy cluster extends a short session with one write", async () => {
  const store = new HoldfastStore({ holdfast, ttl: 10 });
  await store.set("id", {} as SessionData);
  await use(() => store.touch("id", {} as SessionData).then(() => true), [3000]);
  expect(writes).toBe(1);
});

const putFaults = {
  rejected: async () => Response.json({ code: "disk_low" }, { status: 507, headers: { "Content-Type": "application/problem+json" } }),
  stuck: () => new Promise<Response>(() => {}),
};

describe.each(Object.entries(putFaults))("while puts are %s", { timeout: 10_000 }, (_, fault) => {
  test.for(Object.entries({ express, auth0 }))("%s keeps a session until its user is idle", async ([, logIn]) => {
    const visit = await logIn(10_000, true);
    putFault = fault;
    await use(visit, [1000, 9900, 500, 9900]);
    vi.advanceTimersByTime(12_001);
    expect(await visit()).toBe(false);
  });

  test.for([10_000, 3_600_000])("the provider's logout finds an extended session of %i ms", async (ms) => {
    const visit = await express(ms, true);
    putFault = fault;
    await use(visit, [0.7 * ms, 0.7 * ms]);
    await new HoldfastStore({ holdfast, login: () => "sid" }).deleteByLogoutToken({ sid: "sid" });
    expect(await visit()).toBe(false);
  });
});
