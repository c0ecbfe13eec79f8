import { VersionConflictError } from "../errors.js";
import type { ItemLogin } from "../surface.js";
import { longestLife, type Name, nameOf, type Texts } from "./texts.js";

/** The JSON of each field of a session. A Map, because a field may be called "constructor". */
export type Fields = ReadonlyMap<string, string>;

/** A session as this process has last read it from the cluster or written it there. */
interface Kept {
  fields: Fields;
  etag: string;
  /** The expiry by this process's clock, in milliseconds since 1970. */
  ends: number;
  /** The id of the linked Holdfast session. */
  sessionId: string | undefined;
}

/** What this process knows about an object that the framework uses as a session. */
interface Known {
  name: Name;
  kept: Kept;
  /** The fields as the caller has last read or saved them. Fields that differ from these were changed by the caller. */
  seen: Fields;
  /** When the caller read or created the session, by the monotonic clock. */
  since: number;
}

export interface SaveOptions {
  /**
   * Lifetime in seconds from now. The cluster may store the session slightly longer, so that not every request has to
   * extend it.
   */
  ttl: number;
  /** Maximum number of seconds for which the cluster stores the session. */
  most?: number | undefined;
  owner?: string | undefined;
  /** The id of the login at the identity provider (`sid`), by which `ofLogin` finds the session. */
  login?: string | undefined;
  /** Links the session to a Holdfast session. */
  link?: ItemLogin | undefined;
  /** Says whose session the result of a merge is, because the other request may have logged a user in or out. */
  whose?: ((merged: object) => Promise<Whose>) | undefined;
  /** The exact expiry for `get`, in milliseconds since 1970. */
  expires?: number | undefined;
}

export type Whose = Pick<SaveOptions, "owner" | "login" | "link">;

/** The field of a stored session with its exact expiry. */
const expiryField = "holdfast.expires";

/**
 * Sessions of a framework that reads a session at the beginning of a request, and writes it at the end. Other requests
 * may change or end the session in between. Therefore:
 *
 *   - only the fields that the request has changed are written;
 *   - a session that has ended is not created again;
 *   - an unchanged session is not written, and is not extended by each request. To allow this, it is stored for up to a
 *     minute longer than its lifetime, unless `most` forbids it.
 *
 * Sessions are recognised by object identity: the framework must return the object from `get`, or one that was
 * registered with `passOn`.
 */
export class Sessions<Session extends object> {
  readonly #texts: Texts;
  readonly #logins: Texts | undefined;
  readonly #known = new WeakMap<object, Known>();
  /** The last pending write of each object. Writes of one object run in order. */
  readonly #writes = new WeakMap<object, Promise<unknown>>();

  /**
   * `logins` has an empty item for each session that was saved with `login`. It has the session's name, and the login
   * as its owner.
   */
  constructor(texts: Texts, logins?: Texts) {
    this.#texts = texts;
    this.#logins = logins;
  }

  /** Returns a session, and when it expires, in milliseconds since 1970. */
  async get(name: Name): Promise<{ session: Session; expires: number } | null> {
    const text = await this.#texts.get(name);
    if (!text) {
      return null;
    }
    const session = JSON.parse(text.text) as Session & { [expiryField]?: number };
    const exact = session[expiryField];
    delete session[expiryField];
    const fields = fieldsOf(session);
    const ends = endOf(text.ttl);
    this.#known.set(session, { name, seen: fields, since: performance.now(), kept: { fields, etag: text.etag, ends, sessionId: text.sessionId } });
    // An extension does not write the session. The stored expiry is then too early, by more than the tolerance.
    const expires = exact && Math.abs(exact - ends) <= rounding * 1000 ? exact : ends;
    return { session, expires };
  }

