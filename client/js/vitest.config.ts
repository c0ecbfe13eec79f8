import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import "./testing/environment.js";

const file = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** Tests import the sources of the packages, not the build output. */
const alias = [
  { find: /^@holdfast\/node\/internal$/, replacement: file("node/src/internal.ts") },
  { find: /^@holdfast\/node\/(.+)$/, replacement: file("node/src/$1/index.ts") },
  { find: /^@holdfast\/next\/edge$/, replacement: file("next/src/edge.ts") },
  { find: /^@holdfast\/next\/oidc$/, replacement: file("next/src/oidc/index.ts") },
  { find: /^@holdfast\/(node|react|next)$/, replacement: file("$1/src/index.ts") },
  { find: /^next\/headers(\.js)?$/, replacement: file("next/test/browser.ts") },
];

const project = (name: string): TestProjectInlineConfiguration => ({
  root: file(name),
  resolve: { alias },
  test: { name, include: ["test/**/*.test.{ts,tsx}"], testTimeout: 120_000, hookTimeout: 120_000 },
});

// Run at least three test files in parallel, even on two cores: tests that start processes mostly wait.
const maxWorkers = Math.max(3, availableParallelism() - 1);

/** Hides the advice of oidc-provider for production. */
const onConsoleLog = (text: string): boolean => !text.startsWith("oidc-provider ");

export default defineConfig({ test: { projects: ["node", "react", "next", "server"].map(project), maxWorkers, onConsoleLog } });
