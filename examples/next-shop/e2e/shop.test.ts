import { Holdfast } from "@holdfast/node";
import { createHmac } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page, Request } from "playwright-core";
import { expect, inject, test, vi } from "vitest";
import { identify, killAll, killLeader, ownCertificates, payments, sessionReads, shop, Visitor, whileFrozen } from "./visitor.js";

const short = process.env.SHORT === "1";

/**
 * The maximum time until a change reaches other pages. With SHORT=1 it is longer, because other tests use the machine
 * too.
 */
const soon = { timeout: short ? 15_000 : 1000, interval: 10 };
/** The maximum time until the server has rendered a text again after a change. */
const later = { timeout: 15_000 };

/** Logs out on one page. The other page must show this within `soon`, and then the sign-in page. */
async function expectLogout(page: Page, button: string, other: Page): Promise<void> {
  const now = () => performance.now();
  const isLogout = (request: Request) => request.method() === "DELETE" || request.url() === `${shop}/logout`;
  const [here, there] = await Promise.all([
    page.waitForResponse((response) => isLogout(response.request())).then(now),
    other.waitForSelector("header >> text=Log in").then(now),
    page.click(`text=${button}`),
  ]);
  console.log(`${button}: the other page followed after ${(there - here).toFixed()} ms`);
  expect(there - here).toBeLessThan(soon.timeout);
  await Promise.all([page.waitForSelector("header >> text=Log in"), other.waitForURL("**/sign-in*")]);
}

const pay = async (page: Page, plan: string, webhook = "after", meanwhile = async () => {}) => {
  await page.click(`text=Change to ${plan}`);
  await page.selectOption("[name=webhook]", webhook);
  await meanwhile();
  await page.click("button");
  await page.waitForURL(`${shop}/account`);
};
const planOn = (page: Page) => page.locator("header [data-plan]").textContent();

test("a prefetched link opens its page after a login in another tab", async () => {
  const { context } = await Visitor.arrive();
  const [page, other] = [await context.newPage(), await context.newPage()];
  await Promise.all([page.waitForResponse(/\/account\?_rsc/), page.goto(shop)]);
  await other.goto(`${shop}/login?return_to=/devices`);
  await identify(other, "link@example.com");
  await page.waitForSelector(".who >> text=link@example.com");
  const paths: string[] = [];
  page.on("framenavigated", (frame) => paths.push(new URL(frame.url()).pathname));
  await page.click("main a.button");
  await page.waitForURL("**/onboarding");
  expect(paths).not.toContain("/sign-in");
});

test("a login leads to the page that was wanted", async () => {
  const page = await (await Visitor.arrive()).context.newPage();
  await page.goto(`${shop}/devices`);
  expect(page.url()).toBe(`${shop}/sign-in?return_to=%2Fdevices`);
  await page.click("main >> button");
  await identify(page, "grace@example.com");
  await page.waitForURL(`${shop}/devices`);
  await page.waitForSelector(".devices li");
  expect(await page.locator(".devices li").count()).toBe(1);
  expect(await page.textContent(".who")).toContain("grace@example.com");
});

test("two tabs can log in at once, and coming back to a finished login leads on", async () => {
  const { context } = await Visitor.arrive();
  const tabs = [await context.newPage(), await context.newPage()];
  const answers: string[] = [];
  for (const tab of tabs) {
    tab.on("request", (request) => request.url().includes("/login/callback") && answers.push(request.url()));
  }
  await Promise.all(tabs.map((tab) => tab.goto(`${shop}/login?return_to=/devices`)));
  for (const tab of tabs) {
    await identify(tab, "tabs@example.com");
    await tab.waitForURL(`${shop}/devices`);
  }
  expect(answers).toHaveLength(2);
  await tabs[0]!.goto(answers[0]!);
  expect(tabs[0]!.url()).toBe(`${shop}/`);
  await context.clearCookies({ domain: "localhost" });
  await tabs[0]!.goto(answers[0]!);
  expect(await tabs[0]!.textContent("main")).toContain("This login has expired or was already used.");
});

