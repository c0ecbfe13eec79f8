import type { WriteOptions } from "./options.js";
import { required, type Scope, sendable, withQuery } from "./scope.js";
import { begin, listSessions, revokeAll, stepUp } from "./session.js";
import type { Created, Login, User } from "./surface.js";
import type { CreateSession } from "./types.js";

/** Returns all sessions of a user, for services. */
export function userSessions<Data extends object>(scope: Scope, id: string): User<Data> {
  const whose = (): { user_id: string } => ({ user_id: required("user_id", id) });
  return {
    sessions: async (options = {}) => listSessions(scope, whose(), options),
    async update(patch, options = {}) {
      const answer = await scope.write("PATCH", withQuery("/api/sessions/", whose()), options, patch);
      return { updated: answer.json<{ updated: number }>().updated, index: answer.index! };
    },
    revokeAll: async (options = {}) => revokeAll(scope, whose(), options),
  };
}

/** Returns the calls that need only a login JWT, and no service key. */
export function jwtLogin<Data extends object>(scope: Scope): Login<Data> {
  return {
    create: (body = {}, options = {}) => create(scope, body, options),
    stepUp: (token, options = {}) => stepUp(scope, {}, options, { "Holdfast-Session": sendable(token) }),
    sessions: (options = {}) => listSessions(scope, {}, options),
    revokeAll: (options = {}) => revokeAll(scope, {}, options),
  };
}

export function create<Data extends object>(
  scope: Scope,
  body: CreateSession<Data>,
  options: WriteOptions,
): Promise<Created<Data>> {
  return begin(scope, "/api/sessions/create/", body, options);
}
