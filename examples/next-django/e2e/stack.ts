import { randomInt } from "node:crypto";
import { appendFileSync, cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { afterAll, expect, onTestFinished } from "vitest";
import { Processes } from "../../next-shop/processes.mjs";

// Each test file gets its own copy of the example. The frontend's copy must stay next to node_modules.
const example = join(import.meta.dirname, "..");
const dir = mkdtempSync(join(tmpdir(), "next-django-"));
const port = 12_000 + 20 * randomInt(1000); // below the ports of outgoing connections
export const place = { port, dir, web: mkdtempSync(join(example, ".test-")), backend: join(dir, "backend") };
export const origin = `http://localhost:${port}`;
export const processes = new Processes(dir);
for (const part of ["web", "backend"] as const) {
  cpSync(join(example, part), place[part], { recursive: true, filter: (path) => !path.endsWith("/.next") });
}

const browser = chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium-headless-shell" });

afterAll(async () => {
  await Promise.allSettled([browser.then((opened) => opened.close()), processes.stop()]);
  for (const each of [dir, place.web]) rmSync(each, { recursive: true, force: true });
});

/** Opens a page in a new browser profile. The test fails if one of its scripts throws, or if a cache may store a cookie. */
export async function newDevice(): Promise<Page> {
  const context = await (await browser).newContext({ baseURL: origin });
  const errors: Error[] = [];
  context.setDefaultTimeout(60_000);
  context.on("weberror", (event) => errors.push(event.error()));
  context.on("response", async (response) => {
    const headers = await response.allHeaders().catch((): Record<string, string> => ({})); // the page may have closed
    const control = headers["cache-control"];
    const isStored = control ? !/private|no-store/.test(control) : response.request().method() === "GET" && response.ok();
    if (isStored && headers["set-cookie"] && response.url().startsWith(origin)) errors.push(new Error(`cacheable: ${response.url()}`));
  });
  onTestFinished(async () => {
    await context.close();
    expect(errors).toEqual([]);
  });
  return context.newPage();
}

/** Returns the plan as the server rendered it. Checking the live page would miss a stale plan that is corrected later. */
export const planIn = (html: string): string | undefined => /id="plan">(\w+)/.exec(html)?.[1];

/** Makes Django redirect the matching paths to HTTPS, unless Next.js has passed on the browser's protocol. */
export function requireForwardedProto(paths: string): void {
  const settings = `SECURE_SSL_REDIRECT = True
SECURE_PROXY_SSL_HEADER = (SECURE_PROXY_SSL_HEADER[0], "http")
SECURE_REDIRECT_EXEMPT = ["^(?!${paths})"]
`;
  appendFileSync(join(place.backend, "accounts/settings.py"), settings);
}
