// Tests what a browser sees if its session changes while the app waits to reopen the event stream.
import { Holdfast } from "@holdfast/node";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import type { Page } from "playwright-core";
import { beforeAll, expect, inject, test, vi } from "vitest";
import { Processes } from "../processes.mjs";
import { payments, Visitor } from "./visitor.js";

const [appPort, nodesPort] = [inject("port") + 7, inject("port") + 10];
const key = readFileSync(join(inject("dir"), "nodes/service.key"), "utf8").trim();
const holdfast = new Holdfast({ addresses: `127.0.0.1:${nodesPort}`, key });
const eventually = { timeout: 60_000, interval: 200 };

/** Stands between the app and the nodes. It can break the open streams, and delay new ones until a test is ready. */
const streams = new Set<ServerResponse>();
let mayReconnect: Promise<unknown> | undefined;
const gate = createServer(async (incoming, outgoing) => {
  const { url: path, method, headers } = incoming;
  const isStream = path!.endsWith("/current/events/");
  if (isStream) await mayReconnect;
  const forwarded = request({ host: "127.0.0.1", port: nodesPort, path, method, headers }, (response) => {
    outgoing.writeHead(response.statusCode!, response.headers).on("close", () => streams.delete(outgoing));
    if (isStream && !outgoing.destroyed) streams.add(outgoing);
    pipeline(response, outgoing, () => {});
  });
  incoming.pipe(forwarded).on("error", () => outgoing.destroy());
});

/** Breaks the stream, and makes a change before the app can reconnect. */
async function duringWait(change: () => Promise<unknown>): Promise<void> {
  await vi.waitUntil(() => streams.size > 0, eventually);
  for (const stream of streams) stream.destroy();
  await (mayReconnect = change());
}

beforeAll(async () => {
  await once(gate.listen(0, "127.0.0.1"), "listening");
  const processes = new Processes(join(inject("dir"), "streams"));
  const serve = [process.execPath, "node_modules/next/dist/bin/next", "start", "-H", "127.0.0.1", "-p", `${appPort}`];
  await processes.run("app", `http://127.0.0.1:${appPort}`, serve, {
    HOLDFAST_ADDR: `127.0.0.1:${(gate.address() as AddressInfo).port}`,
    HOLDFAST_KEY: key,
    HOLDFAST_INSECURE_COOKIES: "true",
    PAYMENT_URL: payments,
    PAYMENT_KEY: "development-payment",
  });
  return async () => {
    await processes.stop();
    gate.close();
  };
});

/** Logs in at the shop, and returns two tabs of the app behind the gate. Cookies ignore the port. */
async function openTabs(email: string): Promise<{ visitor: Visitor; tabs: [Page, Page]; token: () => Promise<string> }> {
  await vi.waitUntil(() => streams.size === 0, eventually);
  const { visitor, page } = await Visitor.customer(email);
  const tabs: [Page, Page] = [page, await visitor.context.newPage()];
  // The first tab reads the session once its stream is open. A later read would notice a test's change by itself.
  await Promise.all([
    page.waitForResponse(`http://localhost:${appPort}/api/session`),
    page.goto(`http://localhost:${appPort}/account`),
  ]);
  await tabs[1].goto(`http://localhost:${appPort}/account`);
  const token = async () => (await visitor.context.cookies()).find(({ name }) => name === "holdfast")!.value;
  return { visitor, tabs, token };
}

async function expectName(tabs: Page[], name: string): Promise<void> {
  for (const tab of tabs) await expect.poll(() => tab.textContent(".who"), eventually).toContain(name);
}

test("a logout during the wait rejects requests at once, and reaches every tab", async () => {
  const { visitor, tabs, token } = await openTabs("wait-logout@example.com");
  await duringWait(async () => {
    await holdfast.user("shop|wait-logout@example.com").revokeAll();
    const headers = { cookie: `holdfast=${await token()}` };
    expect((await fetch(`http://127.0.0.1:${appPort}/api/session`, { headers })).status).toBe(401);
  });
  // Without the stream, a tab would notice only when it next reads the session.
  await tabs[0].waitForResponse((response) => response.url().endsWith("?events") && response.status() === 401);
  for (const tab of tabs) await tab.waitForURL("**/sign-in*");
  visitor.forgive(/ 401 /);
});

test("an update during the wait reaches every tab", async () => {
  const { tabs, token } = await openTabs("wait-update@example.com");
  await duringWait(async () => holdfast.session(await token()).update({ name: "Grace" }));
  await expectName(tabs, "Grace");
});

test("a rotation during the wait revokes nothing, and loses no update", async () => {
  const { tabs, token } = await openTabs("wait-rotation@example.com");
  const old = await token();
  const { created_at } = (await holdfast.session(old).get())!;
  await vi.waitUntil(() => Date.now() - Date.parse(created_at) > 31_000, eventually); // a younger token isn't replaced
  await duringWait(async () => {
    await tabs[1].evaluate(() => fetch("/api/session/refresh", { method: "POST" }));
    expect(await token()).not.toBe(old);
    await holdfast.session(await token()).update({ name: "Grace" });
  });
  await expectName(tabs, "Grace");

  // The app has reconnected with the old token. When its grace is over, the browser opens a stream with the new one.
  await tabs[0].waitForResponse((response) => response.url().endsWith("?events") && response.ok());
  const session = holdfast.session(await token());
  await session.update({ name: "Hedy" });
  await expectName(tabs, "Hedy");
  expect((await session.history()).events.map(({ type }) => type)).not.toContain("suspicious");
});
