/** Random calls of the HTTP API, for drift.test.ts. */
import { createHash } from "node:crypto";
import type { Issuer } from "../../testing/issuer.js";

type Fields = Record<string, unknown>;

/** A call, in which names such as `<token 2>` stand for values that each cluster chooses itself. Undefined fields aren't sent. */
export interface Call {
  /** The method and the path, as in docs/openapi.yaml. */
  operation: string;
  path: string;
  query?: Fields;
  headers?: Fields;
  body?: Fields | string;
}

/** Returns the number of values of one kind, such as tokens, that the responses have contained so far. */
export type Count = (kind: string) => number;

/**
 * Returns a generator of random calls. Each seed has its own users and namespaces. Durations are whole minutes, so the
 * responses don't depend on timing if the seed's calls finish within 30 seconds.
 */
export function randomCalls(seed: number, issuer: Issuer, count: Count): () => Call {
  let drawn = 0;
  const below = (n: number): number => createHash("sha256").update(`${seed} ${drawn++}`).digest().readUInt32BE() % n;
  const pick = <T>(...all: T[]): T => all[below(all.length)]!;
  const maybe = <T>(...all: T[]): T | undefined => (below(2) ? pick(...all) : undefined);
  const rarely = <T>(...all: T[]): T | undefined => (below(12) ? undefined : pick(...all));
  const recent = (kind: string): string => `<${kind} ${Math.max(0, count(kind) - 1 - pick(0, 0, 0, 1, 1, 2, 3))}>`;

  const now = Math.floor(Date.now() / 1000);
  const user = (): string => `${pick("ada", "ada", "bob")}-${seed}`;
  const sid = (): string => `${pick("phone", "laptop")}-${seed}`;
  const past = (): number => now - 1200 * (1 + below(6));
  const value = (): unknown => pick<unknown>(1, "a", null, [null], { x: 1 }, { x: null, y: 2 });
  const data = (): Fields => ({ [pick("theme", "theme", "cart", "note", "plan", "role.admin")]: value(), theme: rarely(value()) });
  const keys = (): string[] => pick([], ["note"], ["theme", "cart", "theme"], ["plan"]);
  const auth = (): Fields => ({
    ...maybe({ issuer: issuer.name, subject: user(), sid: maybe(sid()) }),
    ...{ method: maybe("password"), acr: rarely("mfa"), amr: rarely(["otp", "pwd"]) },
    time: new Date(1000 * (rarely(now + 1200) ?? past())).toISOString(),
  });
  const start = (): Fields => ({
    ...{ data: maybe(data()), writable_keys: maybe(keys(), undefined) },
    ...maybe<Fields>({ tenant_id: "acme", app: "wiki", email: "ada@example.com", groups: ["b", "a", "b"], name: "Ada" }, { name: "Ada" }),
  });

  const client = { "Holdfast-Client-IP": "127.0.0.1", "Holdfast-Client-User-Agent": "test" };
  const key = (): Fields => ({ Authorization: "Bearer <key 0>", ...client });
  const backend = (): Fields => ({ ...key(), "Holdfast-Session": recent("token") });
  const forwarded = (): Fields => ({ ...backend(), "Holdfast-Authority": "session" });
  const browser = (): Fields => ({ Authorization: `Session ${recent("token")}` });
  const login = (): Fields => {
    const claims = { iat: now - 20, auth_time: maybe(past()), sid: maybe(sid()), acr: rarely("mfa"), amr: rarely(["otp"]) };
    return { Authorization: `Bearer ${issuer.login(user(), claims)}` };
  };
  const newLogin = (): Fields => ({ ...login(), "Holdfast-Session": recent("token") });
  const visitor = [backend, forwarded, browser];

  const call = (operation: string, usual: (() => Fields)[], rest: Partial<Call> = {}): Call => {
    const caller = rarely(key, ...visitor, login, () => ({})) ?? pick(...usual);
    const names: Fields = { id: recent("id"), namespace: `${pick("plain", "linked", "linked")}-${seed}`, key: pick("a", "b", "c%2Fd") };
    const path = operation.split(" ")[1]!.replace(/\{(\w+)\}/g, (_, name: string) => String(names[name]));
    return { operation, path, ...rest, headers: { ...caller(), ...rest.headers } };
  };
  const limit = (): number | undefined => rarely(0, 5000) ?? maybe(1, 2);
  const version = (): Fields => ({ "If-Match": rarely('"1"', '"2"', "*", `"9", "${recent("id")}.1"`) });
  const ifItem = (): Fields => maybe({}, {}, { "If-Match": "*" }, { "If-Match": recent("etag") }) ?? {};
  const lasting = (): Fields => ({ ...ifItem(), "Holdfast-TTL": rarely(0) ?? pick(1200, 3600) });
  const owned = (): Partial<Call> => ({
    query: { owner: maybe(user(), undefined) },
    headers: { "Holdfast-Owner": pick(user(), user(), undefined), ...lasting(), ...maybe({}, { "If-None-Match": "*" }) },
  });

  const create = (): Call => {
    const times = { idle_timeout: maybe("20m", "40m", "1h20m"), absolute_timeout: rarely("soon", "500d") ?? maybe("40m", "2h", "2d") };
    const choices = { auth: maybe(auth()), carry: rarely(keys()), remember: rarely(true, false) };
    const body = { user_id: pick(user(), user(), undefined), ...start(), ...times, ...choices };
    const small = { data: maybe(data()), carry: maybe(keys()), user_id: maybe(user()) };
    return call("POST /api/sessions/create/", [key, key, key, backend, forwarded, login], { body: pick<Fields>(body, small) });
  };
  const put = (): Call => {
    const one = call("PUT /api/items/{namespace}/{key}/", [key], { ...owned(), body: pick("7", "text", "") });
    const provider = maybe(`&iss=${issuer.name}&sub=${user()}&sid=${sid()}`) ?? "";
    const moved = maybe(`&replaces=${pick("a", "b")}${maybe(`&session=${recent("link")}`) ?? ""}`) ?? "";
    const link = `user=${user()}${provider}${rarely("&email=ada@example.com", "&name=Ada") ?? ""}${moved}`;
    const headers = { "Content-Type": maybe("text/plain"), "Holdfast-Login": one.path.includes("linked") ? maybe(link, link) : undefined };
    return { ...one, headers: { ...one.headers, ...headers } };
  };
  const putMany = (): Call => {
    const item = (key: string): Fields => ({ key, value: "Nw==", ttl: 1200, owner: maybe(user()), content_type: maybe("text/plain") });
    const headers = maybe({ "If-Match": "*" }, { "If-None-Match": "*" }) ?? {};
    return call("POST /api/items/{namespace}/", [key], { headers, body: { items: [item("a"), item(rarely("a") ?? "b")] } });
  };
  const deleteMany = (): Call => {
    const one = call("DELETE /api/items/{namespace}/", [key]);
    // After all=true, a node ends the linked sessions in the background.
    const all = one.path.includes("plain") ? maybe({ all: true }, { all: true, owner: rarely(user()) }) : undefined;
    return { ...one, query: all ?? { owner: rarely("") ?? user() } };
  };
  const providerLogout = (): Call => {
    const claims = { iat: now - 10, ...pick({ sub: user() }, { sid: sid() }, { sub: user(), sid: sid() }) };
    const headers = { "Content-Type": "application/x-www-form-urlencoded" };
    return call("POST /api/backchannel-logout/", [key], { headers, body: `logout_token=${issuer.logout(claims)}` });
  };
  const impersonate = (): Call => {
    const body = { user_id: pick(user(), `eve-${seed}`), reason: rarely("") ?? "ticket", lifetime: rarely("2h") ?? maybe("20m"), ...start() };
    return call("POST /api/sessions/impersonate/", [backend, backend, forwarded], { body });
  };
  const patch = (): Call => call("PATCH /api/sessions/current/", visitor, { headers: version(), body: data() });

  const ofSessions = [
    ...[create, create, create, create, patch, patch, impersonate, impersonate],
    () => call("GET /api/sessions/current/", visitor, { headers: { "Holdfast-Touch": maybe("no") } }),
    () => call("DELETE /api/sessions/current/", visitor),
    () => call("POST /api/sessions/refresh/", visitor, { body: { rotate: maybe(true) } }),
    () => call("POST /api/sessions/step-up/", [backend], { body: { auth: rarely({}) ?? auth() } }),
    () => call("POST /api/sessions/step-up/", [newLogin]),
    () => call("PATCH /api/sessions/", [key, backend, forwarded], { query: { user_id: rarely("") ?? user() }, body: data() }),
    () => call("PATCH /api/sessions/by-id/{id}/", [key], { headers: version(), body: data() }),
    () => call("PATCH /api/sessions/by-id/{id}/", visitor, { headers: version(), body: rarely(data()) ?? { label: pick("work", null) } }),
    () => call("POST /api/introspect/", [key], { body: { tokens: [recent("token"), "none"], touch: maybe(true) } }),
    () => call("POST /api/tokens/", visitor, {
      body: { audience: rarely("") ?? "orders", lifetime: rarely("1h") ?? maybe("2m"), claims: maybe(["plan"], ["role.admin"], ["theme"]) },
    }),
    () => call("PUT /api/sessions/current/provider-tokens/", [backend], { body: { access_token: rarely("") ?? "a", expires_in: maybe(3600) } }),
    () => call("POST /api/sessions/current/access-token/", [backend]),
    () => call("GET /api/sessions/events/", visitor, { query: { limit: limit() } }),
  ];
  const ofItems = [
    ...[put, put, put, put, put, put, put, put, putMany, deleteMany, deleteMany],
    () => call("GET /api/items/{namespace}/", [key], { query: { owner: maybe(user()), values: maybe(true), limit: limit() } }),
    () => call("GET /api/items/{namespace}/{key}/", [key], { headers: { "Holdfast-Touch": maybe("yes", "no") } }),
    () => call("DELETE /api/items/{namespace}/{key}/", [key], { headers: ifItem() }),
    () => call("POST /api/items/{namespace}/{key}/touch/", [key], { headers: lasting() }),
    () => call("POST /api/items/{namespace}/{key}/take/", [key], { headers: ifItem() }),
    () => call("POST /api/items/{namespace}/{key}/increment/", [key], { ...owned(), body: { by: maybe(-2, 0, 5) } }),
  ];
  const erase = (): Call =>
    call("POST /api/users/erase/", [key], { body: { user_id: user(), owners: maybe([], [user()]) } });
  const all = [
    ...(seed % 3 ? ofSessions : ofItems), // fewer kinds of calls meet each other more often
    providerLogout,
    ...(seed % 50 > 40 ? [erase] : []), // only a few seeds, because a node takes a second for each
    () => call("POST /api/sessions/invalidate-all/", [key, login, ...visitor], {
      query: { wait: maybe("all") },
      body: { user_id: maybe(user()), keep_current: maybe(true) },
    }),
    () => call("GET /api/sessions/", [key, login, ...visitor], { query: { user_id: maybe(user()), limit: limit() } }),
    () => call("GET /api/sessions/by-id/{id}/", [key, ...visitor]),
    () => call("DELETE /api/sessions/by-id/{id}/", [key, ...visitor]),
    () => call("GET /api/events/", [key], {
      query: { ...pick<Fields>({ user_id: user() }, { session_id: recent("id") }), type: rarely("revoked"), limit: limit() },
    }),
    () => call("GET /api/history/", [key, ...visitor], { query: { user_id: maybe(user()), limit: limit() } }),
    () => call("GET /api/stats/", [key]),
  ];

  let last: Call | undefined;
  return () => {
    if (last && below(12) === 0) {
      return pick(last, { ...last, headers: { ...last.headers, "Idempotency-Key": undefined } }); // a retry, or a double click
    }
    last = (count("token") < 2 ? create : pick(...all))();
    last.headers!["Idempotency-Key"] = last.operation.startsWith("GET") ? undefined : `${seed}-${drawn}`;
    return last;
  };
}
