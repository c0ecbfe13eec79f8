import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";

/** Returns a file in the directory `examples`, which a document tells the reader to copy. */
export const example = (path: string): string =>
  readFileSync(new URL(`../../../../examples/${path}`, import.meta.url), "utf8");

/** An application that is built by following documents. */
export class Reader {
  readonly text: string;
  readonly #application: string;

  constructor(...documents: string[]) {
    this.text = documents.map((name) => readFileSync(new URL(`../../../../docs/${name}`, import.meta.url), "utf8")).join("");
    this.#application = fileURLToPath(new URL(`../${basename(documents[0]!)}.generated.d/`, import.meta.url));
  }

  /**
   * Writes the files that the document shows between the texts `from` and `to`. The first line of each file is a
   * comment with its name.
   */
  follow(from: string, to: string): void {
    const part = this.text.slice(this.text.indexOf(from)).split(to)[0]!;
    const files = [...part.matchAll(/```tsx?\n\/\/ (\S+)\n([\s\S]*?)```/g)];
    expect(files.length, from).toBeGreaterThan(1);
    for (const [, path, code] of files) this.write(path!, code!);
  }

  /**
   * Writes a file of the application. In its imports, `@/` is replaced by the path of the application, and next-auth by
   * a file that the test has written.
   */
  write(path: string, code: string): void {
    const file = this.#application + path;
    mkdirSync(dirname(file), { recursive: true });
    const own = code.replaceAll('"@/', `"${this.#application}`);
    writeFileSync(
      file,
      own.replace(/"next-auth(?:\/(\w+))?"/g, (_, part = "next-auth") => `"${this.#application}${part}"`),
    );
  }

  load(path: string): Promise<any> {
    return import(/* @vite-ignore */ `${this.#application}${path}?${crypto.randomUUID()}`);
  }

  /** Compiles the application with the settings of Next.js and the built packages. */
  compile(): void {
    const compilerOptions = {
      ...{ strict: true, noEmit: true, skipLibCheck: true, jsx: "react-jsx", target: "es2022" },
      allowImportingTsExtensions: true, // as in Vite
      ...{ module: "esnext", moduleResolution: "bundler", lib: ["es2023", "dom"], types: ["node", "react"] },
    };
    const project = `${this.#application}tsconfig.json`;
    writeFileSync(project, JSON.stringify({ compilerOptions, include: ["**/*.ts", "**/*.tsx"] }));
    const tsc = fileURLToPath(new URL("../../node_modules/.bin/tsc", import.meta.url));
    expect(spawnSync(tsc, ["-p", project], { encoding: "utf8" }).stdout).toBe("");
  }

  forget(): void {
    rmSync(this.#application, { recursive: true, force: true });
  }
}