test("a login that was canceled can be tried again", async () => {
  const page = await (await Visitor.arrive()).context.newPage();
  await page.goto(`${shop}/login?return_to=/devices`);
  await page.click("text=Cancel");
  expect(await page.textContent("main")).toContain("The login was canceled.");
  await page.click("main >> button");
  await identify(page, "hesitant@example.com");
  await page.waitForURL(`${shop}/devices`);
});

test("a page says what the login lacks, if the provider has not asked for it", async () => {
  const { page } = await Visitor.customer("ben@harbour.example");
  await page.goto(`${shop}/support`);
  await page.selectOption("[name=age]", "3600");
  await identify(page, "ben@harbour.example");
  expect(await page.textContent("main")).toContain("This page needs a second factor");
  await page.goto(`${shop}/login?return_to=/devices&max_age=900`);
  await page.selectOption("[name=age]", "3600");
  await identify(page, "ben@harbour.example");
  expect(await page.textContent("main")).toContain("This page needs a recent login");
  await page.goto(`${shop}/account`);
  expect(await page.textContent("h1"), "the session continues").toBe("Hello, Ada");
});

test("after a logout, the provider asks who logs in", async () => {
  const { page } = await Visitor.customer("leaving@example.com");
  await page.click("text=Log out");
  await page.waitForURL(`${shop}/`);
  await page.click("header >> text=Log in");
  await identify(page, "coming@example.com");
  await page.waitForURL(`${shop}/onboarding`);
  expect(await page.textContent(".who")).toContain("coming@example.com");
});

test("cookie not updating: who has finished the onboarding is never asked again", async () => {
  const { visitor, page } = await Visitor.customer("onboarded@example.com");
  for (const tab of [page, await visitor.context.newPage()]) {
    await tab.goto(`${shop}/account`);
    expect(await tab.textContent("h1")).toBe("Hello, Ada");
  }
});

test("payment redirect: it shows the new plan, and never the old one, though the leader dies", async () => {
  const { visitor, page } = await Visitor.customer("payer@example.com");
  // Records every plan that a page shows while it loads and later. An element has no text yet if only its beginning has
  // arrived.
  await visitor.context.addInitScript(() => {
    const shown = ((window as any).plansShown = new Set<string>());
    new MutationObserver(() => {
      for (const { textContent } of document.querySelectorAll("#plan, [data-plan]")) if (textContent) shown.add(textContent);
    }).observe(document, { subtree: true, childList: true, characterData: true });
  });
  const rounds = short ? 6 : 50;
  const kills = short ? [3] : [10, 25, 40];
  const times = [];
  for (let round = 0; round < rounds; round++) {
    const plan = round % 2 ? "Office" : "Professional";
    let paid = 0;
    await pay(page, plan, ["before", "after", "twice"][round % 3], async () => {
      if (kills.includes(round)) await killLeader();
      paid = performance.now();
    });
    expect(await page.textContent("#plan")).toBe(plan);
    times.push(performance.now() - paid);
    await page.click("text=Preferences"); // gives the page's scripts time to run, in case they show another plan
    expect(await page.evaluate(() => [...(window as any).plansShown])).toEqual([plan]);
  }
  times.sort((a, b) => a - b);
  console.log(
    `${rounds} payments, ${kills.length} dead leaders.`,
    `From "Pay" to the new plan: ${times[rounds >> 1]!.toFixed()} ms, at most ${times.at(-1)!.toFixed()} ms`,
  );
});

test("after a lost webhook and a closed return page, the account shows the plan, and repairs the session", async () => {
  const { page } = await Visitor.customer("unnoticed@example.com");
  await page.click("text=Change to Office");
  await page.waitForURL("**/pay/*");
  await page.request.post(page.url(), { form: { webhook: "never" }, maxRedirects: 0 });
  const landing = await page.goto(`${shop}/account`);
  expect(await landing!.text()).toMatch(/data-outdated.*id="plan">Office/);
  await page.waitForSelector("header [data-plan=office]"); // it's hidden while the copy is outdated
});

