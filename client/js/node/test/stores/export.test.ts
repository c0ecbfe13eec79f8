import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import { createTwin, type Twin } from "@holdfast/node/testing";
import type { SessionData } from "express-session";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";

const hour = 3_600_000;

let twin: Twin;
/** The arguments of each SET. */
let written: string[][];
beforeEach(() => {
  [twin, written] = [createTwin(), []];
});

/** Returns an empty Redis that accepts every write, and has one response to EXISTS. */
const redisWith = (exists: number | string) => ({
  call: async (command: string, ...args: string[]): Promise<unknown> => (command === "SET" ? written.push(args) : { SCAN: ["0", []], EXISTS: exists }[command]),
});
const emptyRedis = redisWith(1);

function open(options: HoldfastStoreOptions = {}): HoldfastStore {
  return new HoldfastStore({ holdfast: twin, ...options });
}

const sessionOf = (user: string): SessionData => ({ user, cookie: { originalMaxAge: null } }) as SessionData;

test("the export writes the serializer's text without the id, for the remaining lifetime", async () => {
  const serializer = { stringify: (session: SessionData) => `v1${JSON.stringify(session)}`, parse: (text: string) => JSON.parse(text.slice(2)) };
  const store = open({ serializer, secret: "secret", ttl: 7200 });
  await store.set("a", sessionOf("ada"));
  twin.advance(hour);
  expect(await store.exportToRedis(emptyRedis, "shop:")).toEqual({ exported: 1, failed: [] });
  const [key, text, unit, lifetime] = written[0]!;
  expect([key, text, unit]).toEqual(["shop:a", 'v1{"user":"ada","cookie":{"originalMaxAge":null,"expires":null}}', "PX"]);
  expect(Number(lifetime) / hour).toBeCloseTo(1, 1);
});

test("the export counts each session that it can't copy", async () => {
  const store = open({ secret: "secret" });
  await store.set("good", sessionOf("ada"));
  await store.set("no room for the id", sessionOf("x".repeat(524_152)));
  await open().set("id under the service key", sessionOf("bob"));
  await open({ secret: "other" }).set("data under another secret", sessionOf("eve"));
  await open({ secret: "secret", serializer: JSON }).set("unknown serializer", sessionOf("joe"));
  const { exported, failed } = await store.exportToRedis(emptyRedis);
  expect([exported, written.length]).toEqual([1, 1]);
  expect(failed.map((reason) => /id is missing|doesn't decrypt|serializer/.exec(reason)?.[0]).sort()).toEqual([
    "doesn't decrypt",
    "id is missing",
    "id is missing",
    "serializer",
  ]);
});

test.each([0, "0"])("the export fails if Redis evicts a session, and EXISTS returns %j", async (missing) => {
  await open().set("a", sessionOf("ada"));
  const result = open().exportToRedis(redisWith(missing), "it's:");
  await expect(result).rejects.toThrow("evicted or deleted 1 of the 1 sessions");
  await expect(result).rejects.toThrow(String.raw`'it'\''s:*' | tr '\n' '\0' | xargs -0 -r redis-cli`);
});

test("a session that expires in Redis wasn't evicted", async () => {
  onTestFinished(() => void vi.useRealTimers());
  await open({ ttl: 600 }).set("a", sessionOf("ada"));
  const call = (command: string): Promise<unknown> => {
    if (command === "EXISTS") {
      vi.setSystemTime(Date.now() + hour);
    }
    return redisWith(0).call(command);
  };
  expect(await open().exportToRedis({ call })).toEqual({ exported: 1, failed: [] });
});

test("the export asks for the old service key, and succeeds with it", async () => {
  await open().set("a", sessionOf("ada"));
  expect((await open({ secret: "new key" }).exportToRedis(emptyRedis)).failed).toEqual([expect.stringContaining("secret: [newKey, oldKey]")]);
  expect(await open({ secret: ["new key", twin.key] }).exportToRedis(emptyRedis)).toEqual({ exported: 1, failed: [] });
});

test("the export fails as a whole if Holdfast or Redis does", async () => {
  await open().set("a", sessionOf("ada"));
  const full = { call: async (command: string) => (command === "SCAN" ? ["0", []] : Promise.reject(new Error("OOM"))) };
  await expect(open().exportToRedis(full)).rejects.toThrow("OOM");
  twin.outage = true;
  await expect(open().exportToRedis(emptyRedis)).rejects.toMatchObject({ status: 503 });
});

test("the export rejects old sessions on any page, a key prefix, and an empty store", async () => {
  await open().set("a", sessionOf("ada"));
  const used = { call: async (_: string, cursor: string) => (cursor === "0" ? ["7", []] : ["0", ["sess:old"]]) };
  await expect(open().exportToRedis(used)).rejects.toThrow("--scan --pattern 'sess:*'");
  await expect(open().exportToRedis({ ...emptyRedis, ...{ options: { keyPrefix: "shop:" } } })).rejects.toThrow("keyPrefix");
  await expect(open({ namespace: "other" }).exportToRedis(emptyRedis)).rejects.toThrow("has no sessions");
  expect(written).toEqual([]);
});
