import { describe, expect, test, vi } from "vitest";

/** Returns the class Seal as a runtime with or without the modules of Node.js has it. */
async function load(runtime: string): Promise<typeof import("../../src/stores/seal.js").Seal> {
  vi.resetModules();
  const builtins = await vi.importActual<typeof import("../../src/builtins.js")>("../../src/builtins.js");
  vi.doMock("../../src/builtins.js", () => (runtime === "node" ? builtins : { ...builtins, nodeCrypto: undefined }));
  return (await import("../../src/stores/seal.js")).Seal;
}

describe.each([["node", "edge"], ["edge", "node"]])("in the %s runtime", (runtime, other) => {
  const released = new Uint8Array(Buffer.from("PT8Xq/lxtCFXh4IKxqrnUJFINSctzrUTv0YZEAKQs0dmEhw=", "base64"));

  test("a value of 0.7.0 opens, also with a newer secret in front", async () => {
    const Seal = await load(runtime);
    expect(await new Seal(["newer", "a sécret"]).open("a-name", released)).toBe("a téxt");
  });

  test("a moved, changed, or cut value doesn't open", async () => {
    const seal = new (await load(runtime))(["a sécret"]);
    expect(await seal.open("another-name", released)).toBeNull();
    expect(await seal.open("a-name", released.map((byte, at) => (at === 12 ? byte ^ 1 : byte)))).toBeNull();
    for (let length = 0; length < released.length; length++) {
      expect(await seal.open("a-name", released.slice(0, length))).toBeNull();
    }
  });

  test.for(["", "a téxt"])(`the ${other} runtime opens %j`, async (text) => {
    const sealed = await new (await load(runtime))(["a sécret"]).close("a-name", text);
    expect(await new (await load(other))(["a sécret"]).open("a-name", new Uint8Array(sealed))).toBe(text);
  });
});
