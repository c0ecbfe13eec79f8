import { HoldfastError } from "./errors.js";
import type { CallOptions, WriteOptions } from "./options.js";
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
    erase: async (options = {}) => erase(scope, whose(), options),
  };
}

/** Limits the requests of `erase`. A node that can't scan its events in one request never finishes. */
const mostErasureCalls = 10;

async function erase(scope: Scope, whose: object, options: CallOptions): Promise<void> {
  scope.rejectTenant(options);
  for (let calls = 0; calls < mostErasureCalls; calls++) {
    const answer = await scope.write("POST", "/api/users/erase/", options, whose).catch(explainMissingRoute);
    const erased = answer.json<{ done: boolean; missing?: string[] }>();
    scope.transport.warnings.unconfirmed(erased.missing);
    if (erased.done) {
      return;
    }
  }
  const detail =
    "the user is logged out, but the erasure is unfinished: repeat it, " +
    "and if that fails too, raise the nodes' --request-timeout";
  throw new HoldfastError({ code: "unconfirmed", detail });
}

/** Erasing an unknown user is a success, so `not_found` means that the nodes lack the route. */
function explainMissingRoute(error: unknown): never {
  if (!(error instanceof HoldfastError) || error.code !== "not_found") {
    throw error;
  }
  const detail =
    "the nodes are too old to erase a user with a service key: upgrade them, or run `holdfast sessions erase-user`";
  throw new HoldfastError({ code: "upgrade_pending", detail, requestId: error.requestId });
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
