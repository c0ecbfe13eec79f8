// Packs the built packages for npm, all with the same version. `make pack-js` and scripts/pack-clients run it:
//
//   node pack.mjs --out DIR --version VERSION [--unpublished] [--licenses FILE] [OS/ARCH=BINARY ...]
//
// Each binary becomes a package for its platform, such as linux/amd64. Without a binary, @holdfast/server is left out.
import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

/** @typedef {{ name: string, [field: string]: any }} Manifest */

const { values, positionals } = parseArgs({
  options: { out: { type: "string" }, version: { type: "string" }, unpublished: { type: "boolean" }, licenses: { type: "string" } },
  allowPositionals: true,
});
const { out, version, licenses } = values;
if (!out || !version) {
  throw new Error("--out and --version are required");
}
// pnpm and Bun look for a dependency only in the registry, but take a peer from the app's own files. Published packages keep
// their dependencies, because Yarn installs no peers. A pseudo-version is never published.
const isUnpublished = values.unpublished || /\d{14}-[\da-f]{12}$/.test(version);
const here = fileURLToPath(new URL(".", import.meta.url));
const staged = mkdtempSync(join(tmpdir(), "holdfast-pack-"));

/** @type {(name: string) => Manifest} */
const manifestOf = (name) => JSON.parse(readFileSync(join(here, name, "package.json"), "utf8"));

/**
 * Completes the folder of a package, and returns its path.
 * @type {(manifest: Manifest) => string}
 */
function finish(manifest) {
  const folder = join(staged, basename(manifest.name));
  writeFileSync(join(folder, "package.json"), `${JSON.stringify({ ...manifest, version }, null, 2)}\n`);
  cpSync(join(here, "../../LICENSE"), join(folder, "LICENSE"));
  return folder;
}

/**
 * Copies a package of this directory, without what only its development needs. npm warns about install scripts.
 * @type {(name: string, more?: object) => string}
 */
function stage(name, more) {
  const { scripts, devDependencies, ...manifest } = manifestOf(name);
  for (const file of [...manifest.files, "README.md"]) {
    cpSync(join(here, name, file), join(staged, name, file), { recursive: true });
  }
  for (const dependency of Object.keys(manifest.dependencies ?? {}).filter((each) => each.startsWith("@holdfast/"))) {
    if (isUnpublished) {
      delete manifest.dependencies[dependency];
      manifest.peerDependencies[dependency] = "*"; // with a range, npm fails to upgrade the files
      (manifest.peerDependenciesMeta ??= {})[dependency] = { optional: true }; // otherwise, Bun 1.3 asks the registry
    } else {
      manifest.dependencies[dependency] = manifest.dependencies[dependency].replace(/\d.*/, version); // exact, or with ^
    }
  }
  return finish({ ...manifest, ...more });
}

/** @type {(argument: string) => string} */
function stageBinary(argument) {
  const [, os, arch, binary] = /^(\w+)\/(\w+)=(.+)$/.exec(argument) ?? [];
  if (!binary) {
    throw new Error(`${argument}: want a platform and its binary, such as linux/amd64=bin/holdfast`);
  }
  const cpu = arch === "amd64" ? "x64" : arch;
  const name = `server-${os}-${cpu}`;
  const description = `The Holdfast binary for ${os}/${cpu}. Install @holdfast/server instead of this package.`;
  cpSync(binary, join(staged, name, "holdfast"), { dereference: true });
  chmodSync(join(staged, name, "holdfast"), 0o755);
  writeFileSync(join(staged, name, "README.md"), `# @holdfast/${name}\n\n${description}\n`);
  if (licenses) {
    cpSync(licenses, join(staged, name, "licenses.txt"));
  }
  const { license, repository } = manifestOf("server");
  // preferUnplugged makes Yarn unpack the binary, which can't run from a ZIP file.
  return finish({ name: `@holdfast/${name}`, description, license, repository, os: [os], cpu: [cpu], preferUnplugged: true });
}

try {
  const binaries = positionals.map(stageBinary);
  const optionalDependencies = Object.fromEntries(binaries.map((folder) => [`@holdfast/${basename(folder)}`, version]));
  const server = binaries.length > 0 ? [stage("server", isUnpublished ? {} : { optionalDependencies }), ...binaries] : [];
  mkdirSync(out, { recursive: true });
  const folders = [stage("node"), stage("react"), stage("next"), ...server];
  execFileSync("npm", ["pack", "--loglevel=error", "--pack-destination", out, ...folders], { stdio: "inherit" });
} finally {
  rmSync(staged, { recursive: true });
}
