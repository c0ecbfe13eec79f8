import type { CreateSession } from "../types.js";
import { authOf, type Call, claims } from "./call.js";
import { matches } from "./items.js";
import { forbidden, invalid, notFound, Refusal, versionConflict } from "./refusal.js";
import { page, type Reply, type Route, type State } from "./route.js";
import type { Kept } from "./sessions.js";

/** The routes for sessions, as in docs/openapi.yaml. */
export class SessionRoutes {
  readonly #log: State["log"];
  readonly #sessions: State["sessions"];
  readonly #writable: readonly string[];
  readonly #protected: readonly string[];

  constructor({ log, sessions }: State, writableKeys: readonly string[], protectedKeys: readonly string[]) {
    this.#log = log;
    this.#sessions = sessions;
    this.#writable = writableKeys;
    this.#protected = protectedKeys;
  }

  routes(): Route[] {
    return [
      ["POST", "/api/sessions/create", (call) => this.#create(call)],
      ["GET", "/api/sessions/current", (call) => this.#read(call)],
      ["PATCH", "/api/sessions/current", (call) => this.#patch(call, call.session())],
      ["DELETE", "/api/sessions/current", (call) => this.#logOut(call)],
      ["POST", "/api/sessions/refresh", (call) => this.#refresh(call)],
      ["POST", "/api/sessions/invalidate-all", (call) => this.#logOutEverywhere(call)],
      [
        "GET",
        "/api/sessions/by-id/*",
        (call, id) => this.#show(this.#named(call, id!), call.token === undefined ? undefined : call.session()),
      ],
      ["PATCH", "/api/sessions/by-id/*", (call, id) => this.#patchNamed(call, this.#named(call, id!))],
      ["DELETE", "/api/sessions/by-id/*", (call, id) => this.#end(call, this.#named(call, id!))],
      ["GET", "/api/sessions", (call) => this.#list(call)],
      ["PATCH", "/api/sessions", (call) => this.#patchUser(call)],
      ["POST", "/api/introspect", (call) => this.#introspect(call)],
      ["POST", "/api/backchannel-logout", (call) => this.#backchannelLogout(call)],
    ];
  }

  #show(kept: Kept, current?: Kept, token?: string): Reply {
    return { body: { session: this.#sessions.show(kept, current, token) } };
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
    const own = call.service && call.token === undefined ? undefined : call.session();
    const kept = this.#sessions.byId(id);
    if (!kept || (own && kept !== own && (own.user_id === null || kept.user_id !== own.user_id))) {
      throw notFound();
    }
    return kept;
  }

  /** Throws if a patch changes a field that is closed to users. The general list never binds a service. */
  #checkWritable(call: Call, patch: object, ownList: readonly string[] | undefined): void {
    const listed = (key: string): boolean =>
      ownList?.includes(key) ?? (call.service || this.#writable.includes(key) || this.#writable.includes("*"));
    const closed = Object.keys(patch).find((key) => !listed(key) || this.#protected.includes(key));
    if (closed !== undefined) {
      throw new Refusal(
        403,
        call.service ? "impersonated" : "protected_key",
        `only a service key may change the field ${JSON.stringify(closed)}: users may change only unprotected fields ` +
          "in the session's writable_keys or, if it has none, in the twin's writableKeys",
      );
    }
  }

  #create(call: Call): Reply {
    if (!call.login && !call.service) {
      throw new Refusal(401, "login_invalid", "a session is created with a login JWT or a service key");
    }
    const body = call.json<CreateSession>();
    if (call.login) {
      const { sub: subject = null } = call.login;
      this.#checkWritable(call, body.data ?? {}, undefined);
      this.#sessions.checkLogin(call.login);
      if (body.user_id && body.user_id !== subject) {
        throw forbidden('the member "user_id" is not the user of the login JWT');
      }
      Object.assign(body, {
        user_id: subject,
        auth: authOf(call.login),
      });
    }
    const shown = call.token === undefined ? undefined : this.#sessions.byToken(call.token);
    if (!call.login && shown?.user_id && shown.user_id !== body.user_id) {
      throw forbidden("with Holdfast-Session, the new session must belong to the user of that session");
    }
    const kept = this.#sessions.create(body, call.client, shown);
    return { status: 201, body: { token: kept.tokens.at(-1)!.text, session: this.#sessions.show(kept, kept) } };
  }

  #read(call: Call): Reply {
    const kept = call.session();
    if (call.header("holdfast-touch") !== "no") {
      this.#sessions.touch(kept, call.client);
    }
    return this.#show(kept, kept, call.token);
  }

  #patch(call: Call, kept: Kept): Reply {
    const body = call.json<object>();
    if (!call.service || (call.token !== undefined && kept.act)) {
      this.#checkWritable(call, body, kept.choices.writable_keys);
    }
    if (!matches(call.header("if-match"), `"${kept.version}"`, `"${kept.id}.${kept.version}"`)) {
      throw versionConflict();
    }
    this.#sessions.patch([kept], body);
    if (call.token !== undefined && call.header("holdfast-touch") !== "no") {
      this.#sessions.touch(kept, call.client);
    }
    return this.#show(kept, call.token === undefined ? undefined : kept);
  }

  #patchNamed(call: Call, kept: Kept): Reply {
    if (call.service && call.token === undefined) {
      return this.#patch(call, kept);
    }
    this.#sessions.label(kept, call.json<{ label: string | null }>().label);
    return this.#show(kept, call.session());
  }

  #patchUser(call: Call): Reply {
    call.alone();
    const all = this.#ofUser(call.query("user_id") ?? "");
    this.#sessions.patch(all, call.json());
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
    return { body: { session: this.#sessions.show(kept, kept, call.token), ...(token && { token }) } };
  }

  #logOut(call: Call): Reply {
    const kept = call.token === undefined ? call.session() : this.#sessions.byToken(call.token);
    this.#sessions.revoke(kept ? [kept] : [], "logout");
    return { status: 204 };
  }

  #logOutEverywhere(call: Call): Reply {
    call.checkNotActing();
    const body = call.json<{ user_id?: string; keep_current?: boolean }>();
    const { current, user, all } = this.#meant(call, body.user_id);
    const n = this.#sessions.revoke(
      all.filter((kept) => !body.keep_current || kept !== current),
      "everywhere",
    );
    this.#sessions.logOut(user);
    return this.#count("revoked", n, call.query("wait") ? { applied_on: ["twin"], missing: [] } : {});
  }

  #end(call: Call, kept: Kept): Reply {
    call.checkNotActing();
    this.#sessions.revoke([kept], "revoked");
    return { status: 204 };
  }

  #list(call: Call): Reply {
    const { current, all } = this.#meant(call, call.query("user_id"));
    return page(
      call,
      all,
      (kept) => kept.id,
      (part) => ({ sessions: part.map((kept) => this.#sessions.show(kept, current)) }),
    );
  }

  #introspect(call: Call): Reply {
    call.alone();
    const found = call.json<{ tokens: string[] }>().tokens.map((token) => this.#sessions.byToken(token));
    return {
      body: {
        results: found.map((kept) =>
          kept ? { active: true, session: this.#sessions.show(kept, undefined) } : { active: false },
        ),
      },
    };
  }

  #backchannelLogout(call: Call): Reply {
    const token = new URLSearchParams(new TextDecoder().decode(call.body)).get("logout_token");
    if (!token) {
      throw invalid("the form must have exactly one field logout_token");
    }
    const { iss, sub, sid } = claims(token);
    const all = this.#sessions
      .live()
      .filter(({ auth }) => auth.issuer === iss && (sid && auth.sid ? auth.sid === sid : sub && auth.subject === sub));
    if (!sid) {
      this.#sessions.logOut(sub!);
    }
    return this.#count("revoked", this.#sessions.revoke(all, "provider"));
  }
}
