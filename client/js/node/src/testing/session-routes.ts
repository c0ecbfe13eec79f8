import type { CreateSession } from "../types.js";
import { authOf, type Call, claims } from "./call.js";
import type { Fields } from "./fields.js";
import { matches } from "./items.js";
import { forbidden, invalid, notFound, versionConflict } from "./refusal.js";
import { page, type Reply, type Route, type State, withSession } from "./route.js";
import { type Claims, duration, type Kept, timeouts, usualAbsolute, usualIdle } from "./sessions.js";

/** The routes for sessions, as in docs/openapi.yaml. */
export class SessionRoutes {
  readonly #log: State["log"];
  readonly #sessions: State["sessions"];
  readonly #items: State["items"];
  readonly #fields: Fields;
  readonly #usedLogoutTokens = new Set<string>();

  constructor({ log, sessions, items }: State, fields: Fields) {
    this.#log = log;
    this.#sessions = sessions;
    this.#items = items;
    this.#fields = fields;
  }

  routes(): Route[] {
    return [
      ["POST", "/api/sessions/create", (call) => this.#create(call)],
      ["GET", "/api/sessions/current", (call) => this.#read(call)],
      ["PATCH", "/api/sessions/current", (call) => this.#patch(call)],
      ["DELETE", "/api/sessions/current", (call) => this.#logOut(call)],
      ["POST", "/api/sessions/refresh", (call) => this.#refresh(call)],
      ["POST", "/api/sessions/invalidate-all", (call) => this.#logOutEverywhere(call)],
      ["POST", "/api/users/erase", (call) => this.#erase(call)],
      ["GET", "/api/sessions/by-id/*", (call, id) => this.#show(call, this.#named(call, id!))],
      ["PATCH", "/api/sessions/by-id/*", (call, id) => this.#patchNamed(call, id!)],
      ["DELETE", "/api/sessions/by-id/*", (call, id) => this.#end(call, this.#named(call, id!))],
      ["GET", "/api/sessions", (call) => this.#list(call)],
      ["PATCH", "/api/sessions", (call) => this.#patchUser(call)],
      ["POST", "/api/introspect", (call) => this.#introspect(call)],
      ["POST", "/api/backchannel-logout", (call) => this.#backchannelLogout(call)],
    ];
  }

  #show(call: Call, kept: Kept, newToken?: string): Reply {
    return withSession(this.#sessions.show(kept, call.own(), call.token), newToken);
  }

  #count(what: string, n: number, more: object = {}): Reply {
    return { body: { [what]: n, index: Number(this.#log.index.split(".")[1]), ...more } };
  }

  #ofUser(user: string): Kept[] {
    return this.#sessions.live().filter((kept) => kept.user_id === user);
  }

  /** Returns the sessions that a request applies to. For an anonymous session, this is only the session itself. */
  #meant(call: Call, named: string | undefined): { current: Kept | undefined; user: string; all: Kept[] } {
    const current = call.token === undefined ? undefined : call.session();
    const user = call.user(named);
    return { current, user, all: user === "" && current ? [current] : this.#ofUser(user) };
  }

  /** Returns the session with an id. Throws if the caller has no access to it. */
  #named(call: Call, id: string): Kept {
    const own = call.own();
    const kept = this.#sessions.byId(id);
    if (!kept || (own && kept !== own && (own.user_id === null || kept.user_id !== own.user_id))) {
      throw notFound();
    }
    return kept;
  }

  #create(call: Call): Reply {
    call.needLogin();
    const body = call.json<CreateSession>();
    const { login } = call;
    [body.idle_timeout, body.absolute_timeout].forEach(duration);
    if (login) {
      checkUnprivileged(body, login);
      Object.assign(body, { user_id: login.sub, auth: authOf(login) });
    }
    const shown = call.token === undefined ? undefined : this.#sessions.byToken(call.token);
    if (!login && shown?.user_id && shown.user_id !== body.user_id) {
      throw forbidden("with Holdfast-Session, the new session must belong to the user of that session");
    }
    this.#fields.checkStart(call, call.forUser ? shown : undefined, body);
    timeouts(body);
    if (login) {
      this.#sessions.checkLogin(login);
    } else {
      call.checkNotActing();
    }
    const kept = this.#sessions.create(body, call.client, shown);
    return withSession(this.#sessions.show(kept, kept), kept.tokens.at(-1)!.text, 201);
  }

  #read(call: Call): Reply {
    const kept = call.session();
    if (call.header("holdfast-touch") !== "no") {
      this.#sessions.touch(kept, call.client);
    }
    return this.#show(call, kept);
  }

  /** Patches the data of the session with an id, or else of the caller's. */
  #patch(call: Call, id?: string): Reply {
    const own = id === undefined ? call.session() : call.own();
    const body = call.json<object>();
    this.#fields.checkPatch(call, own, body, own?.choices.writable_keys);
    const kept = own ?? this.#named(call, id!);
    checkVersion(call, kept);
    this.#sessions.patch([kept], body);
    if (own && call.header("holdfast-touch") !== "no") {
      this.#sessions.touch(kept, call.client);
    }
    return this.#show(call, kept);
  }

  #patchNamed(call: Call, id: string): Reply {
    if (call.service && call.token === undefined) {
      return this.#patch(call, id);
    }
    call.needToken();
    const { label, ...others } = call.json<{ label?: string | null }>();
    if (label === undefined || Object.keys(others).length > 0) {
      throw invalid("with a session token, only the label can be changed");
    }
    const kept = this.#named(call, id);
    checkVersion(call, kept);
    this.#sessions.label(kept, label || null);
    return this.#show(call, kept);
  }

  #patchUser(call: Call): Reply {
    call.needKey();
    const [user, body] = [call.query("user_id"), call.json<object>()];
    if (!user) {
      throw invalid("the parameter user_id is missing");
    }
    const own = call.own();
    this.#fields.checkPatch(call, own, body, own?.choices.writable_keys);
    const all = this.#ofUser(call.user(user));
    all.forEach((kept) => this.#fields.checkPatch(call, own, body, kept.choices.writable_keys));
    this.#sessions.patch(all, body);
    return this.#count("updated", all.length);
  }

  #refresh(call: Call): Reply {
    const kept = call.session();
    const token = this.#sessions.refresh(
      kept,
      call.token!,
      call.json<{ rotate?: boolean }>().rotate ?? false,
      call.client,
    );
    return this.#show(call, kept, token);
  }

  #logOut(call: Call): Reply {
    const kept = this.#sessions.byToken(call.needToken());
    this.#sessions.revoke(kept ? [kept] : [], "logout");
    return { status: 204 };
  }

  #logOutEverywhere(call: Call): Reply {
    const body = call.json<{ user_id?: string; keep_current?: boolean }>();
    if (body.keep_current && call.token === undefined && (call.service || call.login)) {
      throw invalid('the field "keep_current" needs a session token');
    }
    call.checkNotActing();
    const { current, user, all } = this.#meant(call, body.user_id);
    const n = this.#sessions.revoke(
      all.filter((kept) => !body.keep_current || kept !== current),
      "everywhere",
    );
    this.#sessions.logOut(user);
    return this.#count("revoked", n, call.query("wait") ? { applied_on: ["twin"], missing: [] } : {});
  }

  #erase(call: Call): Reply {
    call.alone();
    const { user_id: user, owners } = call.json<{ user_id?: string; owners?: string[] | null }>();
    if (!user || owners?.includes("")) {
      throw invalid("the user ID or an owner is empty");
    }
    this.#sessions.revoke(this.#ofUser(user), "everywhere");
    this.#sessions.logOut(user);
    this.#items.erase(owners ?? [user]);
    this.#log.erase(user);
    return { body: { done: true } };
  }

  #end(call: Call, kept: Kept): Reply {
    const isOwn = kept === call.own();
    if (!isOwn) {
      call.checkNotActing();
    }
    this.#sessions.revoke([kept], isOwn ? "logout" : "revoked");
    return { status: 204 };
  }

  #list(call: Call): Reply {
    const limit = call.limit(50, 200);
    const { current, user, all } = this.#meant(call, call.query("user_id"));
    const logged_out_at = call.service && !current ? this.#sessions.loggedOutAt(user) : undefined;
    return page(
      call,
      all,
      (kept) => kept.id,
      (part) => ({ sessions: part.map((kept) => this.#sessions.show(kept, current, call.token)), logged_out_at }),
      limit,
    );
  }

  #introspect(call: Call): Reply {
    call.alone();
    const { tokens, touch } = call.json<{ tokens: string[]; touch?: boolean }>();
    const results = tokens.map((token) => {
      const kept = this.#sessions.byToken(token);
      if (kept && touch) {
        this.#sessions.touch(kept, { ip: null, agent: null });
      }
      return kept ? { active: true, session: this.#sessions.show(kept, undefined, token) } : { active: false };
    });
    return { body: { results } };
  }

  #backchannelLogout(call: Call): Reply {
    const token = new URLSearchParams(new TextDecoder().decode(call.body)).get("logout_token");
    if (!token) {
      throw invalid("the form must have exactly one field logout_token");
    }
    const { iss, sub, sid, iat } = claims(token);
    if (this.#usedLogoutTokens.has(token)) {
      return this.#count("revoked", 0);
    }
    this.#usedLogoutTokens.add(token);
    const ends = ({ auth }: Kept): boolean => {
      const isNamed = sid && auth.sid ? auth.sid === sid && (!sub || auth.subject === sub) : auth.subject === sub;
      const isLater = Date.parse(auth.time ?? "") > (auth.method === "jwt" ? iat * 1000 : this.#log.now + 30_000);
      return auth.issuer === iss && isNamed && !isLater;
    };
    const all = this.#sessions.live().filter(ends).reverse();
    (sid ? [`${iss} ${sid}`, `${iss} ${sub}`] : [sub!]).forEach((whose) => this.#sessions.logOut(whose));
    return this.#count("revoked", this.#sessions.revoke(all, "provider"));
  }
}

function checkVersion(call: Call, { id, version }: Kept): void {
  if (!matches(call.header("if-match"), `"${version}"`, `"${id}.${version}"`)) {
    throw versionConflict();
  }
}

/** Throws if a new session has something that only a service may choose. */
function checkUnprivileged(body: CreateSession, login: Claims): void {
  const { user_id, tenant_id, auth, app, email, name, groups, writable_keys } = body;
  if (user_id && user_id !== login.sub) {
    throw forbidden('the field "user_id" differs from the user of the login JWT');
  }
  const isLonger = duration(body.idle_timeout)! > usualIdle || duration(body.absolute_timeout)! > usualAbsolute;
  if (tenant_id || auth || app || email || name || groups?.length || writable_keys || isLonger) {
    throw forbidden("a tenant, auth, a profile, writable_keys, and longer timeouts need a service key");
  }
}
