import type { Holdfast, UserSession } from "@holdfast/node";
import { HoldfastError, SessionInvalidError, VersionConflictError } from "@holdfast/node";
import { beforeAll, describe, expect, test } from "vitest";
import type { Issuer } from "../../testing/issuer.js";

/** A client of the cluster under test, and the issuer whose logins the cluster accepts. */
export interface Subject {
  holdfast: Holdfast;
  issuer: Issuer;
}

/** Returns the id of a user that no other test uses. */
const somebody = (): string => `user|${crypto.randomUUID()}`;

const refusal = (code: string) => expect.objectContaining({ code }) as HoldfastError;

/** The tests of the client. They run with real nodes and with the in-memory cluster, which must behave alike. */
export function contract(open: () => Promise<Subject>): void {
  let holdfast: Holdfast;
  let issuer: Issuer;
  beforeAll(async () => {
    ({ holdfast, issuer } = await open());
  });

  async function logIn(
    user = somebody(),
    data: object = {},
  ): Promise<UserSession & { token: string; id: string; user: string }> {
    const { token, session } = await holdfast.create({ user_id: user, data });
    return Object.assign(holdfast.session(token), { token, id: session.id, user });
  }

  describe("a session", () => {
    test("is created with all that it is given, and read by its token", async () => {
      const user = somebody();
      const { token, session, index } = await holdfast.create(
        {
          user_id: user,
          tenant_id: "acme",
          data: { plan: "free" },
          idle_timeout: "30m",
          absolute_timeout: "2h",
          auth: { method: "password" },
        },
        { ip: "192.0.2.7", userAgent: "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0" },
      );
      expect(token).toMatch(/^hfs_/);
      expect(index).toMatch(/^[0-9a-f]{16}\.\d+$/);
      expect(session).toMatchObject({
        user_id: user,
        tenant_id: "acme",
        data: { plan: "free" },
        version: 1,
        is_current: true,
        auth: { issuer: null, subject: null, method: "password", time: null },
        device: { ip: "192.0.2.7", first_ip: "192.0.2.7", label: null },
      });
      expect(session.expires_in).toBeGreaterThan(1790);
      expect(Date.parse(session.absolute_expires_at) - Date.parse(session.created_at)).toBe(7_200_000);
      const read = await holdfast.session(token).get({ touch: false });
      expect(Object.keys(read!).sort()).toEqual(Object.keys(session).sort());
      expect(read).toMatchObject({ id: session.id, data: { plan: "free" } });
    });

    test("is changed by merge patches, each of which makes a version", async () => {
      const session = await logIn(somebody(), { plan: "free", needs: { onboarding: true, email: true }, tags: ["a"] });
      const changed = await session.update({ plan: "pro", needs: { onboarding: null }, tags: ["b", "c"], gone: null });
      expect(changed).toMatchObject({ version: 2, data: { plan: "pro", needs: { email: true }, tags: ["b", "c"] } });
      expect(changed.data).not.toHaveProperty("gone");
      expect((await session.get())!.data).toEqual(changed.data);
    });

    test("may have keys that every object has", async () => {
      const data = JSON.parse('{"constructor":"Ferrari","toString":1,"__proto__":{"a":1}}') as object;
      const session = await logIn(somebody(), data);
      const changed = await session.update(JSON.parse('{"valueOf":2,"toString":null,"__proto__":{"b":2}}') as object);
      expect(Object.entries(changed.data).sort()).toEqual([
        ["__proto__", { a: 1, b: 2 }],
        ["constructor", "Ferrari"],
        ["valueOf", 2],
      ]);
    });

    test("is given half an emoji as U+FFFD, wherever a text was cut", async () => {
      const cut = "Ada 🎉".slice(0, 5);
      const session = await logIn(`${somebody()} ${cut}`, { name: cut, whole: "🎉", [cut]: "\\ud83c" });
      const data = { name: "Ada \ufffd", whole: "🎉", "Ada \ufffd": "\\ud83c" };
      expect(await session.get()).toMatchObject({ user_id: session.user.replace("\ud83c", "\ufffd"), data });
      expect(await session.update({ name: [cut] })).toMatchObject({ data: { ...data, name: ["Ada \ufffd"] } });
      expect(await session.device(session.id).rename(cut)).toMatchObject({ device: { label: "Ada \ufffd" } });
      expect((await holdfast.user(session.user).sessions()).sessions).toHaveLength(1);
      const items = holdfast.items("emoji");
      await items.set(session.user, cut, { ttl: 60 });
      expect((await items.take(session.user))?.text()).toBe("Ada \ufffd");
    });

    test("refuses a patch for another version", async () => {
      const session = await logIn();
      await session.update({ n: 1 }, { ifMatch: 1 });
      await expect(session.update({ n: 2 }, { ifMatch: 1 })).rejects.toThrow(VersionConflictError);
      expect((await session.get())!.data).toEqual({ n: 1 });
    });

    test("is over after a log out, which may be repeated", async () => {
      const session = await logIn();
      await session.revoke();
      await session.revoke();
      expect(await session.get()).toBeNull();
      await expect(session.update({ n: 1 })).rejects.toThrow(SessionInvalidError);
    });

    test("does not open protected or unlisted keys to what a browser wrote", async () => {
      const { token } = await logIn();
      const browser = holdfast.session(token, { authority: "session" });
      await expect(browser.update({ subscription_plan: "pro" })).rejects.toEqual(refusal("protected_key"));
      await expect(browser.update({ role: "admin" })).rejects.toEqual(refusal("protected_key"));
      expect((await browser.update({ theme: "dark" })).data).toEqual({ theme: "dark" });
      expect((await holdfast.session(token).update({ subscription_plan: "pro" })).data).toEqual({
        theme: "dark",
        subscription_plan: "pro",
      });
    });

    test.for(["", "hfs_", "a b\nc", "é", `hfs_${crypto.randomUUID()}.${"A".repeat(43)}`])(
      "is not opened by %j",
      async (token) => {
        const nobody = holdfast.session(token);
        expect(await nobody.get()).toBeNull();
        await nobody.revoke();
        // An invalid token must be sent too: without it, the request would have the rights of the service key.
        await expect(nobody.device((await logIn()).id).revoke()).rejects.toThrow(SessionInvalidError);
      },
    );

    test("keeps a token that is young when it is refreshed", async () => {
      const session = await logIn();
      const refreshed = await session.refresh({ rotate: true });
      expect(refreshed.token).toBeUndefined();
      expect(refreshed.session.id).toBe(session.id);
    });

    test("takes named data along from the anonymous one that it replaces", async () => {
      const anonymous = await holdfast.create({ data: { cart: ["book"], other: 1 } });
      expect(anonymous.session.user_id).toBeNull();
      const { session } = await holdfast.create(
        { user_id: somebody(), data: { n: 1 }, carry: ["cart"] },
        { replaces: anonymous.token },
      );
      expect(session.data).toEqual({ cart: ["book"], n: 1 });
      expect(await holdfast.session(anonymous.token).get()).toBeNull();
    });

    test("ends when another user logs in with the same browser", async () => {
      const before = await logIn();
      const user = somebody();
      const { session } = await holdfast.create({ user_id: user }, { replaces: before.token });
      expect(session.user_id).toBe(user);
      expect(await holdfast.session(before.token).get()).toBeNull();
    });

    test("is created by a login JWT, until its user is logged out everywhere", async () => {
      const user = somebody();
      const login = holdfast.login(issuer.login(user));
      const { session } = await login.create({ data: { n: 1 } });
      expect(session).toMatchObject({
        user_id: user,
        data: { n: 1 },
        auth: { issuer: issuer.name, subject: user, method: "jwt" },
      });
      expect((await login.sessions()).sessions.map(({ id }) => id)).toEqual([session.id]);
      expect(await login.revokeAll()).toMatchObject({ revoked: 1 });
      await expect(login.create()).rejects.toEqual(refusal("login_invalid"));
      const now = Math.floor(Date.now() / 1000);
      const renewed = issuer.login(user, { iat: now + 5, auth_time: now - 60 }); // with a refresh token
      await expect(holdfast.login(renewed).create()).rejects.toEqual(refusal("login_invalid"));
    });
  });

  describe("a user", () => {
    test("sees all sessions, the newest first and a page at a time", async () => {
      const user = somebody();
      const [first, second, third] = [await logIn(user), await logIn(user), await logIn(user)];
      const page = await second.list({ limit: 2 });
      expect(page.sessions.map(({ id, is_current }) => [id, is_current])).toEqual([
        [third.id, false],
        [second.id, true],
      ]);
      const rest = await second.list({ limit: 2, cursor: page.next });
      expect(rest.sessions.map(({ id }) => id)).toEqual([first.id]);
      expect(rest.next).toBeUndefined();
    });

    test("names and ends one's own devices, and nobody else's", async () => {
      const user = somebody();
      const [here, there, stranger] = [await logIn(user), await logIn(user), await logIn()];
      expect((await here.device(there.id).rename("My telephone")).device.label).toBe("My telephone");
      expect((await here.device(there.id).get())!.device.label).toBe("My telephone");
      await here.device(there.id).revoke();
      expect(await there.get()).toBeNull();
      expect(await here.device(stranger.id).get()).toBeNull();
      await expect(here.device(stranger.id).revoke()).rejects.toEqual(refusal("not_found"));
      await expect(here.device("../current").revoke()).rejects.toEqual(refusal("not_found"));
      expect(await stranger.get()).not.toBeNull();
    });

    test("is logged out everywhere, or everywhere else", async () => {
      const user = somebody();
      const [here, there] = [await logIn(user), await logIn(user)];
      expect(await here.revokeAll({ keepCurrent: true })).toMatchObject({ revoked: 1 });
      expect([await here.get(), await there.get()]).toEqual([expect.anything(), null]);
      expect((await here.revokeAll({ wait: "all" })).missing).toEqual([]);
      expect(await here.get()).toBeNull();
    });

    test("is changed in all sessions by a service that has no token", async () => {
      const user = somebody();
      const [one, other] = [await logIn(user), await logIn(user)];
      expect(await holdfast.user(user).update({ plan: "pro" })).toMatchObject({ updated: 2 });
      expect([await one.get(), await other.get()]).toMatchObject([
        { data: { plan: "pro" } },
        { data: { plan: "pro" } },
      ]);
      expect((await holdfast.byId(one.id).update({ plan: "free" }, { ifMatch: 2 })).data).toEqual({ plan: "free" });
      expect((await holdfast.user(user).sessions()).sessions.map(({ data }) => data["plan"])).toEqual(["pro", "free"]);
      await holdfast.byId(one.id).revoke();
      expect(await holdfast.byId(one.id).get()).toBeNull();
      expect(await holdfast.user(user).revokeAll()).toMatchObject({ revoked: 1 });
    });

    test("is erased by a service", async () => {
      const [user, drafts] = [somebody(), holdfast.items("drafts")];
      const [own, other] = [await logIn(user), await logIn(somebody())];
      await drafts.set(user, "text", { ttl: 60, owner: user });
      await holdfast.user(user).erase();
      expect([await own.get(), await drafts.get(user)]).toEqual([null, null]);
      expect((await holdfast.history({ userId: user })).events).toEqual([]);
      expect(await other.get()).not.toBeNull();
    });

    test("is logged out by the identity provider", async () => {
      const user = somebody();
      const { token } = await holdfast.login(issuer.login(user)).create();
      expect(await holdfast.backchannelLogout(issuer.logout({ sub: user }))).toMatchObject({ revoked: 1 });
      expect(await holdfast.session(token).get()).toBeNull();
    });

    test("without a sid ends with any logout of its user at the identity provider", async () => {
      const user = somebody();
      const { token } = await holdfast.login(issuer.login(user)).create();
      await holdfast.login(issuer.login(user, { sid: somebody() })).create();
      const logout = issuer.logout({ sub: user, sid: somebody() });
      expect(await holdfast.backchannelLogout(logout)).toMatchObject({ revoked: 1 });
      expect(await holdfast.session(token).get()).toBeNull();
    });
  });

  describe("a write", () => {
    test("is made once for each idempotency key", async () => {
      const session = await logIn();
      const idempotencyKey = crypto.randomUUID();
      await session.update({ n: 1 }, { idempotencyKey });
      expect((await session.update({ n: 1 }, { idempotencyKey })).version).toBe(2);
      await expect(session.update({ n: 2 }, { idempotencyKey })).rejects.toEqual(refusal("idempotency_conflict"));
    });

    test("that creates a session makes one, and returns the same token", async () => {
      const user = somebody();
      const idempotencyKey = crypto.randomUUID();
      const lost = await holdfast.create({ user_id: user }, { idempotencyKey });
      const { token } = await holdfast.create({ user_id: user }, { idempotencyKey });
      expect(token).toBe(lost.token);
      expect((await holdfast.session(token).list()).sessions).toHaveLength(1);
    });

    test("is not sent once its signal has aborted", async () => {
      const session = await logIn();
      await expect(session.update({ n: 1 }, { signal: AbortSignal.abort(new Error("enough")) })).rejects.toThrow(
        "enough",
      );
      expect((await session.get())!.version).toBe(1);
    });
  });

  describe("events", () => {
    test("go on behind the last one that was read, until the session is over", async () => {
      const session = await logIn();
      const { events } = await session.history();
      expect(events.map(({ type, session_id }) => [type, session_id])).toEqual([["created", session.id]]);
      await session.update({ n: 1 });
      const seen: string[] = [];
      for await (const event of session.events({ lastEventId: events[0]!.id })) {
        seen.push(event.type);
        await (event.type === "updated" ? session.refresh() : session.revoke());
      }
      expect(seen).toEqual(["updated", "refreshed", "revoked"]);
    });

    test("miss nothing that has happened since the session was read", async () => {
      const { token } = await logIn();
      const session = holdfast.session(token);
      await session.get();
      await holdfast.session(token).update({ n: 1 });
      for await (const event of session.events()) {
        expect(event).toMatchObject({ type: "updated", version: 2 });
        break;
      }
    });

    test("of a session that is over are none", async () => {
      const session = await logIn();
      await session.revoke();
      for await (const event of session.events()) {
        expect.unreachable(event.type);
      }
    });

    test("of all users are for services, which stop when they like", async () => {
      const { user, id } = await logIn();
      const stop = new AbortController();
      const [created] = (await holdfast.history({ userId: user, type: "created" })).events;
      expect(created).toMatchObject({ session_id: id, user_id: user });
      await holdfast.user(user).update({ n: 1 });
      for await (const event of holdfast.events({ userId: user, lastEventId: created!.id, signal: stop.signal })) {
        expect(event).toMatchObject({ type: "updated", session_id: id, version: 2 });
        stop.abort();
      }
    });
  });

  describe("a service", () => {
    test("asks for many tokens at once", async () => {
      const session = await logIn();
      const [live, dead] = await holdfast.introspect([session.token, "hfs_nothing"]);
      expect(live).toMatchObject({ active: true, session: { id: session.id } });
      expect(dead).toEqual({ active: false });
    });

    test("a logout rejects a tenant instead of ignoring it", async () => {
      const options: object = { tenantId: "acme" };
      const { id, revoke, get } = await logIn();
      for (const logOut of [
        () => holdfast.user("ada").revokeAll(options),
        () => holdfast.user("ada", options).revokeAll(),
        () => holdfast.user("ada").erase(options),
        () => holdfast.byId(id).revoke(options),
        () => holdfast.byId(id, options).revoke(),
      ]) {
        await expect(logOut()).rejects.toMatchObject({ code: "invalid_request" });
      }
      await revoke(options); // a token's own logout can't hit anybody else
      expect(await get()).toBeNull();
    });

    test.for([undefined, null, ""])("reaches nothing with %j in place of a user, an owner, or a token", async (missing) => {
      const { id } = await logIn();
      const items = holdfast.items("missing");
      await items.set("unowned", "1", { ttl: 60 });
      const none = missing as string;
      const user = holdfast.user(none);
      const calls: Promise<unknown>[] = [user.sessions(), user.update({ n: 1 }), user.revokeAll(), items.deleteOwned(none)];
      calls.push(items.keys({ owner: none }));
      for (const name of ["userId", "sessionId", ...(missing === undefined ? [] : ["type"])]) {
        calls.push(holdfast.history({ [name]: none }));
        expect(() => holdfast.events({ [name]: none })).toThrow("must be a string");
      }
      const codes = (all: Promise<unknown>[]) => Promise.all(all.map((call) => call.catch((error: HoldfastError) => error.code)));
      expect(await codes(calls)).toEqual(calls.map(() => "invalid_request"));
      const guest = holdfast.session(none);
      expect(await codes([guest.list(), guest.history(), guest.revokeAll(), guest.device(id).revoke()])).toEqual(
        Array(4).fill("session_invalid"),
      );
    });

    test("counts sessions", async () => {
      const before = await holdfast.stats();
      await logIn();
      const after = await holdfast.stats();
      expect([after.sessions - before.sessions, after.users - before.users, after.created - before.created]).toEqual([
        1, 1, 1,
      ]);
    });
  });
}
