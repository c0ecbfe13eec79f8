import type { Holdfast } from "@holdfast/node";
import { type HoldfastStorage, holdfastStorage } from "@holdfast/node/better-auth";
import { betterAuth, type BetterAuthOptions } from "better-auth";
import { type MemoryDB, memoryAdapter } from "better-auth/adapters/memory";
import { beforeAll, describe, expect, test } from "vitest";
import { Browser } from "./browser.js";
import type { Open } from "./open.js";

const secret = "0123456789-abcdefghijklmnopqrstuvwxyz";
const password = "correct horse battery staple";

type Configured = BetterAuthOptions & { secondaryStorage: HoldfastStorage };

/**
 * One process of an application with better-auth. The users are in a database that all processes share. `configure` adds
 * the storage to the options.
 */
export class Site {
  readonly storage: HoldfastStorage;
  /** The last token that was sent by mail. */
  mailed = "";
  readonly #handler: (request: Request) => Promise<Response>;

  constructor(
    holdfast: Holdfast,
    database: MemoryDB,
    configure = (options: BetterAuthOptions): Configured => ({
      ...options,
      secondaryStorage: holdfastStorage({ holdfast, secret }),
    }),
  ) {
    const options = configure({
      baseURL: "https://shop.example",
      secret,
      database: memoryAdapter(database),
      emailAndPassword: {
        enabled: true,
        password: { hash: async (text) => text, verify: async ({ hash, password }) => hash === password },
        sendResetPassword: async ({ token }) => void (this.mailed = token),
      },
      rateLimit: { enabled: true, customRules: { "/sign-up/*": false, "/get-session": false } },
      telemetry: { enabled: false },
      logger: { disabled: true },
    });
    this.storage = options.secondaryStorage;
    this.#handler = betterAuth(options).handler;
  }

