import { createTwin } from "@holdfast/node/testing";
import { NextRequest } from "next/server";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Browser } from "./browser.js";
import { Visitor } from "./visitor.js";
import { example, Reader } from "./reader.js";

const reader = new Reader("migration.md");
const browser = new Browser();

/**
 * Requests a page. `sub` is the user who is signed in with next-auth, if any. Returns the status, and the user who is
 * signed in with Holdfast.
 */
async function ask(sub?: string): Promise<[number, string | undefined]> {
  vi.stubGlobal("nextAuthSays", sub ? { sub, name: sub } : null);
  const headers = { cookie: [...browser.cookies.keys()].map((name) => `${name}=`).join("; ") };
  const request = new NextRequest("https://shop.example/account", { headers });
  const { proxy } = await reader.load("proxy.ts");
  const cookies = () => JSON.stringify([...browser.cookies]);
  const before = cookies();
  const { status, headers: sent } = await browser.act<Promise<Response>>(() => proxy(request));
  if (status === 200) {
    const stored = cookies() === before ? null : "private, no-store";
    expect(sent.get("cache-control"), "a shared cache must not store the cookie with a page").toBe(stored);
  }
  const { auth } = await reader.load("lib/session.ts");
  return [status, (await browser.render(auth as () => Promise<{ user_id: string } | null>))?.user_id];
}

beforeAll(() => {
  const twin = createTwin();
  vi.stubGlobal("fetch", twin.fetch);
  vi.stubEnv("HOLDFAST_KEY", twin.key);
});
afterAll(() => reader.forget());

test("who is logged in by next-auth stays so, and who logs out is out", async () => {
  const getToken = `export interface JWT { sub?: string; name?: string | null; email?: string | null; picture?: string | null }
    export const getToken = async (_: { req: Request }): Promise<JWT | null> => (globalThis as any).nextAuthSays;`;
  reader.write("jwt.ts", getToken);
  reader.follow("## From next-auth", "**2. Switch.**");
  reader.write("proxy.ts", example("next-auth/shadow-proxy.ts"));
  reader.compile();
  const different = vi.spyOn(console, "warn").mockReturnValue();
  expect(await ask("ada")).toEqual([200, "ada"]);
  expect(await ask("ada")).toEqual([200, "ada"]);
  expect(different).not.toHaveBeenCalled();
  expect(await ask()).toEqual([200, undefined]);
  expect(different).toHaveBeenCalledOnce();

  // A replacement for next-auth. Each request signs in the user "eve".
  const nextAuth = `import type { ServerResponse } from "node:http";
    export interface AuthOptions {
      providers: unknown[];
      events: { signIn(message: { user: { id: string; name?: string | null; image?: string | null } }): Promise<void> };
    }
    export default async function NextAuth(_: object, response: ServerResponse, { events }: AuthOptions) {
      await events.signIn({ user: { id: "eve", name: "eve", image: "eve.png" } }).finally(() => response.end());
    }`;
  reader.write("next-auth.ts", nextAuth);
  reader.follow("**2. Switch.**", "**3. Clean up**");
  reader.write("proxy.ts", example("next-auth/switch-proxy.ts"));
  reader.compile();
  const { proxy } = await reader.load("proxy.ts");
  const form = { method: "POST", headers: { origin: "https://provider.example", "sec-fetch-site": "cross-site" } };
  const sender = new Browser({ ...form.headers, "content-length": "3" });
  const passed = await sender.act<Promise<Response>>(() => proxy(new NextRequest("https://shop.example/paid", form)));
  expect([passed.status, sender.cookies.size], "a payment provider's form").toEqual([200, 0]);
  expect(await ask("ada")).toEqual([307, "ada"]);
  expect(await ask("ada")).toEqual([200, "ada"]);
  const { DELETE } = await reader.load("app/api/session/route.ts");
  await browser.fetch(DELETE, "", { method: "DELETE" });
  expect(await ask("ada"), "next-auth's token lives on").toEqual([200, undefined]);

  const { default: logIn } = await reader.load("pages/api/auth/[...nextauth].ts");
  const { withRequest, auth } = await reader.load("lib/session.ts");
  const visitor = new Visitor();
  await visitor.ask(logIn, "/api/auth/callback/apple", form);
  await visitor.ask(async (request, response) => {
    const { user_id, data } = await withRequest(request, response, auth);
    response.end(`${user_id} ${data.picture}`);
  });
  expect(visitor.read, "a login in the Pages Router").toBe("eve eve.png");
  const { default: routes } = await reader.load("pages/api/session/[[...path]].ts");
  expect(await visitor.ask(routes, "/api/session")).toBe(200);
  visitor.cookies.set("__Secure-next-auth.session-token", "eve");
  expect(await visitor.ask(routes, "/api/session", { method: "DELETE" })).toBe(204);
  expect(visitor.cookie).toBe("");
});
