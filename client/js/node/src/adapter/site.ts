import type { Holdfast } from "../holdfast.js";
import type { Items } from "../surface.js";
import type { CookieSettings } from "./cookie.js";
import type { Origins } from "./origin.js";
import type { Connection } from "./proxies.js";
import type { StreamLimit } from "./stream-limit.js";

/** What the handling of one request needs from its `Application`, which describes these members. */
export interface Site<Data extends object> {
  readonly holdfast: Holdfast;
  readonly signIns: Items;
  readonly writableKeys: readonly (keyof Data & string)[] | undefined;
  readonly cookie: CookieSettings;
  readonly origins: Origins;
  readonly streamLimit?: StreamLimit;
  readonly lateTokens: WeakMap<object, string>;
  addressOf(headers: Headers, connection?: Connection): string | undefined;
  warnOnce(message: string, subject?: string): void;
  warnOfRejectedCookie(headers: Headers): void;
}
