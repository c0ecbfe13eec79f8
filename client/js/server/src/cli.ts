#!/usr/bin/env node
// Runs the `holdfast` program with this process's arguments, and exits with the program's exit code.
import { spawn } from "node:child_process";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { binaryPath } from "./binary.js";

function fail(error: unknown): void {
  console.error(`holdfast: ${(error as Error).message}`);
  process.exitCode = 1;
}

function run(): void {
  // The program prints commands that begin with this name. Outside a project, `npx holdfast` would run another package.
  const argv0 = process.env["npm_execpath"] ? "npx @holdfast/server" : "holdfast";
  const child = spawn(binaryPath(), process.argv.slice(2), { argv0, stdio: "inherit" });
  // A terminal sends Ctrl-C to the program itself, and a second signal would make it exit without a clean shutdown.
  const hasTerminal = [0, 1, 2].some(isatty);
  process.on("SIGINT", () => hasTerminal || child.kill("SIGINT"));
  process.on("SIGTERM", () => child.kill("SIGTERM"));
  process.on("SIGHUP", () => child.kill("SIGHUP"));
  child.on("error", fail);
  child.on("exit", (code, signal) => (process.exitCode = signal ? 128 + constants.signals[signal] : code!));
}

try {
  run();
} catch (error) {
  fail(error);
}