test.each([
  [["development-webhook", "retired"], 204],
  [["retired", "development-webhook"], 204],
  [["retired"], 400],
])("a payment webhook signed with %j gets %i", async (secrets, status) => {
  const [time, body] = [Math.floor(Date.now() / 1000), JSON.stringify({ data: { object: { customer: "nobody" } } })];
  const proofs = secrets.map((secret) => `v1=${createHmac("sha256", secret).update(`${time}.${body}`).digest("hex")}`);
  const headers = { "stripe-signature": `t=${time},${proofs}` };
  expect((await fetch(`${shop}/payment/webhook`, { method: "POST", headers, body })).status).toBe(status);
});

test("race of two updates: neither undoes the other", async () => {
  const { visitor, page } = await Visitor.customer();
  const other = await visitor.context.newPage();
  await other.goto(`${shop}/account`);
  await Promise.all([page.selectOption("[name=grind]", "espresso"), other.check("[name=newsletter]")]);
  for (const tab of [page, other]) {
    await expect.poll(() => tab.inputValue("[name=grind]"), soon).toBe("espresso");
    await expect.poll(() => tab.isChecked("[name=newsletter]"), soon).toBe(true);
  }
});

test("stale subscription: a plan that ends elsewhere ends on every open page", async () => {
  const customer = "leaver@example.com";
  const { page } = await Visitor.customer(customer);
  await pay(page, "Professional");
  const { page: phone } = await Visitor.customer(customer);
  expect(await planOn(phone)).toBe("Professional");
  const cancelled = await fetch(`${payments}/v1/subscriptions/${encodeURIComponent(`shop|${customer}`)}`, {
    method: "DELETE",
    headers: { authorization: "Bearer development-payment" },
  });
  expect(cancelled.status).toBe(200);
  for (const open of [page, phone]) {
    await expect.poll(() => planOn(open), soon).toBe("Taster");
    await expect.poll(() => open.textContent("#plan"), later).toBe("Taster"); // the server must render it again
  }
});

test("sensitive data in cookies: there is a token, an index, and a logout hint, and no script sees them", async () => {
  const { visitor, page } = await Visitor.customer();
  const cookies = await visitor.context.cookies(shop);
  const token = cookies.find(({ name }) => name === "holdfast")!.value;
  expect(token).toMatch(/^hfs_[\w-]{36}\.[\w-]{43}$/);
  expect(cookies.find(({ name }) => name === "holdfast-index")!.value).toMatch(/^[0-9a-f]{16}\.\d+$/);
  expect(cookies.map(({ name }) => name).sort()).toEqual(["holdfast", "holdfast-index", "id-token-hint"]);
  expect(cookies.every(({ httpOnly, sameSite }) => httpOnly && sameSite === "Lax")).toBe(true);
  expect(await page.evaluate(() => document.cookie)).toBe("");

  const secret = token.split(".")[1]!;
  await page.reload();
  expect(await page.content()).not.toContain(secret);
  for (const path of ["", "?devices"]) {
    expect(await page.evaluate(async (url) => (await fetch(url)).text(), `/api/session${path}`)).not.toContain(secret);
  }
  for (const file of readdirSync(inject("dir")).filter((name) => name.endsWith(".log"))) {
    expect(readFileSync(join(inject("dir"), file), "utf8")).not.toContain(secret);
  }
});

test("a page asks the cluster once, though its layout and the page both want the session", async () => {
  const { visitor, page } = await Visitor.customer();
  const cookie = (await visitor.context.cookies(shop)).map(({ name, value }) => `${name}=${value}`).join("; ");
  await page.close(); // an open page also reads the session, and these reads would be counted
  const before = await sessionReads();
  for (let i = 0; i < 10; i++) {
    expect(await (await fetch(`${shop}/account`, { headers: { cookie } })).text()).toContain("Ada");
  }
  const reads = (await sessionReads()) - before;
  expect(reads).toBeGreaterThanOrEqual(20);
  expect(reads, "one read for the proxy, and one for each page").toBeLessThan(25);
});

