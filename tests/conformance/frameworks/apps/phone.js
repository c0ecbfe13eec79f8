// Uses a guide's app in Chromium, and throws if a screen is wrong. guides_test.go runs it.
import assert from "node:assert/strict";
import { launch } from "../../../../client/js/next/routers/driver.ts";

const [site, outageLink, loginPath, listPath, user, password] = process.argv.slice(2);

/** Logs in on a new device, and returns its cookies. */
async function logIn() {
  const cookiesOf = ({ headers }) => headers.getSetCookie().map((line) => line.split(";")[0]);
  const cookie = cookiesOf(await fetch(site + loginPath)).find((each) => each.startsWith("csrftoken=")) ?? ""; // Django's
  const body = new URLSearchParams({ user, username: user, password, csrfmiddlewaretoken: cookie.split("=")[1] });
  const headers = { origin: site, cookie, accept: "text/html" };
  return cookiesOf(await fetch(site + loginPath, { method: "POST", headers, body, redirect: "manual" }));
}

const browser = await launch("chromium");

/** Logs out the first other device in a list, and checks that a second tap on the same spot can't log out another. */
async function logOutFirst(path, name) {
  const rows = `document.querySelectorAll("[name=${name}]")`;
  const button = `${rows}[0].form.querySelector("button, [type=submit]")`;
  await browser.goto(site + path);
  const count = await browser.run(`${rows}.length`);
  const spot = await browser.run(`${button}.getBoundingClientRect().toJSON()`);
  // Express lists the devices in no particular order, so this browser may come first.
  const row = `[...${rows}].find((row) => !row.closest("label")?.textContent.includes("(this device)"))`;
  await browser.run(`setTimeout(() => new Set([${row}, ${button}]).forEach((each) => each.click()))`);
  await browser.waitFor(`${rows}.length === ${count - 1} && document.readyState === "complete"`);

  // The list's own button is harmless if it isn't part of a row, because no row is selected anymore.
  assert.equal(await browser.run(`[...${rows}].some((row) => row.checked)`), false);
  const others = await browser.run(`[...document.querySelectorAll("form[method=post]:not(#logout-form) :is(button, [type=submit])")]
    .filter((each) => each !== ${button} || each === ${rows}[0])
    .map((each) => ({ html: each.outerHTML, ...each.getBoundingClientRect().toJSON() }))`);
  const inColumn = others.filter(({ left, right }) => left < spot.right && right > spot.left);
  const isShifted = name === "session"; // the admin's message moves the whole page down
  const hits = inColumn.filter(({ top, bottom }) => isShifted || (top < spot.bottom && bottom > spot.top));
  assert.deepEqual(hits, [], `on ${path}, a second tap would log out another device`);
}

try {
  await browser.goto(`${site}/icon.png`);
  for (const cookie of await logIn()) await browser.run(`document.cookie = ${JSON.stringify(`${cookie}; Path=/; Secure`)}`);
  for (let others = 0; others < 3; others++) await logIn();
  await logOutFirst(listPath, "id");
  if (loginPath.startsWith("/admin/")) await logOutFirst(`/admin/django_holdfast/usersession/?user=${user}`, "session");

  await fetch(outageLink); // begins an outage
  await browser.goto(site + listPath);
  assert.match(await browser.run("document.body.innerText"), /(store is unavailable|cannot be reached).*Back to the site/s);
  assert.equal(await browser.run("document.links[0].href"), `${site}/`);
} finally {
  await browser.close();
}