  async delete(name: Name): Promise<void> {
    await Promise.all([this.#texts.delete(name), this.#logins?.delete(name)]);
  }

  /** Yields the names of a login's sessions, in pages. Some may have ended. */
  async *ofLogin(login: string): AsyncGenerator<Name[], void> {
    yield* this.#logins?.names(login) ?? [];
  }

  /** Registers the object `to` as the same session as the object `from`. */
  passOn(from: object, to: object): void {
    const known = this.#known.get(from);
    if (known) {
      this.#known.set(to, known);
    }
  }

  knows(object: object): boolean {
    return this.#known.has(object);
  }

  /** Makes the next `save` of an object create a session. */
  forget(object: object): void {
    this.#known.delete(object);
  }

  /** Waits for the pending writes of an object. If its session is linked, returns what's stored, and what `move` needs. */
  async linked(object: object): Promise<{ stored: Session; since: number; replaces: ItemLogin["replaces"] } | undefined> {
    await this.#writes.get(object)?.catch(() => {});
    const known = this.#known.get(object);
    const sessionId = known?.kept.sessionId;
    return sessionId ? { stored: JSON.parse(textOf([...known.kept.fields])), since: known.since, replaces: { key: known.name, sessionId } } : undefined;
  }

  /**
   * Creates a session with the login in `link.replaces`, and reports whether the cluster has deleted the old one. The next
   * save of `to` writes, even if it has no changes, because it decides whether the login continues.
   */
  async move(id: string, fields: Fields, options: SaveOptions, to: object): Promise<boolean> {
    const [name, none] = [await nameOf(id), new Map<string, string>()];
    const { moved = false, ...kept } = await this.#write(name, fields, options);
    this.#known.set(to, { name, seen: none, since: performance.now(), kept: { ...kept, fields: none } });
    return moved;
  }

  /**
   * Reports whether a session differs from what the caller last read or saved, ignoring the field `except`. `from` is
   * the object that is registered for the session. Returns undefined if it is not registered.
   */
  changed(fields: Fields, from: object, except?: string): boolean | undefined {
    const known = this.#known.get(from);
    return known && !same(known.seen, fields, except);
  }

  /** Reports whether the stored session has this field `id`, and needs no extension. */
  isCurrent(from: object, id: string | undefined, options: SaveOptions): boolean {
    const kept = this.#known.get(from)?.kept;
    return !!kept && kept.fields.get("id") === JSON.stringify(id) && !needsExtension(kept, options);
  }

  /**
   * Saves a session. If `from` is registered with this id, the changes are merged into the stored session. Otherwise a
   * new session is created. Returns false if the session has ended. `session` may be the result of `fieldsOf`.
   */
  save(id: string, session: object, options: SaveOptions, from: object = session): Promise<boolean> {
    return this.#inTurn(from, session, async (fields) => {
      const name = await nameOf(id);
      if (this.#known.get(from)?.name === name) {
        return this.#merge(name, fields, options, from);
      }
      this.#known.set(from, { name, seen: fields, since: performance.now(), kept: await this.#write(name, fields, options) });
      return true;
    });
  }

  /** Merges the changes into the stored session. Never creates a session. Returns false if the session has ended. */
  update(id: string, session: object, options: SaveOptions, from: object = session): Promise<boolean> {
    return this.#inTurn(from, session, async (fields) => this.#merge(await nameOf(id), fields, options, from));
  }

  /** Replaces a session from `get`. Returns false or throws a VersionConflictError if it has ended or changed since. */
  async overwrite(read: object, fields: Fields, options: SaveOptions): Promise<boolean> {
    const { name, kept } = this.#known.get(read)!;
    return (await this.#replace(name, kept, fields, options)) !== null;
  }

  #inTurn(from: object, session: object, write: (fields: Fields) => Promise<boolean>): Promise<boolean> {
    // Copy the fields now, because the request may continue to change the session.
    const fields = session instanceof Map ? session : fieldsOf(session);
    const before = this.#writes.get(from)?.catch(() => {}); // the caller of the previous write has received its error
    const turn = Promise.resolve(before).then(() => write(fields));
    this.#writes.set(from, turn);
    return turn;
  }

  async #merge(name: Name, fields: Fields, options: SaveOptions, from: object): Promise<boolean> {
    const known = this.#known.get(from);
    for (let kept = known?.kept ?? (await this.#reread(name)); kept; kept = await this.#reread(name)) {
      try {
        const all = merged(known?.seen ?? kept.fields, fields, kept.fields);
        const whose = all !== fields && (await options.whose?.(JSON.parse(textOf([...all])) as object));
        const saved = await this.#replace(name, kept, all, whose ? { ...options, ...whose } : options);
        this.#known.set(from, { name, seen: fields, since: known?.since ?? performance.now(), kept: saved ?? kept });
        return saved !== null;
      } catch (error) {
        if (!(error instanceof VersionConflictError)) {
          throw error;
        }
      }
    }
    return false;
  }

