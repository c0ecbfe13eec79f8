/**
 * A call that failed. Compare `code`: a code of the API (`version_conflict`, `protected_key`, `no_leader`, …),
 * `unreachable` if there was no response, or `unexpected_answer` if the response did not come from the session routes.
 */
export class SessionError extends Error {
  // `declare` emits no code for a field, which makes the download smaller. The constructor sets the fields.
  declare readonly name: "SessionError";
  /** The HTTP status, or 0 if there was no response. */
  declare readonly status: number;
  declare readonly code: string;
  /** Seconds to wait before the next attempt. */
  declare readonly retryAfter: number;

  constructor(status: number, code: string, message: string, retryAfter = 0) {
    super(message);
    Object.assign(this, { name: "SessionError", status, code, retryAfter });
  }
}

/** Timeout in milliseconds. After a change of networks, a call may hang, and must not block the next calls. */
const timeout = 10_000;

/**
 * Calls a route of the application. A valid response is a JSON object with the field that `want` names, or has status
 * 204. Everything else is a SessionError, for example an HTML page of a middleware that asks for a login.
 */
export async function request(
  send: typeof fetch | undefined, want: string, method: string, url: string,
  headers?: Record<string, string>, body?: unknown,
): Promise<any> {
  const what = method + " " + url;
  const response = await (send ?? fetch)(url, {
    method,
    headers: { "Content-Type": "application/json", ...headers },
    body: JSON.stringify(body),
    cache: "no-store",
    credentials: "include", // the routes may be on another origin
    keepalive: method === "DELETE" || method === "POST", // a logout or a rotation completes even if the page is closed
    signal: AbortSignal.timeout?.(timeout),
  } as RequestInit).catch((reason) => {
    throw new SessionError(0, "unreachable", what + ": " + reason);
  });
  if (response.status === 204) return {};
  const answer = await response.json().catch(() => undefined);
  if (response.ok && answer?.[want]) return answer;
  throw new SessionError(response.status, answer?.code ?? "unexpected_answer",
    answer?.detail ?? what + " answered " + response.status
      + (response.status === 404 ? ": wrong basePath?" : ""),
    Number(response.headers.get("Retry-After")) || 0);
}
