import { jwtVerify } from "jose";
import { HoldfastError } from "../errors.js";
import type { HoldfastOptions } from "../options.js";
import type { AnyData } from "../types.js";
import { Keys } from "./keys.js";

/** The claims of a short token. */
export interface TokenClaims<Data extends object = AnyData> {
  iss: string;
  /** The user's id. Absent for an anonymous session. */
  sub?: string;
  aud: string | string[];
  /** Seconds since 1970. */
  iat: number;
  /** Seconds since 1970. */
  exp: number;
  jti: string;
  /** The id of the session. Webhooks about the end of a session contain the same id. */
  sid: string;
  tenant_id?: string;
  /** Set if a tenant's key created the session. `sub` is then unique only within `tenant_id`. */
  confined?: true;
  /** The strength of the login. */
  acr?: string;
  /** The factors of the login. */
  amr?: string[];
  /** When the user last authenticated, in seconds since 1970. */
  auth_time?: number;
  /** The staff member who acts for the user. */
  act?: { sub: string };
  /** The protected keys of the session's data that the application has requested. */
  data?: Data;
}

export interface VerifierOptions extends Pick<HoldfastOptions, "addresses" | "timeout" | "fetch"> {
  /** The name of this service. Tokens for other audiences are rejected. */
  audience: string;
  /** The nodes' flag `--token-issuer`. Default: "holdfast". */
  issuer?: string | undefined;
  /**
   * Accepts only tokens with this `tenant_id`, or with one in this list. "*" accepts all tokens, so you must compare
   * `tenant_id` yourself. Default: all tokens but those of sessions that a tenant's key created.
   */
  tenant?: string | readonly string[] | undefined;
  /** Logs a warning if no node answers for a second, or if `tenant` seems to be missing. Default: `console.warn`. */
  warn?: HoldfastOptions["warn"];
}

/** The headers of a `Request`, or of a request of Node.js. */
export type WithHeaders = { headers: Headers | Record<string, string | string[] | undefined> };

/** Checks short tokens. */
export interface Verifier<Data extends object = AnyData> {
  /**
   * Returns the claims of a token, or of the token in the header `Authorization: Bearer …` of a request. Throws a
   * HoldfastError with the code "token_invalid" if the token is not valid, and an UnavailableError if the public keys
   * have never been read and no node answers.
   */
  verify(token: string | WithHeaders): Promise<TokenClaims<Data>>;
}

/** Seconds by which the clocks of a node and of this machine may differ. */
const clockTolerance = 10;

/**
 * Creates a verifier for short tokens. Call it once for a process: it keeps the public keys. It runs on Node.js, in
 * edge runtimes and in browsers.
 */
export function createVerifier<Data extends object = AnyData>(options: VerifierOptions): Verifier<Data> {
  const { audience, issuer = "holdfast", tenant, ...cluster } = options;
  if (!audience) {
    throw new HoldfastError({
      code: "invalid_audience",
      detail: "set `audience` to the name that tokens for this service have",
    });
  }
  const checkTenant = tenantCheck(options);
  const keys = new Keys(cluster);
  const expected = {
    audience,
    issuer,
    clockTolerance,
    typ: "holdfast+jwt",
    algorithms: ["ES256"],
    requiredClaims: ["exp"],
  };
  return {
    async verify(token) {
      const text = typeof token === "string" ? token : bearer(token);
      try {
        const { payload } = await jwtVerify(
          text,
          async (head: { kid?: string }) => (await keys.get(head.kid)) ?? unknownKey(),
          expected,
        );
        const claims = payload as unknown as TokenClaims<Data>;
        checkTenant(claims);
        return claims;
      } catch (error) {
        if (error instanceof HoldfastError) {
          throw error;
        }
        throw invalid((error as Error).message);
      }
    },
  };
}

/** Returns a function that throws unless the option `tenant` admits a token. */
function tenantCheck({ tenant, warn = console.warn }: VerifierOptions): (claims: TokenClaims<object>) => void {
  const named = tenant === undefined ? undefined : [tenant].flat();
  if (named && (named.length === 0 || !named.every((id) => id && typeof id === "string"))) {
    const detail = 'set `tenant` to the ID of a tenant, to a list of IDs, or to "*" for any tenant';
    throw new HoldfastError({ code: "invalid_request", detail });
  }
  let warned = false;
  return ({ tenant_id, confined }) => {
    if (named && !named.some((id) => id === "*" || id === tenant_id)) {
      throw invalid("the option `tenant` doesn't name its tenant");
    }
    if (named || !confined) {
      return;
    }
    const reason =
      `it belongs to the tenant ${JSON.stringify(tenant_id)}. ` +
      "If this service is for that tenant's users, name it in the option `tenant`";
    if (!warned) {
      warned = true;
      warn(`holdfast: a short token was rejected, because ${reason}`);
    }
    throw invalid(reason);
  };
}

const invalid = (reason: string): HoldfastError =>
  new HoldfastError({
    code: "token_invalid",
    status: 401,
    detail: `this is no valid token for this service: ${reason}`,
  });

function unknownKey(): never {
  throw invalid("the cluster has no key with its key id");
}

/** Returns the token in the header Authorization. Throws if there is none. */
function bearer({ headers }: WithHeaders): string {
  const value = headers instanceof Headers ? headers.get("authorization") : headers["authorization"];
  const token = /^Bearer +(\S+) *$/i.exec(String(value ?? ""))?.[1];
  if (!token) {
    throw invalid("the request has no header `Authorization: Bearer …`");
  }
  return token;
}
