import type { Kept } from "./sessions.js";

export interface KeptItem {
  value: Uint8Array;
  type: string;
  owner: string | null;
  version: number;
  ends: number;
  session?: Kept | undefined;
}

/** What `Links` needs of the in-memory cluster's items. */
export interface ItemStore {
  get(name: string): KeptItem | undefined;
  set(name: string, item: Omit<KeptItem, "version" | "ends">, ttl: number): KeptItem;
}
