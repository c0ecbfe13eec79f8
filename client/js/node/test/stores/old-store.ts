import { type SessionData, Store } from "express-session";

type Done = (error?: unknown, session?: SessionData | null) => void;

/** How real stores differ. */
export interface Habits {
  /** Whether the store has `touch`. Like connect-redis's, it doesn't rewrite the session. */
  touches?: boolean;
  /** Whether a failed read is reported as a miss, as in Prisma's store. */
  hidesErrors?: boolean;
  /** Whether each session gets a timestamp, as in session-file-store. */
  stamps?: boolean;
  /** The lifetime in seconds of a session without maxAge. */
  ttl?: number;
}

/** A store that an application moves in from. It keeps JSON, and expires it by `Date`. */
export class OldStore extends Store {
  readonly texts = new Map<string, string>();
  readonly ends = new Map<string, number>();
  readonly ttl: number | undefined;
  /** The ids that `set` was called with. */
  written: string[] = [];
  /** While it's set, the store is down. */
  error: Error | undefined;
  /** Changes what `get` returns. */
  alter = (session: SessionData): SessionData => session;
  beforeSet: (sid: string) => Promise<void> = async () => {};
  readonly #habits: Habits;

  constructor(habits: Habits = {}) {
    super();
    this.#habits = habits;
    this.ttl = habits.ttl;
    if (habits.touches) {
      this.touch = (sid, session, done) => {
        const stored = this.read(sid);
        if (stored && !this.error) {
          this.#write(sid, stored, session);
        }
        (done as Done)(this.error);
      };
    }
  }

  get(sid: string, done: Done): void {
    const session = this.error ? null : this.read(sid);
    done(this.#habits.hidesErrors ? undefined : this.error, session && this.alter(session));
  }

  async set(sid: string, session: SessionData, done: Done): Promise<void> {
    await this.beforeSet(sid);
    if (!this.error) {
      this.written.push(sid);
      this.#write(sid, session, session);
    }
    done(this.error);
  }

  destroy(sid: string, done: Done): void {
    if (!this.error) {
      this.texts.delete(sid);
    }
    done(this.error);
  }

  #write(sid: string, session: SessionData, { cookie }: SessionData): void {
    this.texts.set(sid, JSON.stringify({ ...session, ...(this.#habits.stamps && { stamp: Date.now() }) }));
    this.ends.set(sid, cookie.expires?.getTime() ?? Date.now() + (this.ttl ?? 86_400) * 1000);
  }

  read(sid: string): SessionData | null {
    return this.texts.has(sid) && this.ends.get(sid)! > Date.now() ? JSON.parse(this.texts.get(sid)!) : null;
  }

  liveIds(): string[] {
    return [...this.texts.keys()].filter((sid) => this.ends.get(sid)! > Date.now());
  }

  /** Saves a session that was extended for long, so its stored expiry is past. */
  put(sid: string, fields: object): void {
    this.texts.set(sid, JSON.stringify({ cookie: { originalMaxAge: 3_600_000, expires: new Date(0) }, ...fields }));
    this.ends.set(sid, Date.now() + 3_600_000);
  }
}
