import type { Cookie, SessionData } from "express-session";
import { type Fields, fieldsOf, withField } from "../stores/sessions.js";
import { mostBytes } from "../stores/texts.js";
import { synchronous } from "../synchronous.js";
import type { SealedIds } from "./sealed-ids.js";

/** Converts sessions to text and back, for values that JSON cannot encode. */
export interface Serializer {
  parse(text: string): SessionData | Promise<SessionData>;
  stringify(session: SessionData): string;
}

/** The stored form of a session: the encrypted id, and either the session's fields or the text of a serializer. */
export type Stored = Partial<SessionData> & { id?: string | undefined; serialized?: string };

/** A session is stored without its encrypted id if it's within `roomForId` bytes below the limit. */
const roomForId = 536;

function hasRoomForId(json: string): boolean {
  const bytes = Buffer.byteLength(json);
  return bytes <= mostBytes - roomForId || bytes > mostBytes;
}

/**
 * Returns the spaces that follow the encrypted id of a login. Their number says what was sent with the login. After the
 * application sets one of these options, a session therefore counts as changed, and its next request saves it. Base64
 * decoders ignore spaces. The numbers are stored, so they must not change.
 */
export function ownedMark({ linkSessions, claims, profile }: { linkSessions?: unknown; claims?: unknown; profile?: unknown }): string {
  const spaces = { owner: 1, claims: linkSessions && claims ? 1 : 0, profile: linkSessions && profile ? 2 : 0 };
  return " ".repeat(spaces.owner + spaces.claims + spaces.profile);
}

/** Converts between the sessions of express-session and their stored form. */
export class StoredSessions {
  readonly #ids: SealedIds;
  readonly #serializer: Serializer | undefined;
  readonly #ownedMark: string;

  constructor(ids: SealedIds, serializer: Serializer | undefined, ownedMark: string) {
    this.#ids = ids;
    this.#serializer = serializer;
    this.#ownedMark = ownedMark;
  }

  /** Returns the stored form without the encrypted id. */
  of(sid: string, session: SessionData): Stored {
    const plain: Stored = { ...session, cookie: withoutExpiry(session.cookie) as Cookie, id: undefined };
    if (!this.#serializer) {
      return plain;
    }
    delete plain.id;
    return { serialized: synchronous("serializer.stringify", this.#serializer.stringify(plain as SessionData)) };
  }

  /** Returns the stored form with the encrypted id, if it fits. */
  ofOwner(sid: string, session: SessionData, owner: string | undefined): Stored {
    const stored = this.of(sid, session);
    return Object.assign(stored, { id: hasRoomForId(JSON.stringify(stored)) ? this.sealedId(sid, owner) : undefined });
  }

  fields(sid: string, session: SessionData, owner: string | undefined): Fields {
    return fieldsOf(this.ofOwner(sid, session, owner));
  }

  /** Appends the encrypted id to the JSON of `of`, if it fits. */
  withId(json: string, sid: string, owner: string | undefined): string {
    const id = this.sealedId(sid, owner);
    return id && hasRoomForId(json) ? withField(json, "id", id) : json;
  }

  sealedId(sid: string, owner: string | undefined): string | undefined {
    const id = this.#ids.close(sid);
    return id && owner !== undefined ? id + this.#ownedMark : id;
  }

  /** Returns the session. It may be the same object, without the encrypted id. */
  async read(stored: Stored): Promise<SessionData> {
    delete stored.id;
    const { serialized } = stored;
    // If a serializer is used, `serialized` has the whole session as text, and there is no cookie. If there is a
    // cookie, `serialized` is a field that the application has set.
    if (serialized === undefined || stored.cookie) {
      return stored as SessionData;
    }
    if (!this.#serializer) {
      throw new Error("this session was saved with a serializer: pass the same one to the store");
    }
    return this.#serializer.parse(serialized);
  }

  /** Returns the id of a stored session, or undefined if it is missing or cannot be decrypted. */
  idOf(name: string, { id }: Stored): string | undefined {
    return this.#ids.open(name, id);
  }
}

/**
 * Returns the settings of a cookie without `expires`, because the item has its own expiry. express-session calculates
 * maxAge again for each request, some milliseconds too short. The result has maxAge rounded up to seconds, so that an
 * unchanged session does not seem changed.
 */
function withoutExpiry(cookie: Cookie | undefined): object | undefined {
  if (!cookie) {
    return undefined;
  }
  const { expires, originalExpires: _, originalMaxAge, ...settings }: Partial<Cookie> & { originalExpires?: unknown } =
    (cookie as { toJSON?(): Cookie }).toJSON?.() ?? cookie;
  const maxAge = originalMaxAge === undefined && expires ? new Date(expires).getTime() - Date.now() : originalMaxAge;
  const fixedEnd = (maxAge === null && expires) || undefined; // only Fastify has one
  return Object.assign(settings, { originalMaxAge: maxAge && Math.ceil(maxAge / 1000) * 1000, expires: fixedEnd });
}
