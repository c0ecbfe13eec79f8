import { createTwin } from "@holdfast/node/testing";
import { createHoldfast } from "@holdfast/next";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { IncomingMessage, ServerResponse } from "node:http";
import { Socket } from "node:net";
import { expect, test } from "vitest";
import { Browser } from "./browser.js";
import { Visitor } from "./visitor.js";

test("Node.js loads the package itself, as it does for the Pages Router", () => {
  const load = `for (const path of ["@holdfast/next", "@holdfast/next/client"]) console.log(typeof await import(path))`;
  const cwd = fileURLToPath(new URL("..", import.meta.url));
  const { stdout, stderr } = spawnSync("node", ["--input-type=module", "-e", load], { cwd, encoding: "utf8" });
  expect([stdout, stderr]).toEqual(["object\nobject\n", ""]);
});

test.each(["node", "react", "next"])("@holdfast/%s has its types also where TypeScript reads no exports", (name) => {
  // With "moduleResolution": "node", TypeScript reads `typesVersions` instead of `exports`. Next.js 15 and earlier set
  // this option for applications that only use the Pages Router.
  const text = readFileSync(new URL(`../../${name}/package.json`, import.meta.url), "utf8");
  const { exports, types, typesVersions } = JSON.parse(text);
  for (const [entry, to] of Object.entries<{ types: string }>(exports)) {
    expect(entry === "." ? types : typesVersions["*"][entry.slice(2)][0], entry).toBe(to.types);
  }
});

test("in API routes and getServerSideProps all functions are about the browser of the request", async () => {
  const twin = createTwin();
  const holdfast = createHoldfast<{ plan?: string; theme?: string }>({ client: twin, browserWritable: ["theme"] });
  const { withRequest, apiHandler, auth, signIn, signOut, protect, updateSession } = holdfast;
  const visitor = new Visitor();
  const work = (what: () => Promise<unknown>) =>
    visitor.ask(async (request, response) => {
      const found = await withRequest(request, response, what).catch((error: Error) => error.message);
      response.end(JSON.stringify(found));
    });
  await work(() => protect());
  expect(visitor.read).toContain("call auth()");
  await work(() => signIn({ user_id: "ada" }));
  await work(() => updateSession({ plan: "pro" }));
  await work(() => auth());
  expect(JSON.parse(visitor.read)).toMatchObject({ user_id: "ada", data: { plan: "pro" } });

  const write = { method: "PATCH", body: '{"theme":"dark"}' };
  expect(await visitor.ask(apiHandler, "/api/session", write)).toBe(200);
  for (const path of ["/api/session/refresh", "/api/session/refresh/"]) // with `trailingSlash`
    expect(await visitor.ask(apiHandler, path, { method: "POST" })).toBe(200);
  expect(JSON.parse(visitor.read)).toMatchObject({ session: { data: { plan: "pro", theme: "dark" } } });
  await work(() => signOut());
  expect(visitor.cookie).toBe("");
  expect(await visitor.ask(apiHandler, "/api/session")).toBe(401);
});

test("updateUser also works where there is no answer that could hold its index: in after(), or without a request", async () => {
  const twin = createTwin();
  const { signIn, updateUser, auth } = createHoldfast({ client: twin });
  const browser = new Browser();
  await browser.act(() => signIn({ user_id: "ada" }));
  await browser.render(() => updateUser("ada", { plan: "pro" }));
  expect(await browser.render(() => auth())).toMatchObject({ data: { plan: "pro" } });
  expect(await updateUser("ada", { plan: "free" })).toMatchObject({ updated: 1 });
});

test("updateUser works in a payment provider's form, which still can't use the session", async () => {
  const twin = createTwin();
  const { updateUser, updateSession, withRequest } = createHoldfast({ client: twin });
  await twin.create({ user_id: "ada" });
  const headers = { origin: "https://pay.example", "sec-fetch-site": "cross-site", "content-length": "3" };
  const request = Object.assign(new IncomingMessage(new Socket()), { method: "POST", headers });
  const pay = async (): Promise<void> => {
    expect(await updateUser("ada", { plan: "pro" })).toMatchObject({ updated: 1 });
    await expect(updateSession({ plan: "pro" })).rejects.toMatchObject({ code: "cross_origin" });
  };
  await new Browser(headers).act(pay);
  await withRequest(request, new ServerResponse(request), pay);
});

test("withRequest throws its errors on, and gives the 500 of Next.js their status", async () => {
  const twin = createTwin();
  const { withRequest, signIn } = createHoldfast({ client: twin });
  twin.outage = true;
  const ask = (work: () => Promise<unknown>, status: number): Promise<number> =>
    new Visitor().ask((request, response) =>
      withRequest(request, response, work).catch(() => Object.assign(response, { statusCode: status }).end()),
    );
  expect(await ask(() => signIn({}), 500)).toBe(503);
  expect(await ask(() => signIn({}), 200), "the application has handled the error").toBe(200);
  expect(await ask(() => Promise.reject(new Error("a bug")), 500)).toBe(500);
});

test("the functions reject another origin's write, unless it's trusted", async () => {
  const headers = { host: "shop.example", origin: "https://id.example", "sec-fetch-site": "cross-site" };
  const logIn = (method: string, trustedOrigins?: string[]) => {
    const { withRequest, signIn } = createHoldfast({ client: createTwin(), trustedOrigins });
    const request = Object.assign(new IncomingMessage(new Socket()), { method, headers });
    return withRequest(request, new ServerResponse(request), () => signIn({ user_id: "ada" }));
  };
  await expect(logIn("POST")).rejects.toMatchObject({ status: 403, code: "cross_origin" });
  expect(await logIn("POST", ["https://id.example"])).toMatchObject({ user_id: "ada" });
  expect(await logIn("GET")).toMatchObject({ user_id: "ada" });
});
