import { createTwin } from "@holdfast/node/testing";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterAll, expect, test, vi } from "vitest";

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");
const reference = read("../../../../docs/javascript.md").split("\n## Session functions\n")[0]!;
const program = new URL("readme.generated.ts", import.meta.url);

afterAll(() => rmSync(program, { force: true }));

test("the reference's examples for the client are one program that runs", async () => {
  const twin = createTwin();
  vi.stubGlobal("fetch", twin.fetch);
  vi.stubEnv("HOLDFAST_KEY", twin.key);
  const examples = [...reference.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, code]) => code);
  expect(read("../README.md")).toContain(examples[0]);
  writeFileSync(program, `${examples.join("\n")}\nexport { session, sessions, code, tries };\n`);
  const results = (await import(program.pathname)) as Record<string, unknown>;
  expect(results).toMatchObject({ session: { data: { plan: "free" } }, sessions: [{}], code: "271828", tries: 1 });
});
