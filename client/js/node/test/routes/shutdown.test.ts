import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const built = new URL("../../dist/adapter/shutdown.js", import.meta.url);

/** Returns a program's output, and the signal that has ended it. */
function run(program: string): [string, string | null] {
  const options = { cwd: new URL(".", import.meta.url), timeout: 60_000, killSignal: "SIGKILL" } as const;
  const { stdout, signal } = spawnSync(process.execPath, ["--input-type=module", "-e", program], options);
  return [String(stdout), signal];
}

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
  expect(run(program)).toEqual([said, signal]);
});

test.for([
  [2, 1, 1100],
  [900, 0, 1000],
  [900, 1, 46_000],
  [7000, 1, 301_000],
])("at a shutdown with %d streams and a random number of %d, browsers wait %d ms", ([count, random, ms]) => {
  const program = `
    import { onShutdown } from "${built}";
    import { eventStream } from "${new URL("stream.js", built)}";
    Math.random = () => ${random};
    process.on("SIGTERM", () => {});
    for (let i = 1; i < ${count}; i++) onShutdown(() => {});
    let stop;
    const next = () => new Promise((resolve) => ((stop = () => resolve({ done: true })), process.kill(process.pid)));
    process.stdout.write(await eventStream({ [Symbol.asyncIterator]: () => ({ next }) }, () => stop()).text());`;
  expect(run(program)).toEqual([`retry: 1000\n\nretry: ${ms}\n\n`, null]);
});

test("with the manual's listener, Express tells its browsers when to return, and exits despite a timer", () => {
  const manual = readFileSync(new URL("../../../../../docs/sizing.md", import.meta.url), "utf8");
  const program = `
    import express from "express";
    import { spawn } from "node:child_process";
    import { once } from "node:events";
    import { createHoldfast, toNodeHandler } from "@holdfast/node/routes";
    import { createTwin } from "@holdfast/node/testing";
    Math.random = () => 0.5;
    const twin = createTwin();
    const { token } = await twin.create({});
    const { handler } = createHoldfast({ fetch: twin.fetch, key: twin.key, addresses: "a.invalid" });
    const server = express().use("/api/session", toNodeHandler(handler)).listen(0, "127.0.0.1");
    ${/^process\.once\("SIGTERM".*$/m.exec(manual)![0]}
    setInterval(() => {}, 1000);
    const browsers = async (url, cookie) => {
      const responses = await Promise.all(Array.from({ length: 20 }, () => fetch(url, { headers: { cookie } })));
      process.kill(process.ppid);
      console.log(new Set(await Promise.all(responses.map((response) => response.text()))));
    };
    await once(server, "listening");
    const target = JSON.stringify([\`http://127.0.0.1:\${server.address().port}/api/session?events\`, "__Host-holdfast=" + token]);
    spawn(process.execPath, ["-e", \`(\${browsers})(...\${target})\`], { stdio: "inherit", env: {} });`;
  expect(run(program)).toEqual(["Set(1) { 'retry: 1000\\n\\nretry: 1500\\n\\n' }\n", null]);
});
