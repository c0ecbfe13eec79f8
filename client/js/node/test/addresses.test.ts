import { Holdfast } from "@holdfast/node";
import { Application } from "@holdfast/node/internal";
import { expect, test } from "vitest";
import cases from "../../../testdata/addresses.json" with { type: "json" }; // as in the tests of nodes and other clients

test.for(cases.addresses)("the cluster is told the address that the nearest proxy saw: $name", async (c) => {
  const sent: Record<string, string>[] = [];
  const fetch = async (_: unknown, init?: { headers?: unknown }): Promise<Response> => {
    sent.push(init?.headers as Record<string, string>);
    return new Response("{}", { headers: { "Holdfast-Index": `${"a".repeat(16)}.7` } });
  };
  const options = { addresses: ["http://a.invalid"], key: "hfk_x" };
  const client = new Holdfast({ ...options, fetch: fetch as typeof globalThis.fetch });
  const headers = new Headers(c.forwarded.map((line): [string, string] => ["X-Forwarded-For", line]));
  const cookies = { get: () => ({ value: "hfs_a.b" }), set: () => undefined };
  await new Application({ client }).browser(headers, cookies, { method: "GET" }).session()!.get();
  expect(sent.map((each) => each["Holdfast-Client-IP"])).toEqual([c.nearest]);
});

test.for(cases.addresses)("with trustedProxies, only their entries count: $name", (c) => {
  const application = new Application({ key: "hfk_x", trustedProxies: cases.proxies });
  const connection = { address: c.connection, forwardedFor: c.forwarded.join(", ") };
  expect(application.addressOf(new Headers(), connection) ?? "").toBe(c.client);
});

test.for([
  { trustedProxies: ["192.0.2.0/33"] },
  { trustedProxies: ["proxy.example"] },
  { trustedProxies: "192.0.2.0/24" },
  { trustedOrigins: ["app.example"] },
  { trustedOrigins: ["https://*.example"] },
  { trustedOrigins: "https://app.example" },
])("a mistake in a list stops the application when it starts: %j", (options) => {
  expect(() => new Application({ key: "hfk_x", ...(options as object) })).toThrow(/must be a list such as/);
});
