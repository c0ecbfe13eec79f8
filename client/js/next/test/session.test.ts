import { Holdfast } from "@holdfast/node";
import { createTwin } from "@holdfast/node/testing";
import { createHoldfast } from "@holdfast/next";
import { expect, test } from "vitest";
import { Browser } from "./browser.js";

test("over http the cookies have names of their own", async () => {
  const browser = new Browser();
  await browser.act(() => createHoldfast({ client: createTwin(), insecureCookies: true }).signIn({}));
  expect([...browser.cookies.keys()]).toEqual(["holdfast", "holdfast-index"]);
  expect(browser.cookies.get("holdfast")!.secure).toBe(false);
});

test("who has no cookie is signed out, and the cluster is not asked", async () => {
  const twin = createTwin();
  twin.outage = true;
  expect(await new Browser().render(() => createHoldfast({ client: twin }).auth())).toBeNull();
});

test("an update is refused where somebody was faster, and where nobody is signed in", async () => {
  const browser = new Browser();
  const { signIn, updateSession } = createHoldfast<{ plan: string }>({ client: createTwin() });
  await expect(browser.act(() => updateSession({ plan: "pro" }))).rejects.toMatchObject({ code: "session_invalid" });
  const { version } = await browser.act(() => signIn({ data: { plan: "free" } }));
  expect(await browser.act(() => updateSession({ plan: "pro" }, { ifMatch: version }))).toMatchObject({
    data: { plan: "pro" },
  });
  await expect(browser.act(() => updateSession({ plan: "free" }, { ifMatch: version }))).rejects.toMatchObject({
    code: "version_conflict",
  });
});

test("a strong read in an action is remembered for the pages after it", async () => {
  const twin = createTwin();
  const browser = new Browser();
  const { signIn, auth } = createHoldfast({ client: twin });
  await browser.act(() => signIn({ user_id: "ada", data: { plan: "free" } }));
  const index = () => browser.cookies.get("__Host-holdfast-index")!.value;
  const before = index();
  await new Holdfast({ fetch: twin.fetch, key: twin.key }).user("ada").update({ plan: "pro" });
  expect(await browser.render(() => auth({ consistency: "strong" }))).toMatchObject({ data: { plan: "pro" } });
  expect(index()).toBe(before);
  await browser.act(() => auth({ consistency: "strong" }));
  expect(index()).not.toBe(before);
});