test("a logout in one tab is one in all tabs within a second, and everywhere on all devices", async () => {
  const { visitor, page } = await Visitor.customer("two@example.com");
  const other = await visitor.context.newPage();
  await other.goto(`${shop}/account`);
  const { page: phone } = await Visitor.customer("two@example.com");
  await expectLogout(page, "Log out", other);
  expect(phone.url()).toBe(`${shop}/account`);

  const { page: laptop } = await Visitor.customer("two@example.com");
  await laptop.click("text=Devices");
  await expectLogout(laptop, "Log out everywhere", phone);
});

test("no button moves when a device is logged out, and a failed logout says so", async () => {
  const logIn = () => Visitor.customer("double@example.com");
  const [{ visitor, page }, { page: gone }] = [await logIn(), await logIn(), await logIn()];
  await page.setViewportSize({ width: 360, height: 1200 });
  await page.click("text=Devices");
  await page.waitForSelector(".devices button");
  const places = (): Promise<string[]> =>
    page.$$eval("main button", (all) => all.map((each) => JSON.stringify(each.getBoundingClientRect())));
  const before = await places();
  await gone.click("text=Log out"); // the list still has this device
  await gone.waitForSelector("header >> text=Log in");
  for (const count of [1, 2]) {
    await page.click(".devices button:enabled");
    await expect.poll(() => page.locator(".devices button:disabled:text('Logged out')").count(), later).toBe(count);
    expect(await places()).toEqual(before);
  }

  await page.route(/\?everywhere/, (route) => route.fulfill({ status: 503 }));
  await page.click("text=Log out everywhere");
  await page.waitForSelector("text=may still be logged in");
  visitor.forgive(/ (404|503) /);
});

test.for([
  ["/devices", /\?devices/, "", "We couldn't load your devices", "text=Try again", ".devices li"],
  ["/account", /api\/delivery/, "text=When does", "We couldn't look that up", "text=When does", "#arrival"],
  ["/account", /api\/session$/, "[name=newsletter]", "We couldn't confirm that change", "[name=newsletter]", ":checked[name]"],
] as const)("on %s, a failed call to %s says so, and can be repeated", async ([path, call, first, text, retry, result]) => {
  const { visitor, page } = await Visitor.customer("failing@example.com");
  let isDown = true;
  await page.route(call, (route) => (isDown ? route.fulfill({ status: 503 }) : route.continue()));
  await Promise.all([page.waitForResponse("**/api/node"), page.goto(shop + path)]); // its scripts have loaded
  if (first) await page.click(first);
  await page.waitForSelector(`text=${text}`);
  isDown = false;
  await page.click(retry);
  await page.waitForSelector(result);
  await page.waitForSelector(`text=${text}`, { state: "detached" });
  visitor.forgive(/ 503 /);
});

