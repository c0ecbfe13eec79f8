import { Holdfast } from "@holdfast/node";
import { httpTransport } from "@holdfast/node/http";
import { createVerifier } from "@holdfast/node/tokens";
import { afterAll, beforeAll, describe } from "vitest";
import { type Cluster, startCluster } from "../../testing/cluster.js";
import { contract } from "./contract.js";
import { itemContract } from "./items.js";
import { stepUpContract } from "./step-up.js";

describe.each([
  ["fetch", undefined],
  ["httpTransport", httpTransport()],
])("with real nodes and %s", (_, transport) => {
  let cluster: Cluster;
  let holdfast: Holdfast;
  beforeAll(async () => {
    const args = ["--writable-keys", "n,theme,subscription_plan", "--protected-keys", "subscription_plan"];
    cluster = await startCluster({ args: () => args });
    holdfast = new Holdfast({ addresses: cluster.addresses, key: cluster.service, transport });
  }, 60_000);
  afterAll(() => cluster.stop());

  contract(async () => ({ holdfast, issuer: cluster.issuer }));
  itemContract(() => holdfast);
  stepUpContract(async () => {
    const verifier = createVerifier({ audience: "orders", addresses: cluster.addresses });
    return { holdfast, issuer: cluster.issuer, verifier };
  });
});
