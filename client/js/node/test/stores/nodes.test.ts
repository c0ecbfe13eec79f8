import { Holdfast } from "@holdfast/node";
import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import type { SessionData } from "express-session";
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type Cluster, startCluster } from "../../../testing/cluster.js";
import * as auth0 from "./auth0.js";
import * as betterAuth from "./better-auth.js";
import * as express from "./express-session.js";
import { linkContract } from "./links.js";
import { renewalContract } from "./renewals.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
}, 60_000);
afterAll(() => cluster.stop());

function open(node: number): Holdfast {
  vi.spyOn(Math, "random").mockReturnValueOnce(node / 3); // the client chooses its preferred node with this number
  return new Holdfast({ addresses: cluster.addresses, key: cluster.service });
}

describe("with real nodes", () => {
  express.expressContract(open);
  auth0.auth0Contract(open);
  betterAuth.betterAuthContract(open);
  linkContract(open);
  renewalContract(open);
});

describe("calls on many sessions", () => {
  /** Returns a store with one user's sessions, and its later requests. Those that `fails` selects are rejected. */
  async function fill(count: number, options: HoldfastStoreOptions = {}, fails = (_url: string): boolean => false) {
    const urls: string[] = [];
    const counting: typeof fetch = async (url, init) => {
      urls.push(String(url));
      return fails(String(url)) ? new Response(null, { status: 500 }) : fetch(url, init);
    };
    const holdfast = new Holdfast({ addresses: cluster.addresses, key: cluster.service, fetch: counting });
    const user = crypto.randomUUID();
    const session = (): SessionData => ({ cookie: { originalMaxAge: null }, user }) as SessionData;
    const filler = new HoldfastStore({ holdfast: open(0), namespace: user, user: () => user, ...options });
    await Promise.all(Array.from({ length: count }, (_, i) => filler.set(`id ${i}`, session())));
    const store = new HoldfastStore({ holdfast, namespace: user, user: () => user, ...options });
    return { store, urls, holdfast, user, request: { sessionID: "id 0", session: session() } as never };
  }

  test.each([undefined, "a secret"])("take one request for 200 sessions, and `clear` one for all (secret: %s)", async (secret) => {
    const { store, urls, request } = await fill(450, { secret });
    const sizeAndRequests = async (call: Promise<unknown[] | number>): Promise<number[]> => {
      const result = await call;
      return [Array.isArray(result) ? result.length : result, urls.splice(0).length];
    };
    expect(await sizeAndRequests(store.length())).toEqual([450, 3]);
    expect(await sizeAndRequests(store.all())).toEqual([450, 3]);
    expect(await sizeAndRequests(store.ids())).toEqual([450, 3]);
    expect(await sizeAndRequests(store.devices(request))).toEqual([450, 3]);
    expect(await sizeAndRequests(store.clear().then(() => store.length()))).toEqual([0, 2]);
  });

  test("report a failure in the middle", async () => {
    const { store } = await fill(201, {}, (url) => /cursor=|all=/.test(url));
    for (const call of ["all", "ids", "length", "clear"] as const) {
      await expect(store[call]()).rejects.toThrow("the session store failed");
    }
  });

  test("`clear` has ended linked sessions when it returns", async () => {
    const { store, holdfast, user } = await fill(3, { linkSessions: true });
    await store.clear();
    expect((await holdfast.user(user).sessions({ consistency: "strong" })).sessions).toEqual([]);
  });
});

/** Two visitors call `visit` repeatedly while `goOn` returns true, and then once more. Returns the number of visits. */
async function visitors(visit: (user: string) => Promise<void>, goOn: () => boolean): Promise<number> {
  let visits = 0;
  const come = async (): Promise<void> => {
    for (let last = false; !last; visits++) {
      last = !goOn();
      await visit(crypto.randomUUID());
    }
  };
  await Promise.all([come(), come()]);
  return visits;
}

test("nobody is logged out and no request fails in any of them while the leader is killed", async () => {
  let killing = true;
  const goOn = (): boolean => killing;
  const shops = [0, 1, 2].map((node) => new express.Shop(open(node)));
  const [auth0Sites, betterAuthSites] = [auth0.openSites(open), betterAuth.openSites(open)];
  const visits = Promise.all([
    visitors((user) => express.visit(shops, user), goOn),
    visitors((user) => auth0.visit(auth0Sites, user), goOn),
    visitors((user) => betterAuth.visit(betterAuthSites, user), goOn),
  ]);
  await pause(500);
  await (await cluster.leader()).kill();
  await cluster.leader();
  killing = false;
  expect(Math.min(...(await visits))).toBeGreaterThan(2);
  shops.forEach((shop) => shop.close());
});
