import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { keywords } from "./keywords";

/** Throws if a link in the built site, or a keyword, leads to a page or a heading that doesn't exist. VitePress itself ignores headings. */
export function checkLinks(dir: string, base: string): void {
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".html"));
  const pages = new Map(names.map((name) => [base + name, readFileSync(join(dir, name), "utf8")]));
  const broken = new Set<string>();
  for (const [path, html] of pages) {
    for (const [, link] of html.matchAll(/<a [^>]*?href="(?![a-z]+:)([^"]+)"/g)) {
      const { pathname, hash } = new URL(link, `file://${path}`);
      const target = pages.get(pathname.replace(/\/$/, "/index.html"));
      if (!target || (hash && !target.includes(` id="${decodeURIComponent(hash.slice(1))}"`))) {
        broken.add(`${path}: ${link}`);
      }
    }
  }
  for (const section of Object.keys(keywords)) {
    const [page, heading] = section.split("#");
    if (!pages.get(`${base}docs/${page}.html`)?.match(`<h\\d id="${heading}"`)) { // the search ignores the anchors of former headings
      broken.add(`keywords.ts: ${section}`);
    }
  }
  if (broken.size > 0) {
    throw new Error(`these links lead nowhere:\n${[...broken].join("\n")}`);
  }
}
