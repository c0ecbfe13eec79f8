import { later } from "../log-index.js";

/** The maximum number of sessions and items whose log index is stored. */
const remembered = 1000;

/**
 * Stores the log index of this process's latest write to each subject. A subject is a session or an item. A read sends
 * the index of its own subject, so the response includes the process's own writes, whichever node answers. The read
 * does not wait for writes to other subjects, which a node may apply some milliseconds later.
 */
export class Written {
  /** The log index of the latest write to any session or item. */
  newest: string | undefined;
  /**
   * The latest log index of all writes that are not in `#own`, because they changed several sessions or items, or
   * because `#own` was full. Each read must include these writes.
   */
  #common: string | undefined;
  /** The log index of the last write to each session or item, oldest write first. */
  readonly #own = new Map<string, string>();

  note(subject: string | undefined, index: string | undefined): void {
    this.newest = later(this.newest, index);
    if (!subject || !index) {
      this.#common = later(this.#common, index);
      return;
    }
    const latest = later(this.#own.get(subject), index) ?? index; // responses may arrive in any order
    this.#own.delete(subject);
    this.#own.set(subject, latest);
    if (this.#own.size > remembered) {
      const [oldest, at] = this.#own.entries().next().value!;
      this.#own.delete(oldest);
      this.#common = later(this.#common, at);
    }
  }

  /** Returns the log index that a read of this session or item must include. */
  about(subject: string | undefined): string | undefined {
    return subject ? later(this.#common, this.#own.get(subject)) : this.newest;
  }
}

/** The paths of requests about the session of the caller's token, about a session by its id, and about an item. */
const subjectForm = new RegExp(
  "^/api/(?:(sessions/(?:current|refresh|create|step-up|impersonate)|tokens)" +
    "|sessions/by-id/([^/]+)|(items/[^/]+/[^/?]+))/",
);

/**
 * Returns the subject of a request: the id of a session, or the path of an item. Undefined if the request concerns
 * several subjects.
 */
export function subjectOf(path: string, token: string | undefined): string | undefined {
  const [, own, id, item] = subjectForm.exec(path) ?? [];
  return own ? sessionId(token ?? "hfs_none") : (id ?? item);
}

/** Returns the session id in a token, which has the form hfs_<id>.<secret>. */
export const sessionId = (token: string): string => token.slice(4, 40);
