// What the start scripts of the shop and of ../next-django share. Both serve their app on a given port, the stand-ins on
// the next two, and `holdfast dev` ten ports up.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Processes } from "./processes.mjs";

export const holdfast = join(import.meta.dirname, "../../bin/holdfast");

/**
 * Runs `start`, and returns a function that ends the processes that it started. If `start` fails, they end immediately.
 * @param {string} dir the directory for their logs
 * @param {(processes: Processes) => Promise<unknown>} start
 */
export async function launch(dir, start) {
  const processes = new Processes(dir);
  try {
    await start(processes);
  } catch (error) {
    await processes.stop();
    throw error;
  }
  return () => processes.stop();
}

/**
 * Starts the payment service and, unless LOGIN_ISSUER names a real one, the login provider. Returns the app's variables.
 * @param {Processes} processes
 * @param {number} port
 * @param {string} webhookPath where the app receives the payment service's webhooks
 */
export async function startStandIns(processes, port, webhookPath) {
  const at = (offset) => `http://127.0.0.1:${port + offset}`;
  const { LOGIN_ISSUER, LOGIN_CLIENT_ID, LOGIN_CLIENT_SECRET = "development-login" } = process.env;
  if (LOGIN_ISSUER && !LOGIN_CLIENT_ID) throw new Error("Set LOGIN_CLIENT_ID to the app's client ID at your provider.");
  const env = {
    SHOP_URL: `http://localhost:${port}`,
    ...(!LOGIN_ISSUER && { LOGIN_ISSUER: at(1), LOGIN_CLIENT_ID: "shop", LOGIN_CLIENT_SECRET }),
    PAYMENT_URL: at(2),
    PAYMENT_KEY: "development-payment",
    PAYMENT_WEBHOOK_SECRET: "development-webhook",
    NEXT_TELEMETRY_DISABLED: "1",
  };
  const run = (name, offset) =>
    processes.run(name, at(offset), [process.execPath, `stand-ins/${name}.mjs`], {
      ...env,
      PORT: port + offset,
      WEBHOOK_URL: env.SHOP_URL + webhookPath,
    });
  await Promise.all([LOGIN_ISSUER || run("login", 1), run("payment", 2)]);
  return env;
}

/**
 * Prints links to the app and to the web console, and waits for Ctrl-C.
 * @param {string} name
 * @param {number} port
 * @param {string} dir
 */
export async function announceAndWait(name, port, dir) {
  const address = `127.0.0.1:${port + 10 - 470}`; // holdfast dev serves the console 470 below its --port
  const env = { HOLDFAST_KEY: readFileSync(join(dir, "nodes/operator.key"), "utf8").trim() };
  const link = execFileSync(holdfast, ["console", `--addr=${address}`], { env, encoding: "utf8" }).trim();
  console.log(`\n${name} is open:  http://localhost:${port}`);
  console.log(`Kill a node in the web console:  ${link}\n`);
  console.log("The link works once. After that, log in with the key in .data/nodes/operator.key.");
  console.log("Ctrl-C ends everything. Logs are in .data.");
  await new Promise((resolve) => ["SIGINT", "SIGTERM"].forEach((signal) => process.on(signal, resolve)));
}
