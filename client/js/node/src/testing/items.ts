import type { KeptItem } from "./kept-item.js";
import type { Links } from "./links.js";
import type { Log } from "./log.js";
import { invalid, versionConflict } from "./refusal.js";

/** The preconditions of a write: the headers If-Match and If-None-Match. */
export interface Condition {
  match: string | null;
  noneMatch: string | null;
}

/** The items of the in-memory cluster. */
export class KeptItems {
  readonly #log: Log;
  readonly #kept = new Map<string, KeptItem>();
  links: Links | undefined;

  constructor(log: Log) {
    this.#log = log;
  }

  get(name: string): KeptItem | undefined {
    const item = this.#kept.get(name);
    return item && item.ends > this.#log.now && !this.links?.hasEnded(item) ? item : undefined;
  }

  get size(): number {
    return [...this.#kept.keys()].filter((name) => this.get(name)).length;
  }

  /** Reports whether the preconditions of a write hold. */
  allows(name: string, { match, noneMatch }: Condition): boolean {
    const item = this.get(name);
    return item ? !noneMatch && matches(match, etag(item)) : !match;
  }

  /** Returns the item that a write changes. Throws if a precondition does not hold. */
  check(name: string, condition: Condition): KeptItem | undefined {
    if (!this.allows(name, condition)) {
      throw versionConflict();
    }
    return this.get(name);
  }

  set(name: string, item: Omit<KeptItem, "version" | "ends">, ttl: number): KeptItem {
    const kept = { ...item, version: this.#log.write(), ends: this.#log.now + ttl * 1000 };
    this.#kept.set(name, kept);
    return kept;
  }

  touch(item: KeptItem, ttl: number): void {
    this.#log.write();
    item.ends = this.#log.now + ttl * 1000;
  }

  delete(...names: string[]): void {
    this.#log.write();
    for (const name of names) {
      this.links?.end(this.get(name), "logout");
      this.#kept.delete(name);
    }
  }

  /** Deletes the items of these owners in all namespaces. */
  erase(owners: (string | null)[]): void {
    const names = [...this.#kept].filter(([, item]) => owners.includes(item.owner)).map(([name]) => name);
    names.forEach((name) => this.links?.end(this.get(name), "everywhere"));
    this.delete(...names);
  }

  increment(name: string, by: number, ttl: number, owner: string | null): KeptItem {
    const item = this.get(name);
    const count = item ? Number(/^-?\d+$/.exec(new TextDecoder().decode(item.value))?.[0]) : 0;
    if (!Number.isSafeInteger(count + by)) {
      throw invalid("the item's value is not an integer, or is too large");
    }
    const sum = this.set(
      name,
      { type: "application/json", owner, ...item, value: new TextEncoder().encode(String(count + by)) },
      ttl,
    );
    sum.ends = item?.ends ?? sum.ends;
    return sum;
  }

  /** Returns the sorted keys of a namespace, or of one owner in it. */
  keys(namespace: string, owner: string | null): string[] {
    const prefix = `${namespace}/`;
    const names = [...this.#kept.keys()].filter((name) => name.startsWith(prefix) && this.get(name));
    return names
      .filter((name) => owner === null || this.get(name)!.owner === owner)
      .map((name) => name.slice(prefix.length))
      .sort();
  }

  /** Returns the remaining time to live of an item in seconds. */
  ttl(item: KeptItem): number {
    return Math.floor((item.ends - this.#log.now) / 1000);
  }
}

export const etag = (item: KeptItem): string => `"${item.version}"`;

/** Reports whether If-Match allows a write of an object with these ETags. */
export const matches = (match: string | null, ...etags: string[]): boolean =>
  !match || match === "*" || match.split(",").some((tag) => etags.includes(tag.trim()));
