/** The parts of a HoldfastError. */
export interface Problem {
  code: string;
  detail?: string | undefined;
  status?: number | undefined;
  requestId?: string | undefined;
  retryAfter?: number | undefined;
  cause?: unknown;
}

/**
 * A call that failed. Compare `code`, which is stable. docs/openapi.yaml lists the codes of the cluster. This client
 * adds "unreachable" and "timeout" (no node answered), and "redirected" and "unexpected_answer" (another server
 * answered). An error never contains a token or a key.
 */
export class HoldfastError extends Error {
  override readonly name: string = "HoldfastError";
  readonly code: string;
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;
  /** A sentence that explains the error and what to do about it. */
  readonly detail: string | undefined;
  /** The id of the request in the node's log. */
  readonly requestId: string | undefined;
  /** Seconds to wait before the next attempt. */
  readonly retryAfter: number | undefined;

  constructor(problem: Problem) {
    super(
      problem.detail ? `${problem.code}: ${problem.detail}` : problem.code,
      problem.cause === undefined ? undefined : { cause: problem.cause },
    );
    this.code = problem.code;
    this.status = problem.status ?? 0;
    this.detail = problem.detail;
    this.requestId = problem.requestId;
    this.retryAfter = problem.retryAfter;
  }
}

/** The session has ended, or never existed. Ask the user to log in again. `get` returns null instead of this error. */
export class SessionInvalidError extends HoldfastError {
  override readonly name = "SessionInvalidError";
}

/** Another write came first, so `ifMatch` or `ifAbsent` rejected this write. Read again, and repeat the change. */
export class VersionConflictError extends HoldfastError {
  override readonly name = "VersionConflictError";
}

/**
 * No node could answer in time. The session may still be live, so do not treat the user as signed out. A write may have
 * been executed. To retry it safely, use the same `idempotencyKey`.
 */
export class UnavailableError extends HoldfastError {
  override readonly name = "UnavailableError";
}

/** Reports whether a page should get status 503: no node could answer, or the nodes' disks are nearly full. */
export const isOutage = (error: HoldfastError): boolean => error instanceof UnavailableError || error.code === "disk_low";

/**
 * Makes `instanceof` true for the errors of every copy of this package. A process can contain several copies: the ES
 * modules, the CommonJS modules, and those in the bundles of a framework.
 */
function recognizeCopies(type: typeof HoldfastError, name: string): void {
  const mark = Symbol.for(`@holdfast/node ${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, error: { [mark]?: true } | null | undefined): boolean {
      // A class that an application derives from this one inherits this method. Use the normal check for such a class.
      return this === type ? error?.[mark] === true : Function.prototype[Symbol.hasInstance].call(this, error);
    },
  });
}

recognizeCopies(HoldfastError, "HoldfastError");
recognizeCopies(SessionInvalidError, "SessionInvalidError");
recognizeCopies(VersionConflictError, "VersionConflictError");
recognizeCopies(UnavailableError, "UnavailableError");
