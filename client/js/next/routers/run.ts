// Tests SessionProvider with the real routers of Next.js, in three browser engines, on a real node. A cell is one
// sequence in one engine, build, and router. `make test-routers ARGS=…` passes these arguments:
//
//   PATTERN      only the cells whose titles match, such as '^webkit.15.app:.logout' or 'displaced'
//   --short      only the cells of CI
//   --rounds=N   repeats each cell
//   --no-build   reuses the last builds
//   --verbose    prints each cell's requests, and not only those of a failure
import { Holdfast } from "@holdfast/node";
import { startServer } from "@holdfast/server";
import { execFileSync, spawn } from "node:child_process";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { playDisplaced } from "./displaced.ts";
import { engines, launch, type Browser, type Engine } from "./driver.ts";
import { inCI, limits } from "./expected.ts";
import { Gateway } from "./gateway.ts";
import { play } from "./play.ts";
import { sequences } from "./sequences.ts";

interface Build {
  name: string;
  dir: string;
  routers: string[];
  env?: Record<string, string>;
}

const builds: Build[] = [
  { name: "15", dir: "15/plain", routers: ["app", "pages"] },
  { name: "16", dir: "16/plain", routers: ["app", "pages"] },
  { name: "16-cache", dir: "16/cache", routers: ["app"], env: { CACHE_COMPONENTS: "1" } },
];
/** Cells mostly wait, so even two cores carry several browsers. */
const mostBrowsers: Record<Engine, number> = { chromium: 8, firefox: 3, webkit: 4 };

const flag = { type: "boolean" } as const;
const { values, positionals: [pattern = ""] } = parseArgs({
  options: { short: flag, "no-build": flag, verbose: flag, rounds: { type: "string", default: "1" } },
  allowPositionals: true,
});
process.chdir(import.meta.dirname);
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1)); // "exit" ends the children

const built = new Set<string>();

/** Builds and starts the site, and returns its port. */
function serve({ dir, env }: Pick<Build, "dir" | "env">): Promise<number> {
  const next = "../node_modules/next/dist/bin/next";
  const cluster = { HOLDFAST_ADDR: node.addresses, HOLDFAST_KEY: node.key };
  const options = { cwd: dir, env: { ...process.env, ...env, ...cluster, NEXT_TELEMETRY_DISABLED: "1" } };
  if (!values["no-build"] && !built.has(dir)) {
    built.add(dir);
    rmSync(dir, { recursive: true, force: true }); // the cache of Next.js misses changes in node_modules
    cpSync("site", dir, { recursive: true });
    for (const name of ["node", "react", "next"]) {
      const { files } = JSON.parse(readFileSync(`../../${name}/package.json`, "utf8"));
      for (const file of ["package.json", ...files]) {
        cpSync(`../../${name}/${file}`, `${dir}/../node_modules/@holdfast/${name}/${file}`, { recursive: true });
      }
    }
    execFileSync(process.execPath, [next, "build"], { ...options, encoding: "utf8", stdio: "pipe" });
  }
  const start = [next, "start", "-H", "localhost", "-p", "0"];
  const child = spawn(process.execPath, start, { ...options, stdio: ["ignore", "pipe", "ignore"] });
  process.on("exit", () => child.kill("SIGKILL"));
  return new Promise((resolve, reject) => {
    child.on("exit", reject).stdout.on("data", (text) => {
      const port = /localhost:(\d+)/.exec(text)?.[1];
      if (port) resolve(Number(port));
    });
  });
}

const cells = engines
  .flatMap((engine) => builds.flatMap((build) => build.routers.map((router) => ({ engine, build, router }))))
  .flatMap((at) => sequences.map((each) => ({ ...each, ...at, title: `${at.engine} ${at.build.name} ${at.router}: ${each.name}` })))
  .filter(({ only, router, leaves, engine }) => (only ?? router) === router && (leaves || engine === "chromium"))
  .filter(({ title }) => title.match(pattern) && (!values.short || inCI.some((each) => each.test(title))))
  .flatMap((cell) => Array.from({ length: Number(values.rounds) }, () => cell));
const displacedIn = engines.filter((engine) => `${engine} displaced`.match(pattern));
if (!cells.length && !displacedIn.length) throw new Error(`no cell matches ${pattern}`);

const node = await startServer({ flags: ["--touch-interval=1s"] });
const holdfast = new Holdfast({ addresses: node.addresses, key: node.key });
const ports = new Map<Build, number>();
for (const build of new Set(cells.map((cell) => cell.build))) ports.set(build, await serve(build));
const counts = { ok: 0, limit: 0, FAIL: 0 };

async function work(browser: Browser, queue: typeof cells): Promise<void> {
  const gateway = await new Gateway().listen();
  for (let cell = queue.shift(); cell; cell = queue.shift()) {
    const { title, router, build, engine } = cell;
    gateway.port = ports.get(build)!;
    const faults = await play(cell, { router, browser, gateway, holdfast }).catch(async (error: Error) => {
      await browser.close();
      browser = await launch(engine);
      return [error.message.split("\n")[0]!];
    });
    const limit = limits.find((each) => each.cells.test(title) && faults.every((fault) => each.faults.includes(fault)));
    const result = !faults.length ? "ok" : limit ? "limit" : "FAIL";
    counts[result]++;
    console.log([result, title, faults.join("; ")].join("\t"));
    if (result === "FAIL" || values.verbose) console.log(gateway.log.map((line) => `    ${line}`).join("\n"));
  }
  await browser.close();
}

async function displace(engine: Engine, browser: Browser, port: number): Promise<void> {
  const faults = await playDisplaced(browser, port, holdfast).catch((error: Error) => [error.message]);
  const result = faults.length ? "FAIL" : "ok";
  counts[result]++;
  console.log([result, `${engine} displaced`, faults.join("; ")].join("\t"));
  await browser.close();
}

// These wait for minutes, so they run beside all other cells.
const waiting: Promise<void>[] = [];
const crowded = displacedIn.length ? await serve({ dir: "16/plain", env: { ONE_STREAM: "1" } }) : 0;
for (const engine of displacedIn) waiting.push(displace(engine, await launch(engine), crowded));

for (const engine of engines) {
  const [queue, workers] = [cells.filter((cell) => cell.engine === engine), [] as Promise<void>[]];
  const wanted = Math.min(mostBrowsers[engine], queue.length / 3);
  // Start one browser at a time, or two may pick the same port or display.
  while (workers.length < wanted) workers.push(work(await launch(engine), queue));
  await Promise.all(workers);
  console.log(`${engine} was done after ${process.uptime().toFixed()} s`);
}
await Promise.all(waiting);
console.log(`routers: ${counts.ok} passed, ${counts.FAIL} failed\n${counts.limit} more cells showed a known limit`);
await node.stop();
process.exit(counts.FAIL ? 1 : 0);
