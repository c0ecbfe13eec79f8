import { HoldfastError, SessionInvalidError, UnavailableError, VersionConflictError } from "../errors.js";

const decoder = new TextDecoder();
const noBytes = new ArrayBuffer(0);

/** Real Headers are slow to build, so these have only `get`, with lowercase names. */
const head = (status: number, headers: Record<string, unknown>): Response =>
  ({ status, headers: { get: (name: string) => headers[name] ?? null } }) as Response;

/** The response of a node, with its whole body. */
export class Answer {
  readonly status: number;
  readonly headers: Headers;
  /** Empty if the body has arrived as text. `bytes` and `text` work in both cases. */
  readonly body: Uint8Array;
  #text: string | undefined;

  constructor(response: Response, body: ArrayBuffer) {
    this.status = response.status;
    this.headers = response.headers;
    this.body = new Uint8Array(body);
  }

  /**
   * Converts a response that doesn't come from `fetch`. The body is copied, because a Buffer shares its memory with other
   * users' responses.
   */
  static of({ status, headers, body }: { status: number; headers: Record<string, unknown>; body: Uint8Array }): Answer {
    return new Answer(head(status, headers), new Uint8Array(body).buffer);
  }

  /** Converts a result of a batch whose body is text. */
  static ofText(status: number, headers: Record<string, unknown>, text: string): Answer {
    const answer = new Answer(head(status, headers), noBytes);
    answer.#text = text;
    return answer;
  }

  get index(): string | undefined {
    return this.headers.get("holdfast-index") ?? undefined;
  }

  bytes(): Uint8Array {
    return this.#text === undefined ? this.body : new Uint8Array(Buffer.from(this.#text));
  }

  /** Returns the body without a byte order mark, as TextDecoder does. */
  text(): string {
    return this.#text?.replace(/^\ufeff/, "") ?? decoder.decode(this.body);
  }

  json<T>(): T {
    try {
      return JSON.parse(this.text()) as T;
    } catch {
      throw new HoldfastError({ ...this.#unexpected, status: this.status });
    }
  }

  /**
   * Reports whether the node, or a proxy in front of it, is temporarily unable to answer. Another node or a later
   * attempt may succeed. Cloudflare responds with 520 to 524 where other proxies use 502 and 504.
   */
  get passing(): boolean {
    return (this.status >= 502 && this.status <= 504) || (this.status >= 520 && this.status <= 524);
  }

  /** Reports whether a node says that there's no such thing. A 404 from another server doesn't count. */
  get isNotFound(): boolean {
    return this.status === 404 && this.#problem().code === "not_found";
  }

  /** Converts an unsuccessful response into an error. */
  error(): HoldfastError {
    const problem = this.#problem();
    const known = {
      ...problem,
      status: this.status,
      requestId: this.headers.get("holdfast-request-id") ?? undefined,
      retryAfter: Number(this.headers.get("retry-after")) || undefined,
    };
    if (this.passing) {
      return new UnavailableError(known);
    }
    switch (problem.code) {
      case "session_invalid":
        return new SessionInvalidError(known);
      case "version_conflict":
        return new VersionConflictError(known);
    }
    return new HoldfastError(known);
  }

  #problem(): { code: string; detail: string } {
    if (this.headers.get("content-type")?.startsWith("application/problem+json")) {
      const { code, detail } = this.json<{ code: string; detail: string }>();
      return { code, detail };
    }
    if (this.status >= 300 && this.status < 400) {
      return {
        code: "redirected",
        detail: "the Holdfast address redirects to another server, which must not get the key: set the final address",
      };
    }
    return this.#unexpected;
  }

  get #unexpected(): { code: string; detail: string } {
    const detail = `status ${this.status} from a server that is not a Holdfast node: check the address`;
    const slash = "If an item's key contains a slash, Apache needs AllowEncodedSlashes NoDecode, and nocanon in ProxyPass.";
    return { code: "unexpected_answer", detail: this.status === 404 ? `${detail}. ${slash}` : detail };
  }
}
