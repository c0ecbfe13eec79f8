import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { chromium, type Browser, type BrowserContext, type Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, inject, vi } from "vitest";

const port = inject("port");
export const shop = `http://localhost:${port}`;
export const payments = `http://127.0.0.1:${port + 2}`;
const nodes = [1, 2, 3].map((n) => ({
  name: `n${n}`,
  url: `http://127.0.0.1:${port + 10 + n}`,
  pid: join(inject("dir"), `nodes/n${n}.pid`),
}));

let browser: Browser;
let visitors: Visitor[] = [];

beforeAll(async () => {
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium-headless-shell",
    args: ["--no-sandbox", "--disable-gpu"],
  });
});
afterAll(() => browser?.close());

/** Saves screenshots of the open pages after each test. The test fails if a page has caused a warning or an error. */
afterEach(async ({ task }) => {
  const complaints = visitors.flatMap((visitor) => visitor.complaints);
  const folder = join(import.meta.dirname, "screenshots");
  mkdirSync(folder, { recursive: true });
  const pages = visitors.flatMap((visitor) => visitor.context.pages()).slice(0, 3);
  for (const [i, page] of pages.entries()) {
    await page.screenshot({ path: join(folder, `${task.name.replace(/\W+/g, "-")}-${i + 1}.png`) });
  }
  await Promise.all(visitors.map((visitor) => visitor.context.close()));
  visitors = [];
  expect(complaints).toEqual([]);
});

/** A visitor with a separate browser profile. */
export class Visitor {
  /** The warnings and errors in the browser's console, and the errors that scripts have thrown. */
  complaints: string[] = [];
  readonly context: BrowserContext;

  private constructor(context: BrowserContext) {
    this.context = context;
    context.setDefaultTimeout(60_000); // enough for a busy machine
    context.on("weberror", (error) => this.complaints.push(String(error.error())));
    context.on("console", (message) => {
      // Browsers report every request with an error status, even if the page handles it. Ignore status 401 of the
      // session routes, which means that the visitor is logged out.
      const refused = message.location().url.startsWith(`${shop}/api/session`) && / 401 /.test(message.text());
      if (["warning", "error"].includes(message.type()) && !refused) this.complaints.push(message.text());
    });
  }

  static async arrive(): Promise<Visitor> {
    const visitor = new Visitor(await browser.newContext());
    visitors.push(visitor);
    return visitor;
  }

  /** Removes the complaints that a test expects. */
  forgive(expected: RegExp): void {
    this.complaints = this.complaints.filter((complaint) => !expected.test(complaint));
  }

  /** Returns a visitor who has logged in and completed the onboarding, and their account page. */
  static async customer(email = "ada@example.com"): Promise<{ visitor: Visitor; page: Page }> {
    const visitor = await Visitor.arrive();
    const page = await visitor.context.newPage();
    await page.goto(`${shop}/login?return_to=/account`);
    await identify(page, email);
    await page.waitForURL(/\/(account|onboarding)$/);
    if (page.url().endsWith("/onboarding")) {
      await page.fill("[name=name]", "Ada");
      await page.click("text=Done");
      await page.waitForURL("**/account");
    }
    return { visitor, page };
  }
}

/** Enters an email address on the login provider's page. */
export async function identify(page: Page, email: string): Promise<void> {
  await page.fill("[name=email]", email);
  await page.click("text=Continue");
}

/** Waits until all nodes are ready, and kills the leader. It starts again after 5 s. Returns its name. */
export async function killLeader(): Promise<string> {
  await allReady();
  for (const node of nodes) {
    if (!(await says(node.url, "/leaderz"))) continue;
    kill(node);
    return node.name;
  }
  throw new Error("no node leads");
}

/** Waits until all nodes are ready, and kills them. */
export async function killAll(): Promise<void> {
  await allReady();
  for (const node of nodes) kill(node);
}

/** Suspends all nodes until `work` has finished. Killed nodes would return before a request gives up. */
export async function whileFrozen(work: () => Promise<unknown>): Promise<void> {
  await allReady();
  for (const node of nodes) kill(node, "SIGSTOP");
  await work().finally(() => nodes.forEach((node) => kill(node, "SIGCONT")));
  await allReady();
}

const kill = ({ pid }: { pid: string }, signal = "SIGKILL"): void =>
  void process.kill(Number(readFileSync(pid, "utf8")), signal);
const says = async (url: string, path: string): Promise<boolean> =>
  (await fetch(url + path).catch(() => null))?.ok ?? false;
const allReady = (): Promise<boolean> =>
  vi.waitUntil(async () => (await Promise.all(nodes.map(({ url }) => says(url, "/readyz")))).every(Boolean), 30_000);

/** Returns the values of a metric on all nodes. */
async function metric(line: RegExp): Promise<number[]> {
  const pages = await Promise.all(nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
  return pages.flatMap((page) => [...page.matchAll(line)]).map(([, value]) => Number(value));
}

/** Returns the number of session reads that the nodes have answered so far. */
export async function sessionReads(): Promise<number> {
  const line = /^holdfast_http_requests_total\{.*method="GET",route="\/api\/sessions\/current\/?"\} (\d+)$/gm;
  return (await metric(line)).reduce((sum, count) => sum + count, 0);
}

/** Returns, for each node that another one knows, 1 if it shows a certificate of the shop's own authority, else 0. */
export const ownCertificates = (): Promise<number[]> =>
  metric(/^holdfast_cluster_peer_certificate_valid\{.*\} (\d)$/gm);