  /**
   * Sends a request to better-auth from the address `ip`. better-auth limits the rate of logins from one address.
   */
  ask(browser: Browser, path: string, body?: object, ip: string = "192.0.2.1"): Promise<Response> {
    const headers = { "X-Forwarded-For": ip };
    return browser.ask(this.#handler, `https://shop.example/api/auth${path}`, body, { headers });
  }

  async signUp(email: string): Promise<Browser> {
    const browser = new Browser();
    expect((await this.ask(browser, "/sign-up/email", { email, password, name: "Ada" })).status).toBe(200);
    return browser;
  }

  /** Returns the name of the signed-in user, or null. */
  async see(browser: Browser): Promise<string | null> {
    const answer = (await (await this.ask(browser, "/get-session")).json()) as { user: { name: string } } | null;
    return answer && answer.user.name;
  }
}

/** Signs up and out, and checks the session after both. Each request goes to another process. */
export async function visit(sites: Site[], user: string): Promise<void> {
  const [one, two, three] = sites as [Site, Site, Site];
  const browser = await one.signUp(`${user}@example.com`);
  expect(await two.see(browser)).toBe("Ada");
  const before = browser.copy();
  expect((await three.ask(browser, "/sign-out", {})).status).toBe(200);
  expect(await one.see(before)).toBeNull();
}

export const openSites = (open: Open): Site[] => {
  const database = { user: [], session: [], account: [], verification: [] };
  return [0, 1, 2].map((node) => new Site(open(node), database));
};

/** The tests of the storage for better-auth. They run with real nodes and with the in-memory cluster. */
export function betterAuthContract(open: Open): void {
  describe("better-auth", () => {
    let sites: Site[];
    let site: Site;
    let other: Site;
    beforeAll(() => {
      sites = openSites(open);
      [site, other] = sites as [Site, Site];
    });

    test("keeps a login over all processes, until it ends", async () => {
      await visit(sites, "ada");
    });

    test("lists a user's sessions, and ends them all", async () => {
      const browser = await site.signUp("bob@example.com");
      const phone = new Browser();
      await other.ask(phone, "/sign-in/email", { email: "bob@example.com", password });
      expect(await (await site.ask(browser, "/list-sessions")).json()).toHaveLength(2);
      await site.ask(browser, "/revoke-sessions", {});
      expect([await other.see(browser), await other.see(phone)]).toEqual([null, null]);
    });

    test("lists all of several simultaneous logins, and ends all others", async () => {
      const email = "liz@example.com";
      const first = await site.signUp(email);
      const phones = Array.from({ length: 6 }, () => new Browser());
      const logIn = (phone: Browser, i: number): Promise<Response> =>
        sites[i % 3]!.ask(phone, "/sign-in/email", { email, password }, `198.51.100.${i}`);
      const answers = await Promise.all(phones.map(logIn));
      expect(answers.map(({ status }) => status)).toEqual(Array(6).fill(200));
      const listed = async (): Promise<object[]> => (await (await other.ask(first, "/list-sessions")).json()) as object[];
      expect(await listed()).toHaveLength(7);
      await site.ask(first, "/revoke-other-sessions", {});
      expect(await Promise.all(phones.map((phone) => other.see(phone)))).toEqual(Array(6).fill(null));
      expect(await other.see(first)).toBe("Ada");
      expect(await listed()).toHaveLength(1);
    });

    test("keeps a login in the list that comes while the user's only other session ends", async () => {
      const list = `active-sessions-${crypto.randomUUID()}`;
      const entry = (token: string): object => ({ token, expiresAt: Date.now() + 60_000 });
      const [laptop, phone] = [entry("laptop"), entry("phone")];
      await site.storage.set(list, JSON.stringify([laptop]), 60);
      await other.storage.set(list, JSON.stringify([laptop, phone]), 60);
      // better-auth deletes a list instead of storing an empty one. This process does not know the phone's session, so
      // the session must stay in the list.
      await site.storage.delete(list);
      await site.storage.delete("laptop");
      expect(JSON.parse((await other.storage.get(list))!)).toEqual([phone]);
      await site.storage.delete(list);
      await site.storage.delete("phone");
      expect(await other.storage.get(list)).toBeNull();
    });

    test("ends the session that would expire first when a list is full, and not the new login", async () => {
      const list = `active-sessions-${crypto.randomUUID()}`;
      const entry = (i: number, seconds: number): { token: string; expiresAt: number } => ({
        token: `${list.slice(-27)}-${String(i).padStart(4, "0")}`,
        expiresAt: Date.now() + seconds * 1000,
      });
      const full = Array.from({ length: 922 }, (_, i) => entry(i, 600 + i));
      await site.storage.set(list, JSON.stringify(full), 3600);
      const [first, second] = full.map(({ token }) => token) as [string, string];
      for (const token of [first, second]) {
        await site.storage.set(token, JSON.stringify({ session: { token } }), 600);
      }
      const login = entry(922, 60);
      await other.storage.set(list, JSON.stringify([...full, login]), 3600);
      expect(JSON.parse((await site.storage.get(list))!)).toEqual([login, ...full.slice(1)]);
      expect([await site.storage.get(first), await site.storage.get(second)]).toEqual([null, expect.any(String)]);
    });

    test("takes a one-time code once, whichever process is asked", async () => {
      const email = "eve@example.com";
      await site.signUp(email);
      await site.ask(new Browser(), "/request-password-reset", { email, redirectTo: "/" });
      const reset = { token: site.mailed, newPassword: "another password" };
      const answers = await Promise.all(sites.map((each) => each.ask(new Browser(), "/reset-password", reset)));
      expect(answers.map(({ status }) => status).sort()).toEqual([200, 400, 400]);
    });

    test("counts requests over all processes", async () => {
      const body = { email: "nobody@example.com", password: "a guess" };
      const answers = [];
      for (const each of [...sites, ...sites]) {
        answers.push((await each.ask(new Browser(), "/sign-in/email", body, "203.0.113.200")).status);
      }
      expect(answers).toContain(429);
    });

    test("leaves a session dead that ended while a request changed it", async () => {
      const browser = await site.signUp("kim@example.com");
      const token = decodeURIComponent(browser.cookie).split("=")[1]!.split(".")[0]!;
      const session = (await site.storage.get(token))!;
      await other.ask(browser.copy(), "/sign-out", {});
      await site.storage.set(token, session, 3600);
      expect(await site.storage.get(token)).toBeNull();
    });
  });
}
