// Starts the shop with everything it needs: three Holdfast nodes, HAProxy, the login provider, the payment service, and
// two processes of the application. PORT sets the first port. Ctrl-C ends all processes.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { announceAndWait, holdfast, launch, startStandIns } from "./launcher.mjs";

const root = join(import.meta.dirname, "../..");
const find = (program) =>
  [...process.env.PATH.split(":"), "/usr/sbin"].map((dir) => join(dir, program)).find(existsSync);
const haproxy = find("haproxy");

/** Starts all processes on `port` and the next ports, with their files in `dir`. Returns a function that ends them. */
export const startShop = (port, dir) => launch(dir, (processes) => startAll(processes, port, dir));

async function startAll(processes, port, dir) {
  const at = (offset) => `127.0.0.1:${port + offset}`;
  const nodes = at(10);
  const docksideKey = partnerKey(join(dir, "nodes"), "dockside");
  const dev = [holdfast, "dev", `--data-dir=${join(dir, "nodes")}`, `--port=${port + 10}`];
  dev.push("--protected-keys=subscription_plan"); // short tokens contain protected keys only
  dev.push("--", ...ownCertificates(join(dir, "certificates"))); // flags for each node
  const [env] = await Promise.all([
    startStandIns(processes, port, "/payment/webhook"),
    processes.run("nodes", `http://${nodes}/readyz`, dev),
  ]);

  const keyOf = (role) => readFileSync(join(dir, `nodes/${role}.key`), "utf8").trim();
  const webhookSecret = await registerWebhook(nodes, keyOf("operator"), `http://${at(0)}/sessions/webhook`);
  const start = ["node_modules/next/dist/bin/next", "start", "-H", "127.0.0.1", "--keepAliveTimeout=70000"];
  const next = (name, offset) =>
    processes.run(name, `http://${at(offset)}`, [process.execPath, ...start], {
      ...env,
      PORT: port + offset,
      HOLDFAST_ADDR: haproxy ? at(3) : nodes,
      HOLDFAST_KEY: keyOf("service"),
      HOLDFAST_OPERATOR_KEY: keyOf("operator"), // reads the audit trail
      DOCKSIDE_KEY: docksideKey,
      HOLDFAST_WEBHOOK_SECRET: webhookSecret,
      HOLDFAST_INSECURE_COOKIES: "true", // the example does not use HTTPS
    });
  if (!haproxy) return next("next", 0);
  const files = ["-f", join(root, "deploy/lb/haproxy.cfg"), "-f", "shop.cfg"];
  await processes.run("haproxy", `http://${at(4)}`, [haproxy, "-db", ...files], {
    ...{ HOLDFAST_BIND: at(3), HOLDFAST_N1: at(11), HOLDFAST_N2: at(12), HOLDFAST_N3: at(13), HOLDFAST_STATS: at(4) },
    ...{ SHOP_BIND: at(0), SHOP_A: at(5), SHOP_B: at(6) },
  });
  await Promise.all([next("next-a", 5), next("next-b", 6)]);
}

/** Returns a key for the backend of a partner, which opens only the sessions of this tenant. Creates it once. */
function partnerKey(dir, tenant) {
  const file = join(dir, `${tenant}.key`);
  if (!existsSync(file)) {
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    const create = ["keys", "create", `--keys-file=${join(dir, "keys.json")}`, "--role=service"];
    create.push("--same-app-as=dev-service"); // the shop's own key serves all tenants
    const key = execFileSync(holdfast, [...create, `--name=${tenant}`, `--tenant=${tenant}`], { stdio: "pipe" });
    writeFileSync(file, key, { mode: 0o600 });
  }
  return readFileSync(file, "utf8").trim();
}

/**
 * Creates certificates of the shop's own authority for the connections between the nodes, and returns the flags with which
 * the nodes accept no others. Without OpenSSL, the nodes use certificates that they make from the cluster key.
 */
function ownCertificates(dir) {
  if (!find("openssl")) return [];
  execFileSync("./certificates.sh", [dir, "n1", "n2", "n3"], { cwd: import.meta.dirname, stdio: "pipe" });
  const own = ["--cluster-cert", join(dir, "{node}.crt"), "--cluster-cert-key", join(dir, "{node}.key")];
  return [...own, "--cluster-ca", join(dir, "ca.crt"), "--cluster-ca-only"];
}

/**
 * Lets Holdfast send webhooks to the shop, and returns the secret of their signatures. New nodes answer with status 503
 * for some seconds, until they know that all of them can send webhooks.
 */
export async function registerWebhook(nodes, key, url) {
  const headers = { authorization: `Bearer ${key}`, "content-type": "application/json", connection: "close" };
  const call = async (method, path = "", body) => {
    for (const deadline = Date.now() + 60_000; ; await pause(200)) {
      const request = { method, headers, body: body && JSON.stringify(body) };
      const response = await fetch(`http://${nodes}/cluster/webhooks/${path}`, request);
      if (response.ok) return response.status === 204 ? undefined : response.json();
      const refusal = await response.text();
      if (response.status !== 503 || Date.now() > deadline) throw new Error(`Holdfast refuses the webhook: ${refusal}`);
    }
  };
  for (const { id } of (await call("GET")).webhooks) await call("DELETE", `${id}/`); // those of the last start
  return (await call("POST", "", { url, events: ["session.created", "session.suspicious"] })).secret;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const port = Number(process.env.PORT ?? 3000);
  const stop = await startShop(port, join(import.meta.dirname, ".data"));
  if (!haproxy) {
    console.log("HAProxy is missing, so Holdfast's development balancer takes its place. On Debian, as root:");
    console.log("  apt-get install haproxy");
  }
  await announceAndWait("Harbour Coffee", port, join(import.meta.dirname, ".data"));
  await stop();
}
