import { adoptSessions, holdfastStorage, withHoldfast } from "@holdfast/node/better-auth";
import { HoldfastStore } from "@holdfast/node/express-session";
import type { SessionData } from "express-session";
import { describe, expect, onTestFinished, test } from "vitest";
import * as auth0 from "./auth0.js";
import * as betterAuth from "./better-auth.js";
import { Browser } from "./browser.js";
import { Shop } from "./express-session.js";
import type { Open } from "./open.js";

/** The tests of the option `linkSessions`. They run with real nodes and with the in-memory cluster. */
export function linkContract(open: Open): void {
  const sessionsOf = async (user: string) => (await open(0).user(user).sessions({ consistency: "strong" })).sessions;

  describe("linkSessions", () => {
    test("in express-session survives a process without the option, and ends with its session", async () => {
      const claims = () => ({ iss: "https://id.example/", sub: "7" });
      const [shop, old, user] = [new Shop(open(0), { linkSessions: true, claims }), new Shop(open(1)), `${crypto.randomUUID()} &é`];
      onTestFinished(() => (shop.close(), old.close()));
      const browser = await shop.logIn(user);
      await old.ask(browser, "/cart", { item: "tea" });
      const all = await sessionsOf(user);
      expect(all).toMatchObject([{ store: "express-session", device: { ip: "127.0.0.1" }, auth: { subject: "7" } }]);
      expect(JSON.stringify(all)).not.toContain("tea");
      await open(2).user(user).revokeAll();
      expect(await old.see(browser)).toEqual({});
    });

    test("follows the user of a merged session, and not that of the slower request", async () => {
      const store = new HoldfastStore({ holdfast: open(0), user: ({ user }) => user, linkSessions: true });
      const user = crypto.randomUUID();
      await store.set(user, {} as SessionData);
      for (const [change, count] of [[{ user }, 1], [{ user: undefined }, 0]] as const) {
        const [slow, fast] = [await store.get(user), await store.get(user)];
        await store.set(user, Object.assign(fast!, change));
        await store.set(user, Object.assign(slow!, { plan: `plan ${count}` }));
        expect(await sessionsOf(user)).toHaveLength(count);
      }
    });

    test("in @auth0/nextjs-auth0 has the provider's claims", async () => {
      const [site, user] = [auth0.openSites(open, true)[0]!, crypto.randomUUID()];
      const browser = await site.logIn(user);
      expect(await sessionsOf(user)).toMatchObject([{ auth: { subject: user, issuer: expect.stringContaining("https://") } }]);
      await open(1).user(user).revokeAll();
      expect(await site.see(browser)).toBeNull();
    });

    test("in better-auth covers new and adopted logins", async () => {
      const database = { user: [] as { id: string }[], session: [], account: [], verification: [] };
      const storage = { holdfast: open(0), namespace: crypto.randomUUID(), secret: "secret" };
      const siteWith = (linkSessions: boolean) => new betterAuth.Site(open(0), database, (options) => withHoldfast(options, { ...storage, linkSessions }));
      const [site, early, late] = [siteWith(true), await siteWith(false).signUp("ada@example.com"), new Browser()];
      await site.ask(late, "/sign-in/email", { email: "ada@example.com", password: "correct horse battery staple" });
      const user = database.user[0]!.id;
      expect(await sessionsOf(user)).toMatchObject([{ device: { ip: "192.0.2.1" } }]);
      expect(await adoptSessions({ secondaryStorage: site.storage })).toBe(2);
      expect([await site.see(early), await site.see(late)]).toEqual(["Ada", "Ada"]);
      await open(1).user(user).revokeAll();
      expect([await site.see(early), await site.see(late)]).toEqual([null, null]);
    });

    test("is rejected where a logout wouldn't hold", () => {
      expect(() => new HoldfastStore({ linkSessions: true })).toThrow("needs the option `user`");
      expect(() => holdfastStorage({ linkSessions: true })).toThrow("use `withHoldfast`");
      expect(() => withHoldfast({ session: { storeSessionInDatabase: true } }, { linkSessions: true })).toThrow("remove");
    });
  });
}
