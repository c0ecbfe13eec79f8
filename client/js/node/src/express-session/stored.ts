import type { Cookie, SessionData } from "express-session";
import { type Fields, fieldsOf } from "../stores/sessions.js";
import { mostBytes } from "../stores/texts.js";
import type { SealedIds } from "./sealed-ids.js";

/** Converts sessions to text and back, for values that JSON cannot encode. */
export interface Serializer {
  parse(text: string): SessionData | Promise<SessionData>;
  stringify(session: SessionData): string;
}

/** The stored form of a session: the encrypted id, and either the session's fields or the text of a serializer. */
export type Stored = Partial<SessionData> & { id?: string | undefined; serialized?: string };

/** A session is stored without its encrypted id if it's within `roomForId` bytes below a limit. Older nodes have the first. */
const limits = [65_536, mostBytes];
const roomForId = 536;

/** Converts between the sessions of express-session and their stored form. */
export class StoredSessions {
  readonly #ids: SealedIds;
  readonly #serializer: Serializer | undefined;
  /** The encrypted id of each request's session, so that a request encrypts it once. */
  readonly #sealed = new WeakMap<object, { sid: string; id: string | undefined }>();

  /**
   * Spaces after the encrypted id say what was sent with a login: one for the owner, one for claims, and two for a profile.
   * After the application sets one of these options, a session therefore counts as changed, and its next request saves it.
   * Base64 decoders ignore spaces, so earlier releases can read the id, too.
   */
  ownedMark: string = " ";

  constructor(ids: SealedIds, serializer: Serializer | undefined) {
    this.#ids = ids;
    this.#serializer = serializer;
  }

  of(sid: string, session: SessionData): Stored {
    return this.ofOwner(sid, session, undefined);
  }

  ofOwner(sid: string, session: SessionData, owner: string | undefined): Stored {
    const { id: _listed, ...plain } = session as Stored;
    plain.cookie = withoutExpiry(session.cookie) as Cookie;
    const stored: Stored = this.#serializer ? { serialized: this.#serializer.stringify(plain as SessionData) } : plain;
    const id = this.#sealedId(sid, session);
    stored.id = id && owner !== undefined ? id + this.ownedMark : id;
    return stored;
  }

  /** Returns the fields to store. They lack the encrypted id if it might not fit. */
  fields(sid: string, session: SessionData, owner: string | undefined): Fields {
    const fields = fieldsOf(this.ofOwner(sid, session, owner));
    let bytes = 1;
    fields.forEach((json, field) => (bytes += field === "id" ? 0 : Buffer.byteLength(field) + Buffer.byteLength(json) + '"":,'.length));
    limits.some((limit) => bytes > limit - roomForId && bytes <= limit) && fields.delete("id");
    return fields;
  }

  #sealedId(sid: string, session: SessionData): string | undefined {
    if (this.#sealed.get(session)?.sid !== sid) {
      this.#sealed.set(session, { sid, id: this.#ids.close(sid) });
    }
    return this.#sealed.get(session)!.id;
  }

  async read(stored: Stored): Promise<SessionData> {
    const { id, ...session } = stored;
    const { serialized } = session;
    // If a serializer is used, `serialized` has the whole session as text, and there is no cookie. If there is a
    // cookie, `serialized` is a field that the application has set.
    if (serialized === undefined || stored.cookie) {
      return session as SessionData;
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
  const data = (cookie as { toJSON?(): Cookie }).toJSON?.() ?? cookie;
  const settings: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(data)) {
    if (value !== undefined && name !== "expires" && name !== "originalExpires" && name !== "originalMaxAge") {
      settings[name] = value;
    }
  }
  const { expires, originalMaxAge } = data;
  const maxAge = originalMaxAge === undefined && expires ? new Date(expires).getTime() - Date.now() : originalMaxAge;
  settings["originalMaxAge"] = maxAge && Math.ceil(maxAge / 1000) * 1000;
  if (maxAge === null && expires) {
    settings["expires"] = expires; // a fixed end, which only Fastify has
  }
  return settings;
}
