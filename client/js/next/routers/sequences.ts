// The table of sequences. Each change of the session runs with each sequel.
import type { Conditions } from "./gateway.ts";

export interface Sequence extends Conditions {
  name: string;
  /** The browser begins on `page` as the user `from`, with the free plan. It ends on `end` as `to`, with the plan "pro". */
  page: string;
  hash: string;
  end?: string;
  from?: "ada";
  to?: "ada" | "bob";
  /** Runs in the page, as one event handler. `away` is the URL of another site. */
  code: string;
  before?: string;
  inAction?: boolean;
  /** What a backend does to the session after that. */
  backend?: "update" | "revoke" | "keep updating";
  /** The sequence starts to load another document, so it also runs in Firefox and WebKit. */
  leaves?: boolean;
  only?: "app";
  prefetch?: string;
  goesBack?: "in the app" | "from elsewhere";
  secondTab?: "hidden" | "visible";
  typesNothing?: boolean;
  rendersWrite?: boolean;
  /** The provider can't tell that the navigation has ended, and waits ten seconds. */
  downloads?: boolean;
}
type Part = Partial<Sequence>;

const logIn = (user: string, query = ""): string => `
  await fetch("/api/login${query}", { method: "POST", body: JSON.stringify({ user_id: ${user}, data: { plan: "pro" } }) });
  await app.update()`;
const untilPro = `while (app.session.data.plan !== "pro") await new Promise((go) => setTimeout(go, 10))`;

const changes = {
  logout: { from: "ada", code: "await app.signOut()" },
  "guarded logout": { from: "ada", page: "account", code: "await app.signOut()" },
  login: { to: "ada", code: logIn("ada") },
  switch: { from: "ada", to: "bob", code: logIn("bob") },
  update: { from: "ada", to: "ada", code: `await app.update({ plan: "pro" })` },
  webhook: { from: "ada", to: "ada", backend: "update", code: untilPro },
} satisfies Record<string, Part>;

const push = `app.router.push("next")`;
const late = `await fetch("/until-rendering")`;
const leaving: Part = { end: "elsewhere", leaves: true };
const redirect: Part = { ...leaving, code: "location.assign(away)" };

const sequels = {
  nothing: {},
  push: { code: push, end: "next" },
  "push first": { before: push, end: "next" },
  "push+refresh": { code: `${push}; app.router.refresh()`, end: "next", only: "app" },
  "late push+refresh": { code: `${late}; ${push}; app.router.refresh?.()`, end: "next" },
  "push in form action": { code: push, end: "next", inAction: true },
  "push to prefetched": { code: `app.router.push("paid")`, end: "paid", prefetch: "paid", only: "app" },
  redirect,
  back: { goesBack: "in the app", end: "first" },
  "second tab": { secondTab: "hidden" },
  fragment: { hash: "#part" },
  502: { isDown: true },
  "new build": { isDeployed: true },
  "new build+redirect": { ...redirect, isDeployed: true },
} satisfies Record<string, Part>;

const sequence = (name: string, change: Part, sequel: Part = {}): Sequence =>
  ({ name, page: "home", hash: "", ...change, ...sequel, code: [sequel.before, change.code, sequel.code].join(";") });

const { logout, "guarded logout": guarded, update, webhook } = changes;
const byAction: Part = { from: "ada", to: "bob", only: "app", code: "await app.actions.logIn(bob)" };
const revocation: Part = { from: "ada", backend: "revoke" };
const lateRedirect: Part = { ...leaving, code: `${late}; location.assign(away)` };
const andBack: Part = { code: "location.assign(away)", leaves: true, goesBack: "from elsewhere", isCacheable: true };
const action = (name: string): Part => ({ ...leaving, only: "app", inAction: true, code: `await app.actions.${name}(away)` });
/** Ends the session without the page's knowledge, as if the laptop had slept. */
const unnoticed = (code: string): Part =>
  ({ from: "ada", page: "account", only: "app", isStreamLate: true, code: `await fetch("/api/session", { method: "DELETE" }); ${code}` });
const submit = (path: string): string => `Object.assign(document.querySelector("form"), { action: "${path}" }).submit()`;

export const sequences: Sequence[] = [
  ...Object.entries(changes).flatMap(([a, change]) =>
    Object.entries(sequels).map(([b, sequel]) => sequence(`${a}, ${b}`, change, sequel))),
  ...(["nothing", "back", "second tab"] as const).map((name) => sequence(`switch by action, ${name}`, byAction, sequels[name])),
  sequence("webhook, new build+nothing typed", webhook, { isDeployed: true, typesNothing: true }),
  sequence("switch, slow login", { ...changes.switch, code: logIn("bob", "?slow") }),
  sequence("logout, fragment+502", logout, { hash: "#part", isDown: true }),
  sequence("logout, fragment+new build", logout, { hash: "#part", isDeployed: true }),
  sequence("guarded logout, fragment+login elsewhere", guarded, { ...leaving, hash: "#part", logsInElsewhere: true, only: "app" }),
  sequence("update, renders write+hidden tab", update, { rendersWrite: true, secondTab: "hidden" }),
  sequence("update, renders write+visible tab", update, { rendersWrite: true, secondTab: "visible" }),
  sequence("update, after a mailto link", update, { before: `location.assign("mailto:ada@example.com")` }),
  sequence("job, idles out", { from: "ada", backend: "keep updating" }),

  sequence("guarded logout, late redirect", guarded, lateRedirect),
  sequence("update, late redirect", update, lateRedirect),
  sequence("guarded logout, push elsewhere", guarded, { ...leaving, code: "app.router.push(away)" }),
  sequence("logout by form, redirect", { ...guarded, code: `document.querySelector("form").submit()` }, leaving),
  sequence("logout by action, redirect", { from: "ada", page: "account" }, action("logOut")),
  sequence("update by action, redirect", { from: "ada", to: "ada" }, action("pay")),
  sequence("expiry, action", unnoticed("await app.actions.pay(away)"), { inAction: true }),
  sequence("expiry, form", unnoticed(submit("/app/account"))),
  sequence("expiry, logout by form", unnoticed(submit("/logout")), leaving),
  sequence("logout, redirect+back", logout, andBack),
  sequence("revocation, redirect+back", revocation, andBack),
  sequence("revocation, download", revocation, { code: `document.querySelector("a").click()`, leaves: true, downloads: true }),
];
