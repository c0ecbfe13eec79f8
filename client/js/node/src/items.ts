import type { Answer } from "./transport/answer.js";
import { HoldfastError } from "./errors.js";
import type { CallOptions, PageOptions, WriteOptions } from "./options.js";
import { address, agent, orNull, required, requireIfPresent, type Scope, withQuery } from "./scope.js";
import type { ItemLogin, Items, Value } from "./surface.js";
import { wellFormed } from "./well-formed.js";
import { subjectOf } from "./transport/written.js";

/** The options of `get` in the stores of this package. */
export interface StoreReading extends CallOptions {
  /** Lets the `value` of a text item be empty, which saves a copy. */
  textOnly?: boolean;
  /** The browser whose own session the item is. The read then counts as activity of a linked login. */
  visitor?: Client | undefined;
}

/** The browser that uses a linked session. */
export type Client = Pick<ItemLogin, "ip" | "userAgent">;

/** The options of `touch` in the stores of this package. */
export type StoreTouching = WriteOptions & { client?: Client | undefined };

/** A page of keys with their items, in the same order. Only a call with `values: "true"` gets `values`. */
export interface ValuePage {
  keys: string[];
  /** `value` is in base64. */
  values?: { value: string; content_type: string; etag: string; ttl: number; session_id?: string }[];
  next?: string;
}

/** The items of a namespace, with the calls that only the stores of this package use. */
export interface StoreItems extends Items {
  keys(options?: PageOptions & { owner?: string; values?: "true" | undefined }): Promise<ValuePage>;
  /** Deletes all items in one step. */
  deleteAll(): Promise<void>;
}

/** Returns the items of one namespace. */
export function itemsOf(scope: Scope, namespace: string): StoreItems {
  const all = `/api/items/${segment(namespace)}/`;
  const at = (key: string): string => `${all}${segment(key)}/`;
  return {
    async get(key, options: StoreReading = {}) {
      // Without a key, a node would reject these headers first, and its error wouldn't name HOLDFAST_KEY.
      const headers = options.visitor && scope.transport.key ? { "Holdfast-Touch": "yes", ...clientHeaders(options.visitor) } : undefined;
      const answer = await scope.find(at(key), options, headers);
      return answer && Object.assign(value(answer, options.textOnly), version(answer), { ttl: Number(answer.headers.get("holdfast-ttl")) });
    },
    async set(key, value, options) {
      const text = typeof value === "string";
      const { header, query } = owned(options.owner);
      const headers = {
        "Content-Type": options.contentType ?? (text ? "text/plain; charset=utf-8" : "application/octet-stream"),
        "Holdfast-TTL": String(options.ttl),
        "Holdfast-Owner": header,
        "If-None-Match": options.ifAbsent ? "*" : undefined,
        "If-Match": options.ifMatch,
        ...(options.login && loginHeaders(options.login)),
      };
      const answer = await scope.write("PUT", withQuery(at(key), query), options, value, headers);
      if (options.login?.replaces?.key) {
        scope.transport.written.note(subjectOf(at(options.login.replaces.key), undefined), answer.index);
      }
      return { ...version(answer), created: answer.status === 201, ...(answer.headers.get("holdfast-moved") && { moved: true }) };
    },
    async delete(key, { ifMatch, ...options } = {}) {
      await scope.write("DELETE", at(key), options, undefined, { "If-Match": ifMatch });
    },
    async touch(key, ttl, { client, ...options }: StoreTouching = {}) {
      const headers = { "Holdfast-TTL": String(ttl), ...(client && clientHeaders(client)) };
      const call = scope.write("POST", `${at(key)}touch/`, options, undefined, headers);
      return (await orNull(call, "not_found")) !== null;
    },
    async take(key, options = {}) {
      const answer = await orNull(scope.write("POST", `${at(key)}take/`, options), "not_found");
      return answer && value(answer);
    },
    async increment(key, { ttl, by = 1, owner, ...options }) {
      const { header, query } = owned(owner);
      const headers = { "Holdfast-TTL": String(ttl), "Holdfast-Owner": header };
      const answer = await scope.write("POST", withQuery(`${at(key)}increment/`, query), options, { by }, headers);
      return answer.json<{ value: number }>().value;
    },
    async keys(filter = {}) {
      const { owner, limit, cursor, values, ...options } = requireIfPresent(filter, "owner");
      return (await scope.read(withQuery(all, { owner, limit, cursor, values }), options)).json();
    },
    async deleteOwned(owner, options = {}) {
      const answer = await scope.write("DELETE", withQuery(all, { owner: required("owner", owner) }), options);
      const { deleted, missing } = answer.json<{ deleted: number; missing?: string[] }>();
      scope.transport.warnings.unconfirmed(missing);
      return { deleted, index: answer.index! };
    },
    async deleteAll() {
      const answer = await scope.write("DELETE", `${all}?all=true`, {});
      scope.transport.warnings.unconfirmed(answer.json<{ missing?: string[] }>().missing);
    },
  };
}

