import { expect, test } from "vitest";
import { filesIn, read } from "./manual";

test("the guide's code is the example's", () => {
  const [guide] = read("docs/next-django.md").split("## Use two subdomains");
  const files = filesIn(guide);
  expect(files).toHaveLength(guide.match(/```(tsx?|python)/g)!.length);
  const unindent = (code: string): string => code.replace(/^ +/gm, "");
  for (const { part, path, code } of files) {
    expect(unindent(read(`examples/next-django/${part}/${path}`))).toContain(unindent(code));
  }
});
