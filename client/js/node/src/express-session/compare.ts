// Decides how a move makes the two copies of a session agree. It has no I/O and no clock.
import { createHash } from "node:crypto";
import type { SessionData } from "express-session";

/** The hash of each field's value, by the hash of its name. */
export type Hashes = Record<string, string>;

/** The mark of a session whose first copy into Holdfast has begun. Until that's complete, only the old store counts. */
export const copying = "copying";

export interface Copies {
  ours: SessionData | null;
  theirs: SessionData | null;
  /** What both stores had when they last agreed, or null if they never have. */
  mark: Hashes | typeof copying | null;
}

/** A live session, and where it must be written. */
export interface Merged {
  action: "merge";
  session: SessionData;
  hashes: Hashes;
  writes: { ours: boolean; theirs: boolean; mark: boolean };
}

export type Verdict = Merged | { action: "nothing" | "end ours" | "end theirs" };

/**
 * If a store lacks a marked session, the session has ended there, and so ends in both. If a store lacks an unmarked
 * session, it gets a copy. If both stores have the session, the mark shows which store has changed each field.
 */
export function compare(sid: string, { ours, theirs, mark }: Copies): Verdict {
  const marked = mark === copying ? null : mark;
  if (!ours && !theirs) {
    return { action: "nothing" };
  }
  if (!theirs && mark) {
    return { action: "end ours" };
  }
  if (!ours && marked) {
    return { action: "end theirs" };
  }
  const [ourHashes, theirHashes] = [hashesOf(sid, ours), hashesOf(sid, theirs)];
  const base = marked ?? (mark === copying ? ourHashes : theirHashes);
  const session = ours && theirs ? merge(sid, base, ours, theirs) : (ours ?? theirs)!;
  const hashes = ours && theirs ? hashesOf(sid, session) : ours ? ourHashes : theirHashes;
  const writes = {
    ours: mark === copying || !same(ourHashes, hashes),
    theirs: !same(theirHashes, hashes),
    mark: !marked || !same(marked, hashes),
  };
  return { action: "merge", session, hashes, writes };
}

/** Reports whether two copies have the same data and lifetime, or are both missing. */
export const areAlike = (a: SessionData | null, b: SessionData | null): boolean => same(hashesOf("", a), hashesOf("", b));

/**
 * Takes each field from the store that has changed it. If both have, a removal wins, because it may be a logout.
 * Otherwise, the longer-lived cookie wins, and Holdfast's value of any other field.
 */
function merge(sid: string, base: Hashes, ours: SessionData, theirs: SessionData): SessionData {
  const [ourFields, theirFields] = [fieldsOf(ours), fieldsOf(theirs)];
  const fields = [...new Set([...ourFields.keys(), ...theirFields.keys()])].map((field) => {
    const [our, their] = [ourFields.get(field), theirFields.get(field)];
    const isChanged = (value: unknown): boolean => digest(sid, field, value) !== base[hash(sid, field)];
    const winsConflict = field === "cookie" ? maxAgeOf(their) > maxAgeOf(our) : their === undefined;
    return [field, isChanged(their) && (!isChanged(our) || winsConflict) ? their : our];
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

/** Returns a session's fields. They always include a cookie, because old stores need one. */
function fieldsOf(session: SessionData | null): Map<string, unknown> {
  const fields = session ? Object.entries({ ...session, cookie: session.cookie ?? { originalMaxAge: null } }) : [];
  return new Map(fields.filter(([field, value]) => field !== "id" && value !== undefined));
}

const hashesOf = (sid: string, session: SessionData | null): Hashes =>
  Object.fromEntries([...fieldsOf(session)].map(([field, value]) => [hash(sid, field), digest(sid, field, value)!]));

const same = (a: Hashes, b: Hashes): boolean =>
  Object.keys(a).length === Object.keys(b).length && Object.keys(a).every((field) => a[field] === b[field]);

/** Of a cookie, only the lifetime counts, because the expiry moves with each request. */
const digest = (sid: string, field: string, value: unknown): string | undefined =>
  value === undefined ? undefined : hash(sid, [field, field === "cookie" ? maxAgeOf(value) : value]);

/** Returns a cookie's lifetime in whole seconds, or 0. express-session loses a millisecond at some requests. */
const maxAgeOf = (cookie: unknown): number => Math.ceil(((cookie as SessionData["cookie"]).originalMaxAge ?? 0) / 1000);

/** The id is the salt, so a mark reveals nothing to the applications that share its namespace. */
const hash = (sid: string, value: unknown): string =>
  createHash("sha256").update(JSON.stringify([sid, value], comparable)).digest("base64url").slice(0, 12);

/** Hides what stores change, such as the order of keys or a Date's type, and keeps what only a serializer can store. */
function comparable(_: string, value: unknown): unknown {
  if (value instanceof Map || value instanceof Set) {
    return [...value];
  }
  if (value && typeof value === "object" && !Array.isArray(value)) {
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  }
  return typeof value === "bigint" ? String(value) : value;
}
