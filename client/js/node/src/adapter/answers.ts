import { HoldfastError, SessionInvalidError } from "../errors.js";

/** A response with data of one user, which no cache may store. */
export function json(body: unknown, head: Record<string, string> = {}): Response {
  return Response.json(body, { headers: { "Cache-Control": "private, no-store", ...head } });
}

/** An error response in the format of RFC 9457, with the cluster's error codes. */
export function problem(status: number, code: string, detail?: string, head: Record<string, string> = {}): Response {
  return detailedProblem({ status, code, detail }, head);
}

/** Like `problem`, for errors with further members. */
export function detailedProblem(
  members: { status: number; code: string; detail?: string | undefined; [name: string]: unknown },
  head: Record<string, string>,
): Response {
  const { status, code } = members;
  return new Response(JSON.stringify({ title: code.replaceAll("_", " "), ...members }), {
    status,
    headers: { "Content-Type": "application/problem+json", "Cache-Control": "private, no-store", ...head },
  });
}

/**
 * The response to a request without a valid session. Like a node, it sends the challenge `WWW-Authenticate: Session`.
 * Browsers do not know this scheme, so they do not ask the user for a password.
 */
export const signedOut = (): Response =>
  problem(401, "session_invalid", "There is no valid session for this request.", { "WWW-Authenticate": "Session" });

/** What a browser gets for an error. */
export interface Outcome {
  status: number;
  code: string;
  detail: string | undefined;
  headers: Record<string, string>;
}

/**
 * Decides what a browser gets for an error of a call to the cluster. Only a session that has ended gives status 401,
 * because this status makes the browser show the user as signed out. An unavailable cluster and a wrong service key
 * give 503.
 */
export function outcomeOf(error: HoldfastError, advice = "Try again."): Outcome {
  const { status, code, detail, retryAfter } = error;
  if (error instanceof SessionInvalidError) {
    return { status: 401, code, detail, headers: { "WWW-Authenticate": "Session" } };
  }
  if (status >= 400 && status < 500 && status !== 401 && code !== "unexpected_answer") {
    return { status, code, detail, headers: retryAfter ? { "Retry-After": String(retryAfter) } : {} };
  }
  return {
    status: 503,
    code: status === 401 ? "misconfigured" : code,
    detail: `The session store is unavailable. ${advice}`,
    headers: { "Retry-After": String(retryAfter ?? 1) },
  };
}

/** Like `outcomeOf`, for an error that the framework won't see. It logs the cause of a 503. */
export function loggedOutcomeOf(error: HoldfastError, advice?: string): Outcome {
  const outcome = outcomeOf(error, advice);
  if (outcome.status === 503) {
    console.error(`a request got status 503, because the session store failed: ${error.message}`);
  }
  return outcome;
}

/** Converts an error of a call to the cluster into a response for the browser. */
export function failure(error: unknown): Response {
  if (!(error instanceof HoldfastError)) {
    throw error; // a bug: the framework logs it and answers with status 500
  }
  const { status, code, detail, headers } = loggedOutcomeOf(error);
  return status === 401 ? signedOut() : problem(status, code, detail, headers);
}