test("during an outage, no page claims a login or is a dead end", async () => {
  const { visitor, page } = await Visitor.customer();
  const [payer, inner] = [await visitor.context.newPage(), await visitor.context.newPage()];
  await page.goto("about:blank");
  await whileFrozen(async () => {
    await Promise.all([page.goto(shop), payer.goto(`${shop}/payment/return`), inner.goto(`${shop}/devices`)]);
    for (const tab of [page, payer, inner]) {
      await tab.waitForSelector("a:text('Back to the')");
      expect(await tab.innerText("body")).not.toMatch("logged in");
    }
    await payer.waitForSelector("text=your payment isn't lost");
  });
  await page.click("button");
  for (const tab of [page, payer, inner]) await tab.waitForSelector(".who >> text=Ada");
  // A form's outage page stands at the form's address, which the browser may open again with a GET.
  for (const path of ["/payment", "/logout"]) expect((await page.goto(shop + path))!.status(), path).toBe(200);
  await page.click("text=Log out >> nth=-1");
  await page.waitForSelector("header >> text=Log in");
  visitor.forgive(/ 50[03] |favicon|Server Components render|React error #441/);
});

test("the header's link to the same page clears an error", async () => {
  const { visitor, page } = await Visitor.customer();
  await Promise.all([page.waitForResponse("**/api/node"), page.goto(`${shop}/onboarding`)]);
  await page.route("**/onboarding", (route) => route.fulfill({ status: 503 }));
  await page.click("text=Done");
  await page.waitForSelector("text=Something went wrong");
  await page.evaluate(() => (window as any).next.router.push("/onboarding")); // what a link does
  await page.waitForSelector("text=Welcome aboard");
  visitor.forgive(/ 503 |unexpected response/);
});

test("the death of a node, and of all, leaves the page logged in", async () => {
  const { visitor, page } = await Visitor.customer();
  const dead = await killLeader();
  await page.reload();
  expect(await page.textContent("h1")).toBe("Hello, Ada");
  await page.waitForSelector(`footer [data-node]:not([data-node=${dead}])`);
  if (short) return;

  await killAll();
  // The request waits for the nodes, and fails with status 503 after 10 s. Status 401 would mean a logout.
  expect([200, 503]).toContain(await page.evaluate(async () => (await fetch("/api/session")).status));
  expect(await page.textContent(".who")).toContain("Ada");
  await vi.waitUntil(() => page.evaluate(async () => (await fetch("/api/session")).ok), 30_000);
  await page.reload();
  expect(await page.textContent("h1")).toBe("Hello, Ada");
  visitor.forgive(/ 503 /);
});

test("ten tabs that refresh at once stay logged in, with a new token", async () => {
  const { visitor, page } = await Visitor.customer();
  const token = async () => (await visitor.context.cookies(shop)).find(({ name }) => name === "holdfast")!.value;
  const tabs = [page, ...(await Promise.all(Array.from({ length: 9 }, () => visitor.context.newPage())))];
  await Promise.all(tabs.slice(1).map((tab) => tab.goto(`${shop}/account`)));
  const refresh = (tab: Page) =>
    tab.evaluate(async () => (await fetch("/api/session/refresh", { method: "POST" })).status);
  const old = await token();
  // Tokens younger than 30 s are not replaced, so a run with SHORT=1 need not see a new one.
  if (!short) await new Promise((old) => setTimeout(old, 31_000));
  expect(await Promise.all(tabs.map(refresh))).toEqual(tabs.map(() => 200));
  if (!short) expect(await token()).not.toBe(old);
  for (const tab of tabs) {
    await tab.reload();
    expect(await tab.textContent("h1")).toBe("Hello, Ada");
  }
});

test("a payment asks for a new login if the last one is old, and the session continues", async () => {
  const { visitor, page } = await Visitor.customer("old-login@example.com");
  const key = readFileSync(join(inject("dir"), "nodes/service.key"), "utf8").trim();
  const holdfast = new Holdfast({ addresses: [`127.0.0.1:${inject("port") + 10}`], key });
  const { user_id, auth, data } = (await holdfast.user("shop|old-login@example.com").sessions()).sessions[0]!;
  const time = new Date(Date.now() - 3_600_000).toISOString();
  const oldLogin = { issuer: auth.issuer!, subject: auth.subject!, time };
  const { token } = await holdfast.create({ user_id: user_id!, data, auth: oldLogin });
  await visitor.context.addCookies([{ name: "holdfast", value: token, url: shop, httpOnly: true }]);
  await page.reload();
  await page.click("text=Change to Professional");
  await identify(page, "old-login@example.com");
  await page.waitForURL(`${shop}/account`);
  expect(await page.textContent("h1")).toBe("Hello, Ada");
  await pay(page, "Professional");
  expect(await page.textContent("#plan")).toBe("Professional");
});

test("a payment opens no checkout if the customer logs out while it's pending", async () => {
  const { visitor, page } = await Visitor.customer("pending@example.com");
  const cookie = (await visitor.context.cookies(shop)).map(({ name, value }) => `${name}=${value}`).join("; ");
  await page.goto("about:blank"); // an open page also reads the session
  const [before, form] = [await sessionReads(), new TransformStream<Uint8Array, Uint8Array>()];
  const writer = form.writable.getWriter();
  const headers = { cookie, "content-type": "application/x-www-form-urlencoded" };
  const init = { method: "POST", headers, body: form.readable, duplex: "half", redirect: "manual" } as const;
  const pending = fetch(`${shop}/payment`, init);
  await writer.write(Buffer.from("plan=office"));
  await expect.poll(sessionReads, later).toBeGreaterThanOrEqual(before + 2); // the route now waits for the rest of the form
  await fetch(`${shop}/api/session`, { method: "DELETE", headers: { cookie } });
  await writer.close();
  expect((await pending).headers.get("location")).toMatch("/sign-in");
});

test("a route in the edge runtime knows the customer's plan", async () => {
  const { page } = await Visitor.customer("edge@example.com");
  const inFiveDays = () => `It arrives on ${new Date(Date.now() + 5 * 86_400_000).toISOString().slice(0, 10)}.`;
  const before = inFiveDays();
  await page.click("text=When does my coffee arrive?");
  const arrival = await page.textContent("#arrival");
  expect([before, inFiveDays()], "the time of the plan Taster").toContain(arrival);
});

test("staff acts for a customer, sees a banner, cannot pay, and returns to the own account", async () => {
  await Visitor.customer("helped@example.com");
  const { visitor, page } = await Visitor.customer("grace@harbour.example");
  await page.goto(`${shop}/support`);
  await page.selectOption("[name=acr]", "aal2");
  await identify(page, "grace@harbour.example");
  await page.waitForURL(`${shop}/support`);
  await page.fill("[name=email]", "helped@example.com");
  await page.fill("[name=reason]", "Ticket 7");
  await page.click("text=Act for this customer");
  await page.waitForURL(`${shop}/account`);
  expect(await page.textContent(".acting")).toContain("You act for shop|helped@example.com: Ticket 7.");
  expect(await page.textContent(".who")).toContain("Ada");
  const status = () => page.evaluate(async () => (await fetch("/payment", { method: "POST" })).status);
  expect(await status()).toBe(403);
  visitor.forgive(/ 403 /);
  await page.click("text=Back to my own account");
  await expect.poll(() => page.locator(".acting").count(), later).toBe(0);
  await page.goto(`${shop}/support`);
  expect(await page.textContent("h1")).toBe("Help a customer");
  expect(await page.textContent(".trail li")).toContain(
    "shop|grace@harbour.example acted for shop|helped@example.com: Ticket 7",
  );
});

test("a partner's key opens the sessions of its own people, and no others", async () => {
  const { page: guest } = await Visitor.customer("alice@dockside.example");
  const { page: stranger } = await Visitor.customer();
  for (const page of [guest, stranger]) {
    await page.click("nav >> text=Dockside");
    await page.waitForURL(`${shop}/dockside`);
  }
  expect(await guest.textContent("main")).toContain("Welcome, alice@dockside.example.");
  expect(await stranger.textContent("main")).toContain("for Dockside you are not logged in");
});

test("the nodes trust each other by certificates of the shop's own authority", async () => {
  await expect.poll(async () => (await ownCertificates()).length, later).toBeGreaterThanOrEqual(2);
  expect(await ownCertificates()).not.toContain(0);
});

test("the shop hears of new logins", async () => {
  await Visitor.customer("mail@example.com");
  const logs = () =>
    readdirSync(inject("dir"))
      .filter((name) => name.startsWith("next"))
      .map((name) => readFileSync(join(inject("dir"), name), "utf8"));
  await expect.poll(() => logs().join(""), later).toContain("Mail to shop|mail@example.com: there was a new login");
});
