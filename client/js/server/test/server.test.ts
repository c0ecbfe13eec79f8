// These tests run the built package, as users do. They need `make build build-js`.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Holdfast } from "@holdfast/node";
import { startServer } from "@holdfast/server";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";

const file = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const cli = file("../dist/cli.js");
const soon = { timeout: 60_000 };
const realTmp = tmpdir();
let tmp: string;

beforeEach(() => {
  tmp = mkdtempSync(join(realTmp, "holdfast-server-"));
  vi.stubEnv("HOLDFAST_BIN", process.env["HOLDFAST_BIN"] ?? file("../../../../bin/holdfast"));
  vi.stubEnv("TMPDIR", tmp);
  return () => (vi.unstubAllEnvs(), rmSync(tmp, { recursive: true }));
});

test("startServer gives each caller its own cluster, and stop leaves nothing", async () => {
  const servers = await Promise.all([startServer({ flags: ["--max-sessions-per-user", "1"] }), startServer({ nodes: 3 })]);
  expect(servers.map(({ addresses }) => addresses.split(",").length)).toEqual([1, 3]);
  expect(servers[0].redisUrl).toMatch(/^redis:\/\/:hfr_\S+@127\.0\.0\.1:\d+\/0$/);
  const counts = servers.map(async ({ addresses, key }) => {
    const holdfast = new Holdfast({ addresses, key });
    await holdfast.create({ user_id: "ada" });
    await holdfast.create({ user_id: "ada" });
    return (await holdfast.user("ada").sessions()).sessions.length;
  });
  expect(await Promise.all(counts)).toEqual([1, 2]);

  await Promise.all(servers.flatMap((server) => [server.stop(), server.stop()]));
  expect(readdirSync(tmp)).toEqual([]);
  await expect(fetch(`http://${servers[0].addresses}/readyz`)).rejects.toThrow();
});

test("startServer reports why the nodes didn't start", async () => {
  await expect(startServer({ flags: ["--no-such-flag"] })).rejects.toThrow("no-such-flag");
  expect(readdirSync(tmp)).toEqual([]);
});

test.each([
  ["ends", ""],
  ["is killed", "process.kill(process.pid, 'SIGKILL')"],
])("the nodes stop when a test process %s without calling stop", async (_, end) => {
  const program = `require("@holdfast/server").startServer().then(({ addresses }) => { fs.writeSync(1, addresses); ${end} })`;
  const address = spawnSync(process.execPath, ["-e", program], { cwd: file("."), encoding: "utf8" }).stdout;
  expect(address).toMatch(/^127\.0\.0\.1:\d+$/);
  await expect.poll(() => readdirSync(tmp), soon).toEqual([]);
  await expect(fetch(`http://${address}/readyz`)).rejects.toThrow();
});

test("the command returns the program's exit code", () => {
  const { status, stderr } = spawnSync(process.execPath, [cli, "dev", "--nodes", "0"], { encoding: "utf8" });
  expect([status, stderr]).toEqual([2, expect.stringContaining("nodes 0")]);
});

test.each(["SIGINT", "SIGTERM"] as const)("the command passes %s on, and waits for a clean shutdown", async (signal) => {
  const { addresses, stop } = await startServer(); // finds free ports
  await stop();
  const args = [cli, "dev", "--nodes", "1", "--port", String(Number(addresses.split(":")[1]) - 1), "--", "--disk-low-bytes=16MiB"];
  const child = spawn(process.execPath, args, { cwd: tmp, env: { ...process.env, npm_execpath: "npm-cli.js" } });
  onTestFinished(() => void child.kill());
  let output = "";
  child.stdout.on("data", (text) => (output += text));
  await expect.poll(() => output, soon).toContain("$(npx @holdfast/server dev login ");
  child.kill(signal);
  expect(await once(child, "close")).toEqual([0, null]);
  expect(output).toContain("stopping the nodes");
});

test.each([
  ["win32", "x64", "Run this command in WSL"],
  ["freebsd", "x64", "set HOLDFAST_BIN"],
  ["darwin", "arm64", "@holdfast/server-darwin-arm64 isn't installed"],
])("the command says what to do without a binary on %s", (platform, arch, advice) => {
  const program = `Object.defineProperties(process, { platform: { value: "${platform}" }, arch: { value: "${arch}" } }); require(process.argv[1])`;
  const { status, stderr } = spawnSync(process.execPath, ["-e", program, cli], { env: {}, encoding: "utf8" });
  expect([status, stderr]).toEqual([1, expect.stringContaining(advice)]);
});

test("the tests in docs/testing.md pass", () => {
  const dir = mkdtempSync(file("testing.generated."));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const [, code, name] of readFileSync(file("../../../../docs/testing.md"), "utf8").matchAll(/```js\n(\/\/ (\S+).*?)```/gs)) {
    writeFileSync(join(dir, name!), code!);
  }
  const { status, stdout } = spawnSync(process.execPath, ["--test", "--test-reporter=tap"], { cwd: dir, encoding: "utf8" });
  expect([status, stdout]).toEqual([0, expect.stringContaining("# pass 2")]);
});
