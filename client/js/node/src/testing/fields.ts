import type { CreateSession } from "../types.js";
import type { Call } from "./call.js";
import { Refusal } from "./refusal.js";
import type { Kept } from "./sessions.js";

type List = readonly string[];

/** The rules for who may write which top-level keys of a session's data. */
export class Fields {
  readonly #writable: List | undefined;
  readonly #protected: List;

  constructor(writableKeys: List, protectedKeys: List) {
    this.#writable = writableKeys.includes("*") ? undefined : writableKeys;
    this.#protected = protectedKeys;
  }

  isProtected(key: string): boolean {
    return this.#protected.some((entry) => (entry.endsWith("*") ? key.startsWith(entry.slice(0, -1)) : key === entry));
  }

  /** Throws unless the caller, whose session is `own`, may write a patch. The general list never binds a service. */
  checkPatch(call: Call, own: Kept | undefined, patch: object, list: List | undefined): void {
    this.#check(call, own, Object.keys(patch), list ?? (call.forUser ? this.#writable : undefined));
  }

  /** Throws unless the caller may write a new session's data and carried keys, both there and in its own session. */
  checkStart(call: Call, own: Kept | undefined, { data, carry, writable_keys }: CreateSession): void {
    if (carry?.some((key) => this.isProtected(key))) {
      throw new Refusal(403, "protected_key", "a login can't carry a protected field");
    }
    this.#check(call, own, carry ?? [], writable_keys);
    this.#check(call, own, [...(carry ?? []), ...Object.keys(data ?? {})], own?.choices.writable_keys);
    this.checkPatch(call, own, data ?? {}, writable_keys);
  }

  #check(call: Call, own: Kept | undefined, keys: List, list: List | undefined): void {
    const closed = keys.find((key) => (list && !list.includes(key)) || this.isProtected(key));
    if (closed !== undefined && (call.forUser || own?.act)) {
      throw new Refusal(
        403,
        call.forUser ? "protected_key" : "impersonated",
        `only a service key may change the field ${JSON.stringify(closed)}: users may change only unprotected fields ` +
          "in the session's writable_keys or, if it has none, in the twin's writableKeys",
      );
    }
  }
}