function loginHeaders({ user, iss, sub, sid, profile, replaces, ...client }: ItemLogin): Record<string, string | undefined> {
  let login = `user=${encodeURIComponent(wellFormed(user))}`;
  if (iss) {
    login += `&${new URLSearchParams({ iss, sub: sub ?? "", sid: sid ?? "" })}`;
  }
  if (profile) {
    login += `&${new URLSearchParams({ email: short(profile.email), name: short(profile.name) })}`;
  }
  if (replaces) {
    login += `&${new URLSearchParams({ replaces: replaces.key, session: replaces.sessionId })}`;
  }
  return { "Holdfast-Login": login, ...clientHeaders(client) };
}

function clientHeaders({ ip, userAgent }: Client): Record<string, string | undefined> {
  return { "Holdfast-Client-IP": address(ip), "Holdfast-Client-User-Agent": agent(userAgent) };
}

/** Drops a value that no node accepts, because a header that's too long would fail the login. */
const short = (text: unknown): string => (typeof text === "string" && text.length <= 512 ? text : "");

function version({ headers }: Answer): { etag: string; sessionId?: string } {
  const [etag, sessionId] = [headers.get("etag")!, headers.get("holdfast-session-id")];
  return sessionId ? { etag, sessionId } : { etag };
}

/** Encodes one segment of a path. Throws for "", "." and "..", which URL parsers remove even if they are escaped. */
function segment(text: string): string {
  if (text === "" || text === "." || text === "..") {
    throw new HoldfastError({
      code: "invalid_request",
      detail: `${JSON.stringify(text)} cannot be the name of an item or a namespace`,
    });
  }
  return encodeURIComponent(wellFormed(text));
}

function value(answer: Answer, textOnly = false): Value {
  const contentType = answer.headers.get("content-type")!;
  return { value: textOnly && contentType?.startsWith("text/") ? answer.body : answer.bytes(), text: () => answer.text(), contentType };
}

/**
 * Returns the owner of an item as a header. HTTP strips white space around a header's value and allows no control
 * characters. An owner that a header cannot carry unchanged is also sent in the query, which nodes prefer.
 * Bun 1.3 sends characters outside ASCII as other bytes.
 */
function owned(owner: string = ""): { header: string | undefined; query: { owner?: string } } {
  const text = owner.replace(/^[\0- ]+|[\0- ]+$/g, "");
  const header = ("Bun" in globalThis ? /[^ -~]/ : /\p{Cc}/u).test(text) ? "" : text;
  return { header: utf8(header) || undefined, query: header === owner ? {} : { owner } };
}

/** Encodes a header's value as UTF-8. fetch sends each character of a header as one byte. */
const utf8 = (text: string): string => (/^[ -~]*$/.test(text) ? text : String.fromCharCode(...new TextEncoder().encode(text)));
