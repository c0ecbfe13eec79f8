import { Answer } from "./answer.js";
import type { Patience } from "./attempt-timeout.js";
import { afterThisTurn, isWorkers } from "../builtins.js";
import type { UnavailableError } from "../errors.js";
import type { Kind } from "./nodes.js";
import type { Request } from "./request.js";

/** Makes one attempt on one node. */
type Attempt = (node: string, request: Request, patience: Patience) => Promise<Answer | UnavailableError>;

interface Call {
  request: Request;
  json: string;
  resolve(result: Answer | UnavailableError | ReturnType<Attempt>): void;
}

interface Batch {
  node: string;
  patience: Patience;
  calls: Call[];
  length: number;
}

interface Result {
  status: number;
  headers: Record<string, string>;
  body?: string;
  body_base64?: string;
}

/** The limits of a batch. A character takes up to three bytes, and a load balancer retries only what fits into its buffer. */
const mostCalls = 64;
const mostCharacters = 60_000;

/** Milliseconds in which a node gets only single calls after it has rejected a batch. */
const restTime = 60_000;

/** The status of a local read that would have delayed its batch, for example because a miss must ask the leader. */
const retryAlone = 425;

function answerOf({ status, headers, body = "", body_base64 }: Result): Answer | undefined {
  if (status === retryAlone) {
    return undefined;
  }
  return body_base64 ? Answer.of({ status, headers, body: Buffer.from(body_base64, "base64") }) : Answer.ofText(status, headers, body);
}

const batchable = /^(?:(?:GET|PATCH) \/api\/sessions\/current\/$|\w+ \/api\/items\/[^/]+\/[^/?]+\/(?:touch\/)?(?:\?|$))/;

/**
 * Reports whether one request of an application may send the calls of another. Cloudflare Workers forbid that, and Next.js
 * tracks the calls of each page that go through its own `fetch`.
 */
export const canShareRequests = (usesFetch: boolean = true): boolean =>
  !!afterThisTurn && !isWorkers() && !(usesFetch && globalThis.process.env["NEXT_RUNTIME"]);

/**
 * Sends the calls of one turn of the event loop in one request. A call only joins a batch that hasn't been sent, so a
 * read never gets a result that was requested before the read began.
 */
export class Batches {
  readonly #attempt: Attempt;
  readonly #authorization: string;
  /** The batches of this turn. Saves, other writes, strong reads, and local reads take different times, so they never share one. */
  readonly #open = new Map<string, Batch>();
  readonly #rejectedAt = new Map<string, number>();

  constructor(attempt: Attempt, key: string) {
    this.#attempt = attempt;
    this.#authorization = `Bearer ${key}`;
  }

  /** Makes an attempt, in a batch if possible. */
  attempt(node: string, request: Request, patience: Patience, kind: Kind): ReturnType<Attempt> {
    const resting = this.#rejectedAt.has(node) && performance.now() - this.#rejectedAt.get(node)! < restTime;
    const json = resting ? undefined : this.#encode(request);
    if (json === undefined) {
      return this.#attempt(node, request, patience);
    }
    const group = `${node} ${kind} ${request.headers["Holdfast-Consistency"]}`;
    const open = this.#open.get(group);
    const batch = open && open.calls.length < mostCalls && open.length + json.length <= mostCharacters ? open : this.#begin(group, node, patience);
    batch.length += json.length;
    return new Promise((resolve) => batch.calls.push({ request, json, resolve }));
  }

  /** Returns a call as JSON, or undefined if it needs a request of its own. A batch can't be canceled for one caller. */
  #encode({ method, path, headers, body, signal }: Request): string | undefined {
    if (signal || headers["Authorization"] !== this.#authorization || !batchable.test(`${method} ${path}`)) {
      return undefined;
    }
    const own = JSON.stringify({ ...headers, Authorization: undefined });
    if (/[^ -~]|\\[^"]/.test(own)) {
      return undefined; // these characters stand for bytes, which JSON would encode again
    }
    const content = typeof body === "object" ? `,"body_base64":"${Buffer.from(body).toString("base64")}"` : body && `,"body":${JSON.stringify(body)}`;
    return `{"method":"${method}","path":${JSON.stringify(path)},"headers":${own}${content ?? ""}}`;
  }

  #begin(group: string, node: string, patience: Patience): Batch {
    const batch: Batch = { node, patience, calls: [], length: 0 };
    this.#open.set(group, batch);
    afterThisTurn!(() => {
      this.#open.delete(group);
      void this.#send(batch);
    });
    return batch;
  }

  async #send({ node, patience, calls }: Batch): Promise<void> {
    const results = calls.length > 1 ? await this.#together(node, calls, patience).catch(() => void this.#rejectedAt.set(node, performance.now())) : undefined;
    calls.forEach(({ request, resolve }, i) => resolve(results?.[i] ?? this.#attempt(node, request, patience)));
  }

  /** Returns a result for each call, or undefined if it must go alone. Throws if the batch is rejected, as a proxy may do. */
  async #together(node: string, calls: Call[], patience: Patience): Promise<(Answer | UnavailableError | undefined)[]> {
    // Each write has its own Idempotency-Key. This one only tells load balancers that they may send the batch again.
    const headers: Request["headers"] = { Authorization: this.#authorization, "Content-Type": "application/json", "Idempotency-Key": crypto.randomUUID() };
    const { method, headers: own } = calls[0]!.request;
    if (method === "GET" && own["Holdfast-Consistency"] !== "strong") {
      headers["Holdfast-Wait"] = "no";
    }
    const body = `{"calls":[${calls.map(({ json }) => json).join()}]}`;
    const answer = await this.#attempt(node, { method: "POST", path: "/api/batch/", headers, body }, patience);
    if (!(answer instanceof Answer) || answer.passing) {
      return calls.map(() => answer);
    }
    const { results } = answer.json<{ results?: Result[] }>();
    if (answer.status !== 200 || results?.length !== calls.length) {
      throw answer.error();
    }
    return results.map(answerOf);
  }
}
