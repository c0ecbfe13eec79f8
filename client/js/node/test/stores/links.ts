import { HoldfastStore as Auth0Store } from "@holdfast/node/auth0";
import { adoptSessions, holdfastStorage, type HoldfastStorageOptions, withHoldfast } from "@holdfast/node/better-auth";
import { HoldfastStore } from "@holdfast/node/express-session";
import type { SessionData } from "express-session";
import { describe, expect, onTestFinished, test, vi } from "vitest";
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

    test("in express-session sends the device with each write of the session's own request, and with no other", async () => {
      const store = new HoldfastStore({ holdfast: open(0), user: ({ user }) => user, linkSessions: true });
      const [user, day] = [crypto.randomUUID(), 86_400_000];
      const cookie = (days: number) => ({ originalMaxAge: days * day, expires: new Date(Date.now() + days * day) });
      const from = (session: object, ip: string) =>
        Object.defineProperty(session, "req", { value: { ip, headers: { "user-agent": ip } } }) as SessionData;
      const expectDevice = async (ip: string) => expect(await sessionsOf(user)).toMatchObject([{ device: { ip, user_agent: ip } }]);
      const read = async () => (await store.get(user))!;
      await store.set(user, from({ user, ip: "192.0.2.1", cookie: cookie(1) }, "192.0.2.1"));
      await store.set(user, from(Object.assign(await read(), { plan: "pro" }), "192.0.2.2"));
      await expectDevice("192.0.2.2");
      await store.set(user, Object.assign(await read(), { plan: "by a job" }));
      await expectDevice("192.0.2.2");

      // Only the clock moves, so the store extends the session instead of rewriting it.
      const unchanged = from(await read(), "192.0.2.3");
      vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + day / 2 });
      onTestFinished(() => void vi.useRealTimers());
      unchanged.cookie.expires = cookie(1).expires;
      await store.touch(user, unchanged);
      await expectDevice("192.0.2.3");
      await store.touch(user, from({ cookie: cookie(2) }, "192.0.2.4"));
      await expectDevice("192.0.2.4");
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

    test("sends claims and the profile with the next page, keeps them in a move, and drops invalid values", async () => {
      const claims = () => ({ iss: "https://id.example/", sub: "7" });
      const profile = ({ cart }: SessionData) => ({ email: "ada@example.com", name: cart?.at(-1) ?? "Ada Ł" });
      const shops = [{}, { claims }, { claims, profile }].map((options) => new Shop(open(0), { linkSessions: true, ...options }));
      const [plain, withClaims, withProfile, user] = [...(shops as [Shop, Shop, Shop]), crypto.randomUUID()];
      onTestFinished(() => shops.forEach((shop) => shop.close()));
      const browser = await plain.logIn(user);
      await withClaims.see(browser);
      expect(await sessionsOf(user)).toMatchObject([{ auth: { subject: "7" } }]);
      expect((await sessionsOf(user))[0]).not.toHaveProperty("email");
      await withProfile.see(browser);
      await plain.ask(browser, "/login", { user });
      expect(await sessionsOf(user)).toMatchObject([{ email: "ada@example.com", name: "Ada Ł", auth: { subject: "7" } }]);
      for (const item of ["a\nb", "a".repeat(300), "a".repeat(50_000)]) {
        expect((await withProfile.ask(browser, "/cart", { item })).status).toBe(200);
        expect((await sessionsOf(user)).map(({ email, name }) => [email, name])).toEqual([["ada@example.com", undefined]]);
      }
    });

    test("serves the page of an old session for which `profile` throws, and logs that once", async () => {
      const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
      const profile = ({ cart }: SessionData) => ({ name: cart!.join() });
      const [before, after] = [new Shop(open(0), { linkSessions: true }), new Shop(open(0), { linkSessions: true, profile })];
      onTestFinished(() => [before, after].forEach((shop) => shop.close()));
      onTestFinished(() => warn.mockRestore());
      const user = crypto.randomUUID();
      const browser = await before.logIn(user);
      expect((await after.ask(browser, "/login", { user })).status).toBe(200);
      await after.logIn(user);
      expect(await sessionsOf(user)).toHaveLength(2);
      expect(warn.mock.calls.filter(([text]) => String(text).includes("`profile`"))).toHaveLength(1);
    });

    test("in @auth0/nextjs-auth0 sends the profile", async () => {
      const store = new Auth0Store({ holdfast: open(0), secret: "secret", linkSessions: true, profile: ({ user }) => ({ name: user.name }) });
      const [sub, internal] = [crypto.randomUUID(), { sid: "laptop", createdAt: Date.now() / 1000 }];
      await store.set(sub, { user: { sub, name: "Ada" }, tokenSet: { accessToken: "a", expiresAt: 0 }, internal });
      expect(await sessionsOf(sub)).toMatchObject([{ email: null, name: "Ada" }]);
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
      const storage: HoldfastStorageOptions = { holdfast: open(0), namespace: crypto.randomUUID(), secret: "secret", profile: ({ user }) => user };
      const siteWith = (linkSessions: boolean) => new betterAuth.Site(open(0), database, (options) => withHoldfast(options, { ...storage, linkSessions }));
      const [site, early, late] = [siteWith(true), await siteWith(false).signUp("ada@example.com"), new Browser()];
      await site.ask(late, "/sign-in/email", { email: "ada@example.com", password: "correct horse battery staple" });
      const user = database.user[0]!.id;
      expect(await sessionsOf(user)).toMatchObject([{ device: { ip: "192.0.2.1" } }]);
      expect(await adoptSessions({ secondaryStorage: site.storage })).toBe(2);
      expect((await sessionsOf(user)).map(({ email }) => email)).toEqual(["ada@example.com", "ada@example.com"]);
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
