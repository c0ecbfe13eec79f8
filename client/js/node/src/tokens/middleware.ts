import type { IncomingMessage, ServerResponse } from "node:http";
import { problem } from "../adapter/answers.js";
import { HoldfastError } from "../errors.js";
import { reply, type Middleware } from "../routes/middleware.js";
import type { AnyData } from "../types.js";
import type { TokenClaims, Verifier } from "./verifier.js";

/** A request that `requireToken` has accepted. */
export interface WithToken<Data extends object = AnyData> {
  auth: TokenClaims<Data>;
}

/**
 * Returns a middleware for Express, Connect and `http.createServer` that rejects requests without a valid short token
 * in the header `Authorization: Bearer …`. The claims of the token are then in `request.auth`.
 *
 * It rejects a guest's token too, because a query for an undefined `sub` may select everyone's rows. To serve guests,
 * call `verifier.verify`.
 */
export function requireToken(verifier: Verifier<any>): Middleware {
  return async (request: IncomingMessage, response: ServerResponse, next) => {
    try {
      const auth = await verifier.verify(request);
      if (!auth.sub) {
        throw new HoldfastError({ code: "token_invalid", status: 401, detail: "the token is a guest's: log in first" });
      }
      Object.assign(request, { auth } satisfies WithToken);
    } catch (error) {
      return error instanceof HoldfastError ? reply(response, refusal(error)) : next(error);
    }
    next();
  };
}

/** Converts an error of a verifier into a response. Only an invalid token gives status 401. */
export function refusal({ code, detail, retryAfter }: HoldfastError): Response {
  return code === "token_invalid"
    ? problem(401, code, detail, { "WWW-Authenticate": 'Bearer error="invalid_token"' })
    : problem(503, code, "The public keys of the session store cannot be read. Try again.", {
        "Retry-After": String(retryAfter ?? 1),
      });
}
