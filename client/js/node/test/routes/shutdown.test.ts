import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

const built = new URL("../../dist/adapter/shutdown.js", import.meta.url);

test.for<[string, string, string, string | null]>([
  ["has no handler", "", "", "SIGTERM"],
  ["exits when its streams have ended", 'process.on("SIGTERM", () => {})', "ended\n", null],
  ["has removed its handler", 'process.on("SIGTERM", other); setImmediate(() => process.off("SIGTERM", other))', "ended\n", "SIGTERM"],
  ["exits only if its handler is the last one", 'process.on("SIGTERM", last)', "ended\n", "SIGTERM"],
])("SIGTERM ends a process that %s", ([, handler, said, signal]) => {
  const program = `
    import { onShutdown } from "${built}";
    const other = () => {};
    const last = () => process.listenerCount("SIGTERM") === 1 && process.off("SIGTERM", last).kill(process.pid);
    ${handler};
    const stream = setInterval(() => {}, 1000);
    onShutdown(() => (console.log("ended"), ${signal ? "0" : "clearInterval(stream)"}));
    setImmediate(() => process.kill(process.pid));`;
  const result = spawnSync(process.execPath, ["--input-type=module", "-e", program], { timeout: 60_000, killSignal: "SIGKILL" });
  expect([String(result.stdout), result.signal]).toEqual([said, signal]);
});
