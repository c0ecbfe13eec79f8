import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { onTestFinished, expect, test } from "vitest";

test("a package is installed from its folder only after it was built", () => {
  const cwd = mkdtempSync(join(tmpdir(), "holdfast-package-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const script = fileURLToPath(new URL("../../built.mjs", import.meta.url));
  const env = { ...process.env, npm_package_name: "@holdfast/node", INIT_CWD: cwd };
  const run = () => spawnSync(process.execPath, [script], { cwd, env, encoding: "utf8" });
  const refused = run();
  expect([refused.status, refused.stderr]).toEqual([
    1,
    expect.stringContaining("run `make pack-js`, and install dist/holdfast-node-*.tgz"),
  ]);
  mkdirSync(join(cwd, "dist"));
  writeFileSync(join(cwd, "dist/index.js"), "");
  expect(run().status).toBe(0);
});

test.for<[string, string[], boolean]>([
  ["1.2.3", [], true],
  ["1.2.3-rc.1", [], true],
  ["1.2.3", ["--unpublished"], false],
  ["1.2.4-0.20270101000000-abcdef012345", [], false],
])("packages of version %s with %j get their siblings from the registry: %j", ([version, flags, isPublished]) => {
  const cwd = mkdtempSync(join(tmpdir(), "holdfast-package-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const script = fileURLToPath(new URL("../../pack.mjs", import.meta.url));
  execFileSync(process.execPath, [script, "--out", cwd, "--version", version, ...flags, `linux/amd64=${script}`]);
  const [next, server] = ["next", "server"].map((name) =>
    JSON.parse(execFileSync("tar", ["-xzOf", `holdfast-${name}-${version}.tgz`, "package/package.json"], { cwd, encoding: "utf8" })),
  );
  const siblings = { "@holdfast/node": isPublished ? version : "*", "@holdfast/react": isPublished ? `^${version}` : "*" };
  if (isPublished) {
    expect([next.dependencies, server.optionalDependencies]).toEqual([siblings, { "@holdfast/server-linux-x64": version }]);
  } else {
    expect([next.dependencies, server.optionalDependencies]).toEqual([{}, undefined]);
    expect(next).toMatchObject({ peerDependencies: siblings, peerDependenciesMeta: { "@holdfast/node": { optional: true } } });
  }
});

// npm resolves an optional peer's own peers, so it would reject an app with Vite 6, or upgrade its Next.js. pnpm and
// Yarn need the entry in peerDependenciesMeta to find the types that our declarations import.
test.for(["better-auth", "@auth0/nextjs-auth0"])("%s is a peer only for pnpm and Yarn", (name) => {
  const manifest = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"));
  expect([manifest.peerDependencies[name], manifest.peerDependenciesMeta[name]]).toEqual([undefined, { optional: true }]);
});
