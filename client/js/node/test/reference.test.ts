// Compares the reference in the manual with the types of the built packages. It turns each list into a type assertion.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";

const file = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const read = (page: string): string => readFileSync(file(`../../../../docs/${page}`), "utf8");
const reference = read("javascript.md") + read("auth0.md").split("\n## Reference\n")[1];

/** Defines the types that the page names in its interfaces, and in the comments before its tables and lists. */
const prelude = `
import type { Device, Holdfast, HoldfastOptions, Items, Login, SessionById, User, UserSession } from "@holdfast/node";
import type { HoldfastStoreOptions, StoreOptions } from "@holdfast/node/express-session";
import type { Visit, WebHoldfast, WebOptions } from "@holdfast/node/routes";
import type { NextOptions, NextSessions } from "@holdfast/next";
import type { LoginHandlers, LoginOptions } from "@holdfast/next/oidc";
import type { Auth, Devices, Impersonation, SessionState, StepUp, Subscription, Tenant } from "@holdfast/react";
type SessionFunctions = Omit<Visit, "finish">;
type OwnWebOptions = Omit<WebOptions, keyof HoldfastOptions>;
type OwnNextOptions = Omit<NextOptions, keyof WebOptions>;
type OwnNextFunctions = Omit<NextSessions, keyof Visit>;
type OwnExpressOptions = Omit<HoldfastStoreOptions, keyof StoreOptions>;

type None<Names extends never> = Names;
type Keys<Parameter> = Parameter extends object ? keyof Parameter : never;
type Options<Member> = Member extends { (...first: infer First): unknown; (...overload: infer Second): unknown }
  ? Keys<Required<First | Second>[number]> : never;`;

const union = (names: string[]): string => names.map((name) => `"${name}"`).join(" | ") || "never";
const quoted = (text: string): string[] => Array.from(text.matchAll(/`([^`]+)`/g), ([, name]) => name!);

/** Returns assertions that the type has exactly these members, and that its functions accept the options in braces. */
function assertions(type: string, members: string[]): string[] {
  const names = union(members.map((member) => /\w+/.exec(member)![0]));
  const options = members.flatMap((member) => {
    const [, name, parameters] = /^(\w+)\((.*?)\)/s.exec(member) ?? [];
    const keys = parameters?.match(/\{.*?\}/gs)?.flatMap((braces) => braces.match(/\w+/g)!);
    return keys ? [`Exclude<${union(keys)}, Options<${type}["${name}"]>>`] : [];
  });
  return [`Exclude<keyof ${type}, ${names}>`, `Exclude<${names}, keyof ${type}>`, ...options];
}

function* listed(page: string): Generator<string[]> {
  for (const [, type, body] of page.replace(/ \/\/ .*/g, "").matchAll(/^interface (\w+) \{\n(.*?);\n\}/gms)) {
    yield assertions(type!, body!.split(";").map((member) => member.trim()));
  }
  for (const [, type, body] of page.matchAll(/^<!-- (\w+) -->\n(.*?)\n\n/gms)) {
    const rows = Array.from(body!.matchAll(/^(?:\| (`.*?`) \| (.*?) \||- (`\w+`))/gm));
    if (type === "exports") {
      yield* rows.flatMap(([, modules, names]) => quoted(modules!).map((name) => assertions(`typeof import("${name}")`, quoted(names!))));
    } else {
      yield assertions(type!, rows.flatMap(([, cell, , item]) => quoted(cell ?? item!)));
    }
  }
}

/** Returns the compiler's complaints about a page, each after the assertion that has failed. */
function check(page: string): string {
  const dir = mkdtempSync(file("reference.generated."));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const lines = [...listed(page)].flat().map((names, i) => `export type Check${i} = None<${names}>;`);
  writeFileSync(join(dir, "check.ts"), `${lines.join("\n")}\n${prelude}`);
  // If a list is deleted from the page, its type in the prelude becomes unused, and noUnusedLocals reports that.
  const compilerOptions = { module: "nodenext", strict: true, skipLibCheck: true, noEmit: true, noUnusedLocals: true, types: ["node"] };
  writeFileSync(join(dir, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const { stdout } = spawnSync(file("../../node_modules/.bin/tsc"), ["--pretty", "false"], { cwd: dir, encoding: "utf8" });
  return stdout.replace(/^check\.ts\((\d+),\d+\)/gm, (_, line) => lines[line - 1] ?? "prelude");
}

test("the reference lists every export, member, and setting, and no option that doesn't exist", () => {
  expect(check(reference)).toBe("");
});

test("a stale reference fails that check", () => {
  const stale = reference.replace("keepCurrent? }", "keepThis? }").replace(/^\| `warn`.*\n/m, "").replace(", `isFresh` |", " |");
  const complaints = check(stale.replace("  stats()", "  statistics()").replace("<!-- OwnNextOptions -->", ""));
  for (const name of ["keepThis", "warn", "isFresh", "stats", "statistics"]) {
    expect(complaints).toContain(`Type '"${name}"' does not satisfy`);
  }
  expect(complaints).toContain("'OwnNextOptions' is declared but never used");
});
