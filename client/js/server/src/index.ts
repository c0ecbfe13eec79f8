/** Starts real Holdfast nodes for tests. */
import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { binaryPath } from "./binary.js";

export { binaryPath };

export interface ServerOptions {
  /** The number of nodes, from 1 to 9. Default: 1. */
  nodes?: number;
  /** Flags of `holdfast server` for every node, such as `["--protected-keys", "role"]`. */
  flags?: readonly string[];
}

export interface Server {
  /** The value for `HOLDFAST_ADDR`. */
  addresses: string;
  /** A service key, the value for `HOLDFAST_KEY`. */
  key: string;
  /** The URL of the Redis port, with its password. */
  redisUrl: string;
  /** Stops the nodes and deletes their data. That also happens when this process ends, even if it's killed. */
  stop(): Promise<void>;
}

/** Starts an empty cluster on free ports of 127.0.0.1, and waits until it's ready. */
export async function startServer(options: ServerOptions = {}): Promise<Server> {
  for (let attempt = 1; ; attempt++) {
    try {
      // Two clusters never share a port if their --port values differ by a multiple of 50. This range ends below the ephemeral ports.
      return await startOn(50 * randomInt(240, 640), options);
    } catch (error) {
      if (attempt === 10 || !/is taken|address already in use/.test((error as Error).message)) {
        throw error;
      }
    }
  }
}

// This script runs the command after its first argument, and then deletes the directory in that argument. It stops the
// command when its standard input closes, which happens no matter how this process ends.
const guard = `dir=$1; shift
exec 3<&0
"$@" 3<&- </dev/null &
pid=$!
(read -r _ <&3; kill $pid) &
reader=$!
wait $pid
kill $reader 2>/dev/null
rm -rf "$dir"`;

const readyText = /Holdfast is ready: (\S+), .*service key +(\S+).*Redis URL +(\S+)\n/s;

async function startOn(port: number, { nodes = 1, flags = [] }: ServerOptions): Promise<Server> {
  const binary = binaryPath();
  const dir = mkdtempSync(join(tmpdir(), "holdfast-test-"));
  const [writer, reader] = [openSync(join(dir, "dev.log"), "w"), openSync(join(dir, "dev.log"), "r")];
  // Tests store little, so they also run on a small or nearly full disk.
  const command = [binary, "dev", `--nodes=${nodes}`, `--port=${port}`, `--data-dir=${dir}`, "--", "--disk-low-bytes=16MiB", ...flags];
  // Remove the application's HOLDFAST_ variables, which would change this cluster's settings.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("HOLDFAST_")));
  // The guard gets its own process group, so that Ctrl-C can't kill it before it deletes the data directory.
  const child = spawn("/bin/sh", ["-c", guard, "sh", dir, ...command], { stdio: ["pipe", writer, writer], env, detached: true });
  closeSync(writer);
  const ended = once(child, "exit");
  child.unref();
  (child.stdin as Socket).unref?.();

  async function stop(): Promise<void> {
    child.ref();
    child.stdin!.destroy();
    await ended;
  }

  try {
    // `holdfast dev` exits if its nodes aren't ready within a minute.
    for (let output = ""; ; await pause(20)) {
      const hasEnded = child.exitCode !== null || child.signalCode !== null;
      output += readFileSync(reader, "utf8");
      if (hasEnded) {
        throw new Error(`Holdfast didn't start:\n${output.trim()}`);
      }
      const ready = readyText.exec(output);
      if (ready) {
        return { addresses: ready[1]!, key: ready[2]!, redisUrl: ready[3]!, stop };
      }
    }
  } finally {
    closeSync(reader);
  }
}
