import type { Holdfast } from "@holdfast/node";
import type { Verifier } from "@holdfast/node/tokens";
import { beforeAll, describe, expect, test, vi } from "vitest";
import type { Issuer } from "../../testing/issuer.js";

/** A client of the cluster under test, the issuer of its logins, and a verifier for the audience "orders". */
export interface Subject {
  holdfast: Holdfast;
  issuer: Issuer;
  verifier: Verifier;
}

const somebody = (): string => `user|${crypto.randomUUID()}`;
const refusal = (code: string) => expect.objectContaining({ code }) as Error;
const ago = (seconds: number): string => new Date(Date.now() - seconds * 1000).toISOString();

/** More tests of the client, which run with real nodes and with the in-memory cluster. */
export function stepUpContract(open: () => Promise<Subject>): void {
  let holdfast: Holdfast;
  let issuer: Issuer;
  let verifier: Verifier;
  beforeAll(async () => {
    ({ holdfast, issuer, verifier } = await open());
    // A new cluster stores these values some seconds after its start, when it knows that all members can.
    const stores = async () => (await holdfast.create({ auth: { acr: "aal2" } })).session.auth.acr === "aal2";
    await vi.waitUntil(stores, { timeout: 30_000, interval: 100 });
  }, 60_000);

  describe("a new login", () => {
    test("gives the session a new token, and the old one shows the old login", async () => {
      const auth = { method: "password", time: ago(3600), amr: ["pwd"] };
      const { token, session } = await holdfast.create({ user_id: somebody(), data: { cart: 1 }, auth });
      expect(session.auth).toMatchObject({ amr: ["pwd"], time: auth.time });
      expect(session.auth).not.toHaveProperty("acr");
      const mine = holdfast.session(token);
      const stepped = await mine.stepUp({ method: "passkey", time: ago(1), acr: "aal2", amr: ["pwd", "hwk"] });
      expect(stepped.token).not.toBe(token);
      expect(stepped.session).toMatchObject({
        ...{ id: session.id, data: { cart: 1 }, absolute_expires_at: session.absolute_expires_at },
        auth: { method: "passkey", acr: "aal2", amr: ["pwd", "hwk"] },
      });
      for (const each of [mine, holdfast.session(stepped.token)]) {
        expect(await each.get()).toMatchObject({ auth: { acr: "aal2" } });
      }
      const old = holdfast.session(token);
      expect(await old.get()).toMatchObject({ auth: { method: "password", amr: ["pwd"], time: auth.time } });
      expect((await old.refresh({ rotate: true })).token).toBeUndefined();
    });

    test("has no time if its JWT doesn't say when the user authenticated", async () => {
      const { session } = await holdfast.login(issuer.login(somebody())).create();
      expect(session.auth.time).toBeNull();
    });

    test("is newer than the last one, and of the same user", async () => {
      const user = somebody();
      const { token } = await holdfast.create({ user_id: user, auth: { time: ago(60) } });
      await expect(holdfast.session(token).stepUp({ time: ago(61) })).rejects.toEqual(refusal("login_invalid"));
      const login = (subject: string, claims: object) => holdfast.login(issuer.login(subject, claims));
      const now = Math.floor(Date.now() / 1000);
      await expect(login(somebody(), { auth_time: now }).stepUp(token)).rejects.toEqual(refusal("login_invalid"));
      await expect(login(user, {}).stepUp(token)).rejects.toEqual(refusal("login_invalid"));
      const stepped = await login(user, { auth_time: now, acr: "aal2", amr: ["pwd", "otp"] }).stepUp(token);
      expect(await holdfast.session(stepped.token).get()).toMatchObject({ auth: { acr: "aal2", amr: ["pwd", "otp"] } });
    });
  });

  describe("staff who acts for a user", () => {
    const act = async () => {
      const [grace, ada] = [somebody(), somebody()];
      const staff = await holdfast.create({ user_id: grace });
      const request = { user_id: ada, reason: "ticket 7", data: { plan: "pro" }, lifetime: "20m" };
      const acting = await holdfast.session(staff.token).impersonate(request);
      return { grace, ada, staff: holdfast.session(staff.token), staffId: staff.session.id, acting };
    };

    test("has a session that names them, and ends with their own", async () => {
      const { grace, ada, staff, staffId, acting } = await act();
      expect(acting.session).toMatchObject({
        ...{ user_id: ada, data: { plan: "pro" } },
        act: { sub: grace, sid: staffId, reason: "ticket 7" },
      });
      expect(acting.session.expires_in).toBeLessThanOrEqual(1200);
      const mine = holdfast.session(acting.token);
      const [created] = (await holdfast.history({ userId: ada })).events;
      expect(created).toMatchObject({ type: "created", act: { sub: grace } });
      expect((await staff.get())!.act).toBeUndefined();
      await staff.revoke();
      await expect.poll(() => mine.get()).toBeNull();
    });

    test("may not do what only the user may", async () => {
      const { ada, acting } = await act();
      const mine = holdfast.session(acting.token);
      const own = await holdfast.create({ user_id: ada });
      await expect(mine.stepUp({ time: ago(0) })).rejects.toEqual(refusal("impersonated"));
      await expect(mine.impersonate({ user_id: somebody(), reason: "x" })).rejects.toEqual(refusal("impersonated"));
      await expect(mine.device(own.session.id).revoke()).rejects.toEqual(refusal("impersonated"));
      await expect(mine.revokeAll()).rejects.toEqual(refusal("impersonated"));
      await expect(mine.update({ subscription_plan: "pro" })).rejects.toEqual(refusal("impersonated"));
      expect((await mine.update({ theme: "dark" })).data).toMatchObject({ theme: "dark" });
      await holdfast.user(ada).revokeAll();
      expect(await mine.get()).toBeNull();
    });
  });

  describe("a session for forward authentication", () => {
    test("has a profile, and provider tokens that end with it", async () => {
      const made = await holdfast.create({ user_id: somebody(), app: "wiki", name: "ada", groups: ["staff", "admins"] });
      expect(made.session).toMatchObject({ app: "wiki", email: null, name: "ada", groups: ["admins", "staff"] });
      const session = holdfast.session(made.token);
      await expect(session.accessToken()).rejects.toMatchObject({ code: "no_provider_tokens" });
      const response = { access_token: "access", expires_in: 3600, refresh_expires_in: 1800, token_type: "Bearer" };
      await session.setProviderTokens(response);
      expect(await session.accessToken()).toBe("access");
      await session.revoke();
      await expect(session.accessToken()).rejects.toMatchObject({ code: "session_invalid" });
    });
  });

  describe("a short token", () => {
    test("tells another service who the user is", async () => {
      const user = somebody();
      const time = ago(60);
      const { token, session } = await holdfast.create({
        ...{ user_id: user, tenant_id: "acme", data: { subscription_plan: "pro", theme: "dark" } },
        auth: { time, acr: "aal2", amr: ["pwd", "otp"] },
      });
      const request = { audience: "orders", claims: ["subscription_plan"], lifetime: "1 min" };
      const short = await holdfast.session(token).shortToken(request);
      expect(short.expires_in).toBe(60);
      expect(await verifier.verify(short.token)).toMatchObject({
        ...{ iss: "holdfast", aud: "orders", sub: user, sid: session.id, tenant_id: "acme" },
        ...{ acr: "aal2", amr: ["pwd", "otp"], auth_time: Math.floor(Date.parse(time) / 1000) },
        data: { subscription_plan: "pro" },
      });
      const other = await holdfast.session(token).shortToken({ audience: "invoices" });
      await expect(verifier.verify(other.token)).rejects.toEqual(refusal("token_invalid"));
      const open = holdfast.session(token).shortToken({ audience: "orders", claims: ["theme"] });
      await expect(open, "users can change this key").rejects.toEqual(refusal("invalid_request"));
    });

    test("is kept by its source, and replaced after a change", async () => {
      const { token } = await holdfast.create({ user_id: somebody(), data: { subscription_plan: "free" } });
      const source = holdfast.tokenSource({ audience: "orders", claims: ["subscription_plan"] });
      const first = await source.token(token);
      expect(await source.token(token)).toBe(first);
      await holdfast.session(token).update({ subscription_plan: "pro" });
      expect((await verifier.verify(await source.token(token))).data).toEqual({ subscription_plan: "pro" });
      await holdfast.session(token).revoke();
      await expect(source.token(token)).rejects.toEqual(refusal("session_invalid"));
    });
  });
}
