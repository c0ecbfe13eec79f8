import { queryObjects } from "node:v8";
import { Holdfast, UnavailableError } from "@holdfast/node";
import { createTwin } from "@holdfast/node/testing";
import { createVerifier } from "@holdfast/node/tokens";
import { describe, expect, test } from "vitest";
import { Issuer } from "../../testing/issuer.js";
import { contract } from "./contract.js";
import { itemContract } from "./items.js";
import { stepUpContract } from "./step-up.js";

describe("with the twin", () => {
  const holdfast = createTwin({ writableKeys: ["n", "theme", "subscription_plan"], protectedKeys: ["subscription_plan"] });
  contract(async () => ({ holdfast, issuer: new Issuer() }));
  itemContract(() => holdfast);
  const verifier = createVerifier({ audience: "orders", fetch: holdfast.fetch });
  stepUpContract(async () => ({ holdfast, issuer: new Issuer(), verifier }));
});

describe("the twin besides", () => {
  const minute = 60_000;

  test("has a clock, by which sessions and items end", async () => {
    const twin = createTwin();
    const { token } = await twin.create({ idle_timeout: "30 min" });
    await twin.items("a").set("b", "c", { ttl: 60 });
    const session = twin.session(token);
    twin.advance(29 * minute);
    expect((await session.get())!.expires_in).toBeGreaterThan(29 * 60);
    expect(await twin.items("a").get("b")).toBeNull();
    const [created] = (await twin.history()).events;
    twin.advance(30 * minute);
    expect(await session.get()).toBeNull();
    expect((await twin.history({ after: created!.id })).events).toMatchObject([{ type: "expired" }]);
  });

  test("rotates tokens, gives all who ask within 30 s the same, and takes a used-up one for theft", async () => {
    const twin = createTwin();
    const { token } = await twin.create({ user_id: "ada" });
    const [session, other] = [twin.session(token), twin.session(token)];
    twin.advance(minute);
    const [one, two] = [await session.refresh({ rotate: true }), await other.refresh({ rotate: true })];
    expect(one.token).toMatch(/^hfs_/);
    expect(two.token).toBe(one.token);
    expect(await twin.session(token).get()).not.toBeNull();
    twin.advance(minute);
    for await (const event of twin.session(token).events()) {
      expect.unreachable(event.type); // a stream is rejected, but revokes nothing
    }
    expect(await session.get()).not.toBeNull();
    expect(await twin.session(token).get()).toBeNull();
    expect(await session.get()).toBeNull();
  });

  test("has trouble when it is asked for, which is never a logout", async () => {
    const twin = createTwin();
    const { token } = await twin.create();
    twin.outage = true;
    await expect(twin.session(token).get()).rejects.toThrow(UnavailableError);
    twin.outage = false;
    expect(await twin.session(token).get()).not.toBeNull();
  });

  test("knows the version of a session by both of its names", async () => {
    const twin = createTwin();
    const { token, session } = await twin.create();
    const patch = async (match: string): Promise<number> => {
      const headers = { Authorization: `Session ${token}`, "If-Match": match };
      const address = "http://twin.invalid/api/sessions/current/";
      return (await twin.fetch(address, { method: "PATCH", headers, body: "{}" })).status;
    };
    const statuses = [];
    for (const match of ['"1"', `"1", "${session.id}.2"`, '"2"', `"${session.id}.2"`, "*"]) {
      statuses.push(await patch(match));
    }
    expect(statuses).toEqual([200, 200, 412, 412, 200]);
  });

  test("serves other clients, and knows keys from tokens", async () => {
    const twin = createTwin();
    const { token } = await twin.create({ data: { n: 1 } });
    const { fetch } = twin;
    expect((await new Holdfast({ fetch }).session(token).get())!.data).toEqual({ n: 1 });
    expect((await new Holdfast({ fetch, key: twin.key }).stats()).sessions).toBe(1);
    await expect(new Holdfast({ fetch, key: "hfk_wrong" }).session(token).get()).rejects.toMatchObject({
      code: "key_invalid",
    });
  });

  test("gives no short token that is older than a change before the call", async () => {
    const twin = createTwin({ protectedKeys: ["plan"] });
    const { token } = await twin.create({ user_id: "ada", data: { plan: "free" } });
    let [issue, change] = [() => {}, () => {}];
    const issued = new Promise<void>((resolve) => (issue = resolve));
    const changed = new Promise<void>((resolve) => (change = resolve));
    const slow: typeof fetch = async (input, init) => {
      const answer = await twin.fetch(input, init);
      if (String(input).endsWith("/api/tokens/")) {
        issue();
        await changed;
      }
      return answer;
    };
    const holdfast = new Holdfast({ fetch: slow, key: twin.key });
    const source = holdfast.tokenSource({ audience: "orders", claims: ["plan"] });
    const first = source.token(token);
    await issued;
    await holdfast.session(token).update({ plan: "pro" });
    const second = source.token(token); // joins the request that has begun before the change
    change();
    const verifier = createVerifier({ audience: "orders", fetch: twin.fetch });
    expect((await verifier.verify(await first)).data).toEqual({ plan: "free" });
    expect((await verifier.verify(await second)).data).toEqual({ plan: "pro" });
  });
});

test("an event stream ends at an abort, even after a garbage collection", async () => {
  const twin = createTwin();
  const { token } = await twin.create({});
  const gone = new AbortController();
  const next = twin.session(token).events({ signal: gone.signal })[Symbol.asyncIterator]().next();
  await new Promise(setImmediate); // the stream is open
  queryObjects(Request); // collects the garbage
  gone.abort();
  expect((await next).done).toBe(true);
});
