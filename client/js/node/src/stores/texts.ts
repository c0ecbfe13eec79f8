import { afterThisTurn, nodeCrypto } from "../builtins.js";
import { HoldfastError } from "../errors.js";
import { Holdfast, serviceKeyOf, warnWith } from "../holdfast.js";
import type { Client, StoreItems, StoreReading, StoreTouching, ValuePage } from "../items.js";
import type { Item, Items, SetOptions, Value } from "../surface.js";
import type { Request } from "../transport/request.js";
import type { Session } from "../types.js";
import { rejectClientOptions, type StoreOptions } from "./options.js";
import { Seal, utf8 } from "./seal.js";

/** The SHA-256 of a key. It is sent to the cluster instead of the key. */
export type Name = string & { readonly is: "SHA-256" };

export async function nameOf(key: string): Promise<Name> {
  if (nodeCrypto?.hash) {
    return nodeCrypto.hash("sha256", key) as Name; // WebCrypto would go through a thread
  }
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", utf8(key)));
  return Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("") as Name;
}

export interface Text {
  text: string;
  etag: string;
  /** Remaining time to live in seconds. */
  ttl: number;
  /** The id of the linked session. */
  sessionId?: string | undefined;
}

/** An item of a list. `found` is null if no secret decrypts it. */
export interface Listed<Found> {
  name: Name;
  found: Found | null;
}

/** The most keys that a node returns at once. It also bounds the concurrent calls for a page. */
const pageSize = 200;

/** The maximum size of an item. */
export const mostBytes: number = 512 * 1024;

/** The maximum lifetime of an item in seconds. Browsers have the same limit for cookies: 400 days. */
export const longestLife: number = 400 * 86_400;

/** The type of encrypted values. Counters are not encrypted, and neither are texts that were written before a secret was set. */
const sealed = "application/vnd.holdfast.sealed";

/**
 * Reads the secrets of a framework from the environment. A store with a `SecretSource` requires a secret, because it
 * stores tokens.
 */
export interface SecretSource {
  /** How to set the secret, for the error message. */
  hint: string;
  /** Returns the secrets. The first one encrypts new values, and the others can still decrypt old ones. */
  read(env: Record<string, string | undefined>): readonly (string | undefined)[];
}

/**
 * Stores the texts of a framework. Their keys may be credentials, such as the ids in cookies, and are replaced by
 * hashes.
 */
export class Texts {
  readonly #holdfast: Holdfast;
  readonly #items: StoreItems;
  readonly #options: StoreOptions;
  readonly #source: SecretSource | undefined;
  readonly #reading: StoreReading;

  /** If `source` is given, the values contain tokens, and cannot be stored without a secret. */
  constructor(framework: string, options: StoreOptions, source?: SecretSource) {
    rejectClientOptions(options);
    this.#holdfast = options.holdfast ?? new Holdfast({ fetch: options.fetch, transport: options.transport });
    this.#items = this.#holdfast.items(options.namespace ?? framework) as StoreItems;
    this.#options = options;
    this.#source = source;
    this.#reading = { consistency: options.consistency ?? "strong", textOnly: true };
  }

