import type { Answer } from "./transport/answer.js";
import { withDurations } from "./duration.js";
import { follow } from "./follow.js";
import type { Context, PageOptions, RevokeAllOptions, WriteOptions } from "./options.js";
import { pastedId } from "./pasted.js";
import { current, orNull, Scope, withQuery } from "./scope.js";
import type { Created, Device, SessionById, SessionPage, UserSession } from "./surface.js";
import type { Transport } from "./transport/transport.js";
import type { AnyData, CreateSession, Impersonate, LoginDetails, OwnEvent, Revoked, Session } from "./types.js";
import { sessionId } from "./transport/written.js";

/** Returns the session of one token. */
export function tokenSession<Data extends object = AnyData>(
  transport: Transport,
  token: string,
  context?: Context,
): UserSession<Data> {
  const scope = new Scope(transport, context, { token });
  return {
    ...sessionAt<Data>(scope, current, "session_invalid"),
    get index() {
      return scope.index;
    },
    async refresh({ rotate = false, ...options } = {}) {
      const answer = await scope.write("POST", "/api/sessions/refresh/", options, { rotate });
      const refreshed = answer.json<{ session: Session<Data>; token?: string }>();
      if (refreshed.token) {
        scope.adopt(refreshed.token);
      }
      return refreshed;
    },
    async stepUp(login, options = {}) {
      const stepped = await stepUp<Data>(scope, { auth: login }, options);
      scope.adopt(stepped.token);
      return stepped;
    },
    impersonate: (request, options = {}) => begin(scope, "/api/sessions/impersonate/", request, options),
    async shortToken(request, options = {}) {
      return (await scope.ask("/api/tokens/", withDurations(request), options)).json();
    },
    async setProviderTokens({ access_token, refresh_token, expires_in, refresh_expires_in, issuer, client_id }, options = {}) {
      const tokens = { access_token, refresh_token, expires_in, refresh_expires_in, issuer, client_id };
      await scope.write("PUT", `${current}provider-tokens/`, options, tokens);
    },
    async accessToken(options = {}) {
      return (await scope.ask(`${current}access-token/`, {}, options)).json<{ access_token: string }>().access_token;
    },
    list: (options = {}) => listSessions(scope, {}, options),
    revokeAll: ({ keepCurrent = false, ...options } = {}) => revokeAll(scope, { keep_current: keepCurrent }, options),
    device: (id) => sessionById(scope, id),
    async history({ limit, after, ...options } = {}) {
      return (await scope.read(withQuery("/api/sessions/events/", { limit, after }), options)).json();
    },
    events(options = {}) {
      const begin = { ...options, lastEventId: options.lastEventId ?? scope.seen };
      return follow<OwnEvent>(scope, `${current}events/`, begin, ["revoked", "expired"]);
    },
  };
}

/** Returns a session that the caller has selected by its public id. */
export function sessionById<Data extends object>(scope: Scope, id: string): Device<Data> & SessionById<Data> {
  const path = `/api/sessions/by-id/${pastedId(id)}/`;
  return {
    ...sessionAt<Data>(scope, path, "not_found"),
    async rename(label, options = {}) {
      return sessionIn(await scope.write("PATCH", path, options, { label }));
    },
  };
}

/** Returns the calls that every session has. `missing` is the error code of a read if there is no session. */
function sessionAt<Data extends object>(
  scope: Scope,
  path: string,
  missing: "session_invalid" | "not_found",
): Pick<UserSession<Data>, "get" | "update" | "revoke"> {
  return {
    async get({ touch, ...options } = {}) {
      const headers = { "Holdfast-Touch": touch === false ? "no" : undefined };
      const answer = await orNull(scope.read(path, options, headers), missing);
      return answer && sessionIn(answer);
    },
    async update(patch, { ifMatch, touch, ...options } = {}) {
      const headers = {
        "If-Match": ifMatch === undefined ? undefined : `"${ifMatch}"`,
        "Holdfast-Touch": touch === false ? "no" : undefined,
      };
      return sessionIn(await scope.write("PATCH", path, options, patch, headers));
    },
    async revoke(options = {}) {
      await scope.write("DELETE", path, options);
    },
  };
}

const sessionIn = <Data extends object>(answer: Answer): Session<Data> =>
  answer.json<{ session: Session<Data> }>().session;

/** Records a new login in a session. `more` has the headers that the credential of `scope` lacks. */
export async function stepUp<Data extends object>(
  scope: Scope,
  body: { auth?: LoginDetails },
  options: WriteOptions,
  more: Record<string, string> = {},
): Promise<{ session: Session<Data>; token: string }> {
  const answer = await scope.write("POST", "/api/sessions/step-up/", options, body, more);
  const stepped = answer.json<{ session: Session<Data>; token: string }>();
  scope.transport.written.note(sessionId(stepped.token), answer.index);
  return stepped;
}

/** Sends a write that creates a session. */
export async function begin<Data extends object>(
  scope: Scope,
  path: string,
  body: CreateSession<Data> | Impersonate<Data>,
  options: WriteOptions,
): Promise<Created<Data>> {
  const answer = await scope.write("POST", path, options, withDurations(body));
  const made = answer.json<Omit<Created<Data>, "index">>();
  scope.transport.written.note(sessionId(made.token), answer.index);
  return { ...made, index: answer.index! };
}

export async function listSessions<Data extends object>(
  scope: Scope,
  whose: { user_id?: string },
  { limit, cursor, ...options }: PageOptions,
): Promise<SessionPage<Data>> {
  return (await scope.read(withQuery("/api/sessions/", { ...whose, limit, cursor }), options)).json();
}

export async function revokeAll(scope: Scope, body: object, { wait, ...options }: RevokeAllOptions): Promise<Revoked> {
  scope.rejectTenant(options);
  const answer = await scope.write("POST", withQuery("/api/sessions/invalidate-all/", { wait }), options, body);
  const revoked = answer.json<Revoked>();
  if (!wait) {
    scope.transport.warnings.unconfirmed(revoked.missing);
  }
  return { ...revoked, index: answer.index! };
}
