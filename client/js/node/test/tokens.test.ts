import { createVerifier, type VerifierOptions } from "@holdfast/node/tokens";
import { beforeEach, expect, test, vi } from "vitest";
import cases from "../../../testdata/tokens.json" with { type: "json" }; // as in the tests of nodes and other clients

const { issuer, audience, jwks, tokens } = cases;
const [valid] = tokens;

beforeEach(() => {
  vi.useFakeTimers({ now: cases.now * 1000, toFake: ["Date", "performance"] });
  return () => void vi.useRealTimers();
});

/** A cluster that publishes keys, and counts how often they are read. */
class Publisher {
  keys = jwks.keys;
  up = true;
  reads = 0;
  /** Delays the responses. */
  held: Promise<void> | undefined;

  readonly fetch: typeof globalThis.fetch = async (url) => {
    this.reads++;
    expect(String(url)).toBe("http://127.0.0.1:8080/.well-known/jwks.json");
    await this.held;
    return this.up ? Response.json({ keys: this.keys }) : new Response(null, { status: 503 });
  };
}

const open = (publisher = new Publisher(), more: Partial<VerifierOptions> = {}) =>
  createVerifier({ audience, issuer, fetch: publisher.fetch, addresses: "http://127.0.0.1:8080", timeout: 1, ...more });
const rejected = expect.objectContaining({ code: "token_invalid", status: 401 });

test.for(tokens)("a token is checked as in all other clients: $name", async ({ valid, token, claims }) => {
  const result = open().verify(token);
  await (valid ? expect(result).resolves.toEqual(claims) : expect(result).rejects.toEqual(rejected));
});

test.for(cases.tenants)("the tenant is checked as in all other clients: $name", async ({ valid, token, tenant }) => {
  for (const option of tenant?.length === 1 ? [tenant, tenant[0]] : [tenant ?? undefined]) {
    const result = open(undefined, { tenant: option, warn() {} }).verify(token);
    await (valid ? expect(result).resolves.toBeDefined() : expect(result).rejects.toEqual(rejected));
  }
});

test("the error and one warning name the missing option `tenant`", async () => {
  const warn = vi.fn();
  const verifier = open(undefined, { warn });
  await expect(verifier.verify(cases.tenants[0]!.token)).rejects.toThrow("option `tenant`");
  await expect(verifier.verify(cases.tenants[0]!.token)).rejects.toEqual(rejected);
  expect(warn.mock.calls).toEqual([[expect.stringContaining("option `tenant`")]]);
});

test.for([{ tenant: "" }, { tenant: [] }, { tenant: ["shop", ""] }])("an empty tenant is a mistake: %j", (options) => {
  expect(() => open(undefined, options)).toThrow("set `tenant`");
});

test("the keys are read again after five minutes, and stay in use while no node answers", async () => {
  const publisher = new Publisher();
  const verifier = open(publisher);
  const check = () => verifier.verify(valid!.token);
  await Promise.all([check(), check()]);
  vi.advanceTimersByTime(60_000);
  await check();
  expect(publisher.reads).toBe(1);

  publisher.up = false;
  vi.advanceTimersByTime(240_000);
  vi.setSystemTime(cases.now * 1000);
  await check();
  expect(publisher.reads).toBe(2);
  await check();
  expect(publisher.reads, "the next attempt is 10 s later").toBe(2);

  publisher.up = true;
  publisher.keys = jwks.keys.slice(1);
  vi.advanceTimersByTime(10_000);
  await expect(check(), "the key was withdrawn").rejects.toEqual(rejected);
});

test("a new key id causes a read, at most once in ten seconds", async () => {
  const publisher = new Publisher();
  publisher.keys = jwks.keys.slice(1);
  const verifier = open(publisher);
  await expect(verifier.verify(valid!.token)).rejects.toEqual(rejected);
  publisher.keys = jwks.keys;
  await expect(verifier.verify(valid!.token)).rejects.toEqual(rejected);
  expect(publisher.reads).toBe(1);
  vi.advanceTimersByTime(10_000);
  expect(await verifier.verify(valid!.token)).toEqual(valid!.claims);
  expect(publisher.reads).toBe(2);
});

test("a token with an unknown key id does not delay the others", async () => {
  const publisher = new Publisher();
  const verifier = open(publisher);
  await verifier.verify(valid!.token);
  vi.advanceTimersByTime(10_000);
  let release = (): void => {};
  publisher.held = new Promise((resolve) => (release = resolve));
  const unknown = verifier.verify(tokens.find(({ name }) => name === "an unknown kid")!.token);
  expect(await verifier.verify(valid!.token)).toEqual(valid!.claims);
  release();
  await expect(unknown).rejects.toEqual(rejected);
  expect(publisher.reads).toBe(2);
});

test("without any keys it is unknown whether a token is valid", async () => {
  const publisher = new Publisher();
  publisher.up = false;
  await expect(open(publisher).verify(valid!.token)).rejects.toMatchObject({ name: "UnavailableError" });
});
