import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { expect, test } from "vitest";
import * as react from "../src/index.js";

/** Returns the bundle of an application that imports these names, without React. */
async function bundle(names: string): Promise<{ text: string; zipped: number }> {
  const { outputFiles: [file] } = await build({
    stdin: { contents: `export { ${names} } from "../src/index.js"`, resolveDir: import.meta.dirname },
    bundle: true, minify: true, write: false, format: "esm", target: "es2022", external: ["react"],
  });
  return { text: file!.text, zipped: gzipSync(file!.contents, { level: 9 }).length };
}

test("the provider and the hook are under 3.2 KiB", async () => {
  const { zipped } = await bundle("SessionProvider, useSession");
  console.log(`SessionProvider and useSession: ${zipped} bytes`);
  expect(zipped).toBeLessThan(3250);
});

test("who does not use the other hooks does not send them", async () => {
  const { text } = await bundle("SessionProvider, useSession");
  for (const part of ["subscription_plan", "devices"]) expect(text).not.toContain(part);
  const all = await bundle(Object.keys(react).join());
  for (const part of ["subscription_plan", "devices"]) expect(all.text).toContain(part);
  expect(all.zipped).toBeLessThan(4500);
});
