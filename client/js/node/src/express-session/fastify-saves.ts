import type { SessionData } from "express-session";
import type { Core } from "./core.js";
import { addGeneration, type FastifySession, generationOf, isFastify } from "./fastify.js";
import { requestOf } from "./pages.js";

const oldFastify = "with this version of @fastify/session, `regenerate` can undo a revocation: upgrade to 11.2 or later";

export const noMove =
  "the option `from` works only with express-session. In Fastify, stop the app, run `sync` in a script, and start without `from`";

/** Saves the sessions of @fastify/session, which are recognized by their generation. */
export class FastifySaves {
  readonly #core: Core;
  #hasSeenOldFastify = false;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Since 11.2, Fastify calls `set` only for new sessions. */
  async set(sid: string, session: FastifySession): Promise<void> {
    if (this.#core.move) {
      throw new TypeError(noMove);
    }
    if (session.sessionStoreId) {
      return this.#core.save("save", sid, session);
    }
    if (this.#core.options.linkSessions && !this.#hasSeenOldFastify) {
      this.#hasSeenOldFastify = true;
      this.#core.texts.warn(oldFastify);
    }
    if (generationOf(session) === sid) {
      await this.#replaceGeneration(sid, sid, session);
      return;
    }
    if (requestOf(session).session !== (session as object)) {
      this.#core.pages.of(requestOf(session)).isRenewed = true; // `regenerate` saves a session before it gives it to the request
    }
    addGeneration(session);
    return this.#core.save("save", sid, session);
  }

  async compareAndSet(sid: string, generation: string | undefined, session: SessionData): Promise<void> {
    if (!(await this.#replaceGeneration(sid, generation, session))) {
      throw Object.assign(new Error("the session has ended or was regenerated"), { code: "ENOENT" });
    }
    if (generationOf(session) !== generation) {
      this.#core.pages.of(requestOf(session)).isRenewed = true;
    }
  }

  async #replaceGeneration(sid: string, generation: string | undefined, session: SessionData): Promise<boolean> {
    const matches = (stored: SessionData): boolean => (generationOf(stored) ?? sid) === generation;
    if (isFastify(session) && !session.isModified() && session.sessionId === generation) {
      // Fastify also saves unchanged sessions. That must not undo the change of another request.
      return this.#core.calls.afterWrites(sid, () => this.#core.replace(sid, session, matches, { onlyCookie: true }));
    }
    const saved = await this.#core.calls.write(sid, (hurry) => this.#core.replace(sid, session, matches, { hurry }));
    if (!saved) {
      this.#core.drop(session, this.#core.settings.ownerIfValid(session));
    }
    return saved;
  }
}
