import type { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import type { Request } from "express";
import type { SessionData } from "express-session";
import { AsyncResource } from "node:async_hooks";
import { promisify } from "node:util";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Browser } from "./browser.js";
import { Shop } from "./express-session.js";
import type { Open } from "./open.js";

export const regenerate = ({ session }: Request): Promise<unknown> => promisify(session.regenerate).call(session);
const save = ({ session }: Request): Promise<void> => promisify(session.save).call(session);

/** Runs a function outside any request, as a connection pool may. */
const withoutRequest = AsyncResource.bind((run: () => Promise<unknown>) => run());

/** The tests of logouts that overlap other requests. They run with real nodes and with the in-memory cluster. */
export function renewalContract(open: Open): void {
  describe.each([false, true])("regenerate (saveUninitialized: %j)", (saveUninitialized) => {
    let [shop, ada, bob] = [undefined as unknown as Shop, "", ""];
    let browser: Browser;
    let operator: Holdfast;
    beforeEach(async () => {
      [ada, bob, operator] = [crypto.randomUUID(), crypto.randomUUID(), open(1)];
      shop = new Shop(open(0), { linkSessions: true, saveUninitialized, namespace: ada, login: ({ sid }) => sid });
      browser = await shop.logIn(ada);
      return () => shop.close();
    });
    const idsOf = async (user: string): Promise<string[]> =>
      (await operator.user(user).sessions({ consistency: "strong" })).sessions.map(({ id }) => id);

    const steps: Record<string, (request: Request) => unknown> = {
      regenerate,
      save,
      ada: ({ session }) => (session.user = ada),
      bob: ({ session }) => (session.user = bob),
      guest: ({ session }) => Reflect.deleteProperty(session, "user"),
      cart: ({ session }) => (session.cart = ["tea"]),
      unset: (request) => Object.assign(request, { session: null }),
      destroy: ({ session }) => promisify(session.destroy).call(session),
      "store.destroy": (request) => shop.store.destroy(request.sessionID),
      "store.destroy(other)": (request) => shop.run(new Browser(), () => shop.store.destroy(request.sessionID)),
      "store.destroy(pool)": (request) => withoutRequest(() => shop.store.destroy(request.sessionID)),
      "revokeAll(pool)": () => withoutRequest(() => shop.store.revokeAll(ada)),
      "revokeAll(unnamed)": () => shop.run(new Browser(), () => shop.store.revokeAll(ada)),
      "guest(other)": () => shop.run(browser.copy(), ({ session }) => Reflect.deleteProperty(session, "user")),
      operator: () => operator.user(ada).revokeAll(),
      provider: () => shop.store.deleteByLogoutToken({ sub: ada }),
      revokeAll: () => shop.store.revokeAll(ada),
      "revokeAll(request)": (request) => shop.store.revokeAll(ada, request),
      "revokeAll(other)": () => shop.run(browser.copy(), (other) => shop.store.revokeAll(ada, other)),
    };
    const run = (script: string, from = browser): Promise<Response> =>
      shop.run(from, async (request) => {
        for (const step of script.split(" ")) {
          await steps[step]!(request);
        }
      });

    test.for<[string, "the same session" | "a new session" | "bob" | "nobody"]>([
      ["regenerate ada", "the same session"],
      ["regenerate ada save", "the same session"], // Passport's login
      ["regenerate regenerate ada", "the same session"],
      ["regenerate ada save regenerate ada", "the same session"],
      ["bob regenerate ada", "the same session"],
      ["regenerate bob", "bob"],
      ["regenerate", "nobody"],
      ["regenerate cart", "nobody"],
      ["regenerate unset", "nobody"],
      ["regenerate destroy", "nobody"],
      ["guest save regenerate", "nobody"], // Passport's logout
      ["guest save regenerate ada", "a new session"],
      ["operator regenerate ada", "nobody"],
      ["operator regenerate ada save", "nobody"],
      ["operator regenerate regenerate ada", "nobody"],
      ["operator regenerate cart save ada", "nobody"],
      ["regenerate operator ada", "nobody"],
      ["regenerate operator regenerate ada", "nobody"],
      ["regenerate ada save operator cart", "nobody"],
      ["provider regenerate ada", "nobody"],
      ["operator regenerate bob", "bob"],
      ["regenerate operator bob", "bob"],
      ["revokeAll regenerate ada", "a new session"],
      ["regenerate revokeAll ada", "a new session"],
      ["revokeAll(request) regenerate ada", "a new session"],
      ["regenerate ada revokeAll(request)", "a new session"],
      ["regenerate ada save revokeAll(request)", "a new session"],
      ["revokeAll(request) cart", "nobody"],
      ["store.destroy regenerate ada", "a new session"],
      ["regenerate store.destroy ada", "a new session"],
      ["regenerate ada save store.destroy", "a new session"],
      ["store.destroy(pool) regenerate ada", "a new session"],
      ["revokeAll(pool) regenerate ada", "a new session"],
      ["store.destroy cart", "nobody"],
      ["store.destroy(other) regenerate ada", "nobody"],
      ["revokeAll(unnamed) regenerate ada", "nobody"],
      ["operator store.destroy regenerate ada", "nobody"],
      ["regenerate ada save operator store.destroy cart", "nobody"],
      ["operator regenerate bob save regenerate ada", "nobody"],
      ["operator regenerate ada save bob", "bob"],
      ["guest(other) cart save regenerate ada", "nobody"],
      ["revokeAll(other) regenerate ada", "nobody"],
      ["regenerate revokeAll(other) ada", "nobody"],
    ])("`%s` leaves %s", async ([script, result]) => {
      const [old, before] = [browser.copy(), await idsOf(ada)];
      expect((await run(script)).status).toBe(200);
      const user = { "the same session": ada, "a new session": ada, bob, nobody: undefined }[result];
      expect(Reflect.get(await shop.see(browser), "user")).toBe(user);
      expect(await shop.see(old)).toEqual({});
      expect((await idsOf(ada)).map((id) => id === before[0])).toEqual(user === ada ? [result === "the same session"] : []);
      expect(await idsOf(bob)).toHaveLength(user === bob ? 1 : 0);
    });

    test("an earlier revokeAll spares no later request", async () => {
      await shop.store.revokeAll(ada);
      browser = await shop.logIn(ada);
      await run("operator regenerate ada");
      expect(await shop.see(browser)).toEqual({});
    });

    test("both of two overlapping renewals succeed", async () => {
      const second = browser.copy();
      steps["second"] = () => run("regenerate ada", second);
      await run("second regenerate ada");
      expect([await shop.see(browser), await shop.see(second)]).toEqual([{ user: ada }, { user: ada }]);
    });

    test("a provider's logout finds a login between regenerate and the save", async () => {
      steps["sid"] = ({ session }) => (session.sid = "laptop");
      steps["logout"] = () => shop.store.deleteByLogoutToken({ sid: "laptop" });
      await run("sid");
      await run("regenerate logout ada sid");
      expect(await shop.see(browser)).toEqual({});
    });
  });

  describe("middleware that saves a new object", () => {
    const session = (user?: string, plan?: string): SessionData => ({ user, plan }) as SessionData;
    const newStore = (linkSessions: boolean): HoldfastStore =>
      new HoldfastStore({ holdfast: open(0), namespace: crypto.randomUUID(), user: ({ user }) => user, linkSessions });

    test.for([false, true])("can't undo a logout (linkSessions: %j)", async (linkSessions) => {
      const store = newStore(linkSessions);
      const logouts = [() => store.revokeAll("ada"), (id: string) => store.destroy(id), (id: string) => store.set(id, session())];
      for (const [id, logOut] of Object.entries(logouts)) {
        await store.set(id, session("ada"));
        await store.get(id);
        await store.set(id, session("ada", "pro"));
        expect(await store.get(id)).toEqual({ user: "ada", plan: "pro" });
        await logOut(id);
        await store.get(id);
        await store.set(id, session("ada"));
        expect((await store.get(id))?.user).toBeUndefined();
      }
    });

    test("can reuse the id for a guest, for another user, after `clear`, and five minutes later", async () => {
      const store = newStore(false);
      const later = () => {
        const now = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 300_000);
        onTestFinished(() => now.mockRestore());
      };
      for (const [user, before] of [[undefined], ["bob"], ["ada", () => store.clear()], ["ada", later]] as const) {
        const id = crypto.randomUUID();
        await store.set(id, session("ada"));
        await store.get(id);
        await store.destroy(id);
        await before?.();
        await store.set(id, session(user, "pro"));
        expect(await store.get(id)).toEqual(session(user, "pro"));
      }
    });
  });
}
