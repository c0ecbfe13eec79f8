import { Auth0Client } from "@auth0/nextjs-auth0/server";
import type { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/auth0";
import { NextRequest } from "next/server.js";
import { beforeAll, describe, expect, test } from "vitest";
import { Browser } from "./browser.js";
import type { Open } from "./open.js";
import { Provider, type Subject } from "./provider.js";

const secret = "a secret of thirty-two characters";
const home = "https://shop.example";

/** One process of an application with Auth0. */
export class Site {
  readonly store: HoldfastStore;
  readonly client: Auth0Client;
  readonly #provider: Provider;

  constructor(holdfast: Holdfast, provider: Provider, linkSessions = false) {
    this.#provider = provider;
    this.store = new HoldfastStore({ holdfast, secret, namespace: "members", linkSessions });
    this.client = new Auth0Client({
      domain: new URL(provider.issuer).host,
      clientId: provider.clientId,
      clientSecret: provider.clientSecret,
      appBaseUrl: home,
      secret,
      sessionStore: this.store,
      customFetch: provider.fetch,
    });
  }

  ask(browser: Browser, path: string): Promise<Response> {
    return browser.ask((request) => this.client.middleware(new NextRequest(request)), home + path);
  }

  async logIn(user: string): Promise<Browser> {
    const browser = new Browser();
    const asked = (await this.ask(browser, "/auth/login")).headers.get("location")!;
    const back = new URL(await this.#provider.visit(browser, asked, user));
    const answer = await this.ask(browser, back.pathname + back.search);
    expect(answer.headers.get("location")).toBe(`${home}/`);
    return browser;
  }

  /** Returns the id of the signed-in user, or null. */
  async see(browser: Browser): Promise<string | null> {
    const answer = await this.ask(browser, "/auth/profile");
    return answer.status === 401 ? null : ((await answer.json()) as { sub: string }).sub;
  }

  /** Returns the provider's id of the browser's login. */
  async sid(browser: Browser): Promise<string> {
    const request = new NextRequest(home, { headers: { Cookie: browser.cookie } });
    return (await this.client.getSession(request))!.internal.sid;
  }

  /** Sends a logout token of Auth0 to the application. */
  async hear(subject: Subject): Promise<void> {
    const body = new URLSearchParams({ logout_token: await this.#provider.logoutToken(subject) });
    const request = new NextRequest(`${home}/auth/backchannel-logout`, { method: "POST", body });
    expect((await this.client.middleware(request)).status).toBe(204);
  }
}

/** Logs in, requests a page and logs out. Each request goes to another process. */
export async function visit(sites: Site[], user: string): Promise<void> {
  const [one, two, three] = sites as [Site, Site, Site];
  const browser = await one.logIn(user);
  expect(await two.see(browser)).toBe(user);
  const before = browser.copy();
  await three.ask(browser, "/");
  await one.ask(browser, "/auth/logout");
  expect(await two.see(before)).toBeNull();
}

export const openSites = (open: Open, linkSessions = false): Site[] => {
  const provider = new Provider({
    redirect_uris: [`${home}/auth/callback`],
    backchannel_logout_uri: `${home}/auth/backchannel-logout`,
  });
  return [0, 1, 2].map((node) => new Site(open(node), provider, linkSessions));
};

/** The tests of the store for Auth0. They run with real nodes and with the in-memory cluster. */
export function auth0Contract(open: Open): void {
  describe("@auth0/nextjs-auth0", () => {
    let sites: Site[];
    let site: Site;
    let other: Site;
    beforeAll(() => {
      sites = openSites(open);
      [site, other] = sites as [Site, Site];
    });

    test("keeps a login over all processes, until it ends", async () => {
      await visit(sites, "auth0|ada");
    });

    test("ends the one session of a login that Auth0 has ended, or all of its user", async () => {
      const users = ["auth0|ada", "auth0|ada", "auth0|ada", "auth0|bob"];
      const browsers = await Promise.all(users.map((user) => site.logIn(user)));
      const [laptop, phone] = await Promise.all(browsers.map((browser) => site.sid(browser)));
      const seen = (): Promise<(string | null)[]> => Promise.all(browsers.map((browser) => other.see(browser)));
      await site.hear({ sid: laptop! });
      expect(await seen()).toEqual([null, "auth0|ada", "auth0|ada", "auth0|bob"]);
      await site.hear({ sub: "auth0|ada", sid: phone! });
      expect(await seen()).toEqual([null, null, "auth0|ada", "auth0|bob"]);
      await site.hear({ sub: "auth0|ada" });
      expect(await seen()).toEqual([null, null, null, "auth0|bob"]);
    });
  });
}