  /** Writes the session if it has changed, or extends it if necessary. Returns null if it has ended. */
  async #replace(name: Name, kept: Kept, fields: Fields, options: SaveOptions): Promise<Kept | null> {
    if (!same(fields, kept.fields)) {
      return this.#write(name, fields, options, kept.etag);
    }
    if (!needsExtension(kept, options)) {
      return kept;
    }
    const ttl = itemTtl(options);
    const [live] = await Promise.all([this.#texts.touch(name, ttl), this.#saveLogin(name, options)]);
    return live ? { ...kept, ends: endOf(ttl) } : null;
  }

  async #write(name: Name, fields: Fields, options: SaveOptions, ifMatch?: string): Promise<Kept & { moved?: boolean }> {
    const stored = options.expires ? [...fields, [expiryField, JSON.stringify(options.expires)]] : [...fields];
    const ttl = itemTtl(options);
    const [{ etag, sessionId, moved }] = await Promise.all([
      this.#texts.put(name, textOf(stored), { ttl, owner: options.owner, login: options.link, ifMatch }),
      this.#saveLogin(name, options),
    ]);
    return { fields, etag, ends: endOf(ttl), sessionId, moved };
  }

  async #saveLogin(name: Name, { login, most = longestLife }: SaveOptions): Promise<void> {
    if (login) {
      await this.#logins?.set(name, "", { ttl: most, owner: login });
    }
  }

  async #reread(name: Name): Promise<Kept | undefined> {
    const found = await this.get(name);
    return found ? this.#known.get(found.session)!.kept : undefined;
  }
}

const textOf = (fields: string[][]): string => `{${fields.map(([field, json]) => `${JSON.stringify(field)}:${json}`)}}`;

const endOf = (ttl: number): number => Date.now() + ttl * 1000;

/** Tolerance in seconds when expiry times are compared. Nodes round a lifetime to whole seconds. */
const rounding = 2;

/** Returns the additional seconds for which a session is stored: a tenth of its lifetime, at most a minute. */
const margin = (ttl: number): number => Math.min(60, ttl / 10);

/**
 * Returns the seconds for which the cluster stores a session: its lifetime and the margin, so that the session stays
 * live if an extension is skipped.
 */
const itemTtl = ({ ttl, most = longestLife }: SaveOptions): number => Math.min(ttl + margin(ttl), most, longestLife);

/**
 * Returns the minimum number of seconds by which an extension must move the expiry. Smaller extensions are skipped. If
 * `most` leaves no margin, the session then ends up to a hundredth of its lifetime early, and at most a minute.
 */
const minimumGain = (options: SaveOptions): number =>
  Math.max(itemTtl(options) - options.ttl, rounding, Math.min(60, options.ttl / 100));

function needsExtension({ ends }: Kept, options: SaveOptions): boolean {
  const gained = (endOf(itemTtl(options)) - ends) / 1000;
  return gained < -rounding || gained > minimumGain(options);
}

export function fieldsOf(session: object): Map<string, string> {
  const fields = new Map<string, string>();
  for (const field of Object.keys(session)) {
    const json = JSON.stringify(session[field as keyof object]) as string | undefined;
    json !== undefined && fields.set(field, json);
  }
  return fields;
}

const fieldNames = (...all: Fields[]): string[] => all.flatMap((fields) => [...fields.keys()]);

const same = (a: Fields, b: Fields, except?: string): boolean => includes(a, b, except) && includes(b, a, except);

function includes(all: Fields, some: Fields, except?: string): boolean {
  for (const [field, json] of some) {
    if (field !== except && all.get(field) !== json) {
      return false;
    }
  }
  return true;
}

/** Returns the stored fields (`kept`) with the changes that a request has made to the fields it read (`seen`). */
function merged(seen: Fields, now: Fields, kept: Fields): Fields {
  if (seen === kept) {
    return now; // nobody else has written
  }
  const all = new Map(kept);
  for (const field of fieldNames(seen, now).filter((field) => seen.get(field) !== now.get(field))) {
    const json = now.get(field);
    json === undefined ? all.delete(field) : all.set(field, json);
  }
  return all;
}
