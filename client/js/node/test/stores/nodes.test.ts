import { Holdfast } from "@holdfast/node";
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
