/**
 * The modules of Node.js that make this package faster, if the runtime has them. An import would break bundlers. In the
 * edge runtime of Next.js, the function exists, but throws.
 */
const builtin = "EdgeRuntime" in globalThis ? undefined : globalThis.process?.getBuiltinModule;

export const nodeCrypto: typeof import("node:crypto") | undefined = builtin?.("node:crypto");

/** It's read at the start, so that the fake timers of an application's tests don't hold calls back. */
export const afterThisTurn: ((run: () => void) => unknown) | undefined = builtin?.("node:timers")?.setImmediate;

export const isWorkers = (): boolean => Reflect.get(globalThis, "navigator")?.userAgent === "Cloudflare-Workers";

/** Returns the bytes that the heap may take, if the runtime knows. Bun makes its number up. */
export const heapLimit = (): number | undefined =>
  "Bun" in globalThis ? undefined : builtin?.("node:v8")?.getHeapStatistics().heap_size_limit;
