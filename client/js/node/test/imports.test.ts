import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

/** Returns the modules that each module of a package imports, even if only for types. Names have no extension. */
function importsOf(name: string): Map<string, string[]> {
  const root = fileURLToPath(new URL(`../../${name}/src`, import.meta.url));
  const imports = new Map<string, string[]>();
  for (const file of readdirSync(root, { recursive: true, encoding: "utf8" }).filter((each) => /\.tsx?$/.test(each))) {
    const found = readFileSync(join(root, file), "utf8").matchAll(/(?:from |import[ (])"(\.[^"]+)\.js"/g);
    imports.set(file.replace(/\.tsx?$/, ""), Array.from(found, ([, path]) => join(dirname(file), path!)));
  }
  return imports;
}

test.for(["node", "react", "next", "server"])("the modules of @holdfast/%s import each other without a circle", (name) => {
  const imports = importsOf(name);
  const visited = new Set<string>();
  const visit = (module: string, path: string[]): void => {
    expect(path, [...path, module].join(" imports ")).not.toContain(module);
    if (!visited.has(module)) {
      visited.add(module);
      imports.get(module)!.forEach((next) => visit(next, [...path, module]));
    }
  };
  imports.forEach((_, module) => visit(module, []));
});

test.for<[string, RegExp]>([
  ["adapter/", /^routes\//],
  ["transport/", /^(?!transport\/).*\//],
])("%s imports nothing from the folders that build on it", ([folder, above]) => {
  const inside = [...importsOf("node")].filter(([module]) => module.startsWith(folder));
  expect(inside).not.toEqual([]);
  expect(inside.filter(([, imported]) => imported.some((module) => above.test(module)))).toEqual([]);
});
