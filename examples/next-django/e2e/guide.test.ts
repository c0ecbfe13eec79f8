import { expect, test } from "vitest";
import { filesIn, read } from "./manual";

test.each(["docs/next-django.md", "examples/next-django/README.md"])("the code in %s is the example's", (page) => {
  const [guide] = read(page).split("## Use two subdomains");
  const files = filesIn(guide);
  expect(files).toHaveLength(guide.match(/```(tsx?|python)/g)!.length);
  const unindent = (code: string): string => code.replace(/^ +/gm, "");
  for (const { part, path, code } of files) {
    expect(unindent(read(`examples/next-django/${part}/${path}`))).toContain(unindent(code));
  }
});