  /** Returns the texts of another namespace, with the same client. They aren't encrypted, and reads are strong. */
  beside(namespace: string): Texts {
    return new Texts(namespace, { holdfast: this.#holdfast });
  }

  /** Logs a message with the client's option `warn`. */
  warn(message: string): void {
    warnWith(this.#holdfast, message);
  }

  /** Returns a text, or null if it does not exist or no secret decrypts it. A `visitor`'s read is activity. */
  async get(name: Name, visitor?: Client): Promise<Text | null> {
    const reading: StoreReading = visitor ? { ...this.#reading, visitor } : this.#reading;
    const item = await this.#items.get(name, reading);
    return item && this.#open(name, item);
  }

  /** Reports whether a text exists, but no secret decrypts it. */
  async isUndecryptable(name: Name): Promise<boolean> {
    const item = await this.#items.get(name, this.#reading);
    return !!item && !(await this.#open(name, item));
  }

  /** Stores a text, and returns its new etag. */
  set(name: Name, text: string, { ttl, ...options }: Pick<SetOptions, "ttl" | "owner" | "ifMatch" | "ifAbsent">): Promise<string>;
  set(name: Name, text: string, options: Omit<SetOptions, "contentType">): Promise<string>;
  async set(name: Name, text: string, options: Omit<SetOptions, "contentType">): Promise<string> {
    return (await this.put(name, text, options)).etag;
  }

  /** Stores a text. If it's too large, the error names its largest field. */
  async put(name: Name, text: string, options: Omit<SetOptions, "contentType"> & Pick<Request, "isLogout">): ReturnType<Items["set"]> {
    const seal = this.#seal();
    const value = seal ? await seal.close(name, text) : text;
    if (value.length > mostBytes) {
      throw tooLarge(text, `an item holds at most ${mostBytes} bytes`); // a node may close the connection instead of responding
    }
    try {
      return await this.#items.set(name, value, { ...options, ttl: seconds(options.ttl), contentType: seal && sealed });
    } catch (error) {
      throw error instanceof HoldfastError && error.status === 413 ? tooLarge(text, error.detail) : error;
    }
  }

  /** Sets the time to live of a text, in seconds. Returns false if the text does not exist. */
  touch(name: Name, ttl: number, client?: Client): Promise<boolean> {
    const options: StoreTouching = { client };
    return this.#items.touch(name, seconds(ttl), options);
  }

  async take(name: Name): Promise<string | null> {
    const value = await this.#items.take(name);
    return value && (value.contentType === sealed ? this.#decrypt(name, value) : value.text());
  }

  increment(name: Name, ttl: number): Promise<number> {
    return this.#items.increment(name, { ttl: seconds(ttl) });
  }

  delete(name: Name, ifMatch?: string): Promise<void> {
    return this.#items.delete(name, ifMatch === undefined ? {} : { ifMatch });
  }

  async deleteOwned(owner: string): Promise<number> {
    return (await this.#items.deleteOwned(owner)).deleted;
  }

  /** Erases a user in the whole cluster, and not only in this namespace. */
  erase(user: string): Promise<void> {
    return this.#holdfast.user(user).erase();
  }

  /** Returns the Holdfast sessions of a user, by their ids. */
  async sessionsOf(user: string): Promise<Map<string, Session>> {
    const all = new Map<string, Session>();
    const { consistency } = this.#reading;
    let cursor: string | undefined;
    do {
      const page = await this.#holdfast.user(user).sessions({ consistency, limit: pageSize, cursor });
      page.sessions.forEach((session) => all.set(session.id, session));
      cursor = page.next;
    } while (cursor);
    return all;
  }

  /** Returns when a user was last logged out everywhere, in milliseconds since 1970, or NaN. */
  async lastLogout(user: string): Promise<number> {
    const page = await this.#holdfast.user(user).sessions({ consistency: "strong", limit: 1 });
    return Date.parse(page.logged_out_at ?? "");
  }

  /** Deletes all texts in one step. */
  deleteAll(): Promise<void> {
    return this.#items.deleteAll();
  }

  /** Yields the names of all texts, or only those of one owner's texts, in pages. */
  async *names(owner?: string): AsyncGenerator<Name[], void> {
    for await (const { keys } of this.#pages(owner)) {
      yield keys as Name[];
    }
  }

  /** Like `names`, but also yields the texts. */
  async *all(owner?: string): AsyncGenerator<Listed<Text>[], void> {
    for await (const { keys, values } of this.#pages(owner, "true")) {
      const listed = (keys as Name[]).map(async (name, i) => ({ name, found: await this.#open(name, itemOf(values![i]!)) }));
      yield await Promise.all(listed);
    }
  }

  /** Fetches the next page while the caller works on the last, so at most two pages are in memory. */
  async *#pages(owner: string | undefined, values?: "true"): AsyncGenerator<ValuePage, void> {
    const options = { ...this.#reading, ...(owner !== undefined && { owner }), limit: pageSize, values };
    let page = await this.#items.keys(options);
    while (page.next !== undefined) {
      const next = this.#items.keys({ ...options, cursor: page.next });
      next.catch(() => {}); // the error is thrown below, unless the caller stops first
      await new Promise<void>((resolve) => (afterThisTurn ? afterThisTurn(resolve) : resolve())); // lets the request leave
      yield page;
      page = await next;
    }
    yield page;
  }

  async #open(name: Name, item: Item): Promise<Text | null> {
    const text = item.contentType === sealed ? await this.#decrypt(name, item) : item.text();
    return text === null ? null : { text, etag: item.etag, ttl: item.ttl, sessionId: item.sessionId };
  }

  /**
   * The secrets for data that is always encrypted, such as session ids: the configured secrets, or the service key if
   * there are none.
   */
  get secrets(): readonly string[] {
    const secrets = this.#secrets;
    return secrets.length > 0 ? secrets : [serviceKeyOf(this.#holdfast) ?? []].flat();
  }

  get #secrets(): string[] {
    const { secret = this.#source?.read(globalThis.process?.env ?? {}) } = this.#options;
    return (typeof secret === "string" ? [secret] : (secret ?? [])).filter((text): text is string => !!text);
  }

  async #decrypt(name: Name, { value }: Value): Promise<string | null> {
    return (await this.#seal()?.open(name, value as Uint8Array<ArrayBuffer>)) ?? null;
  }

  /**
   * Returns the object that encrypts values, or undefined if no secret is configured. Do not call it in the
   * constructor: while an application is built, it creates the store, but has no secrets.
   */
  #seal(): Seal | undefined {
    const secrets = this.#secrets;
    if (secrets.length === 0 && this.#source) {
      throw new HoldfastError({ code: "secret_missing", detail: `values with tokens must be encrypted: ${this.#source.hint}` });
    }
    return secrets.length === 0 ? undefined : new Seal(secrets);
  }
}

function itemOf({ value, content_type, etag, ttl, session_id }: NonNullable<ValuePage["values"]>[number]): Item {
  const bytes = Buffer.from(value, "base64");
  const link = session_id && { sessionId: session_id };
  return { value: bytes, text: () => bytes.toString(), contentType: content_type, etag, ttl, ...link };
}

const seconds = (ttl: number): number => Math.min(Math.max(1, Math.ceil(ttl)), longestLife);

function tooLarge(text: string, reason: string | undefined): HoldfastError {
  const field = largestField(text).slice(0, 3).join(".");
  const detail = `${reason}. The session has ${utf8(text).length} bytes${field && `, and its largest field is ${JSON.stringify(field)}`}`;
  return new HoldfastError({ code: "payload_too_large", status: 413, detail });
}

/** Returns the path of the largest field in JSON, such as ["user", "image"]. It descends while one field has most of the size. */
function largestField(json: string, least = 0): string[] {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return [];
  }
  if (typeof value === "string") {
    return largestField(value, least); // the text of a serializer
  }
  const fields = Object.entries(Array.isArray(value) ? {} : (value ?? {})).map(([field, part]) => [field, JSON.stringify(part)] as const);
  const [field, part] = fields.reduce((a, b) => (b[1].length > a[1].length ? b : a), ["", ""]);
  return part.length > least ? [field, ...largestField(part, part.length / 2)] : [];
}
