import type { CreateSession, EventType, Impersonator, ProviderTokens, Session, SessionAuth, SessionDevice } from "../types.js";
import type { Log } from "./log.js";
import { mergePatch } from "./merge-patch.js";
import { invalid, Refusal } from "./refusal.js";

/** The claims of a login JWT or a logout token. The in-memory cluster does not verify signatures. */
export interface Claims {
  iss?: string;
  sub?: string;
  sid?: string;
  iat: number;
  /** When the user authenticated. Without it, a JWT cannot prove a new login. */
  auth_time?: number;
  acr?: string;
  amr?: string[];
}

const minute = 60_000;
const day = 24 * 60 * minute;
export const usualIdle: number = 60 * minute;
export const usualAbsolute: number = day;
/** Milliseconds for which a token still works after a rotation. A token younger than this is not rotated. */
const grace = 30_000;

/** How the user of a session has logged in. */
export type KeptAuth = SessionAuth & { sid: string | null };

/** A token of a session. */
interface Token {
  text: string;
  /** When the token was issued. */
  since: number;
  /** The former login, if the user has logged in again since the token was issued. The token still shows this login. */
  auth?: KeptAuth;
}

/** A session of the in-memory cluster. */
export interface Kept extends Pick<Session, "id" | "user_id" | "tenant_id" | "data" | "version"> {
  /** What the login has chosen. */
  choices: Pick<Session, "writable_keys" | "remember" | "app" | "email" | "name" | "groups">;
  /** The identity provider's tokens, and when they were issued. */
  provider?: ProviderTokens & { since: number };
  /** The tokens of the session, oldest first. */
  tokens: Token[];
  created: number;
  updated: number;
  active: number;
  idle: number;
  ends: number;
  auth: KeptAuth;
  /** The staff member who acts for the user. */
  act?: Required<Impersonator>;
  device: SessionDevice;
  /** In a linked session, the namespace of its item. */
  store?: string;
}

/** The client that sent a request. */
export interface Client {
  ip: string | null;
  agent: string | null;
}

/** The sessions of the in-memory cluster. They behave as described in docs/openapi.yaml. */
export class Sessions {
  readonly #log: Log;
  readonly #kept = new Map<string, Kept>();
  readonly #loggedOut = new Map<string, number>();
  readonly counts = { created: 0, revoked: 0, expired: 0 };

  constructor(log: Log) {
    this.#log = log;
  }

  /** Returns the live sessions, newest first. Ends those that have expired. */
  live(): Kept[] {
    const due = [...this.#kept.values()].filter((kept) => this.#expiry(kept) <= this.#log.now);
    if (due.length > 0) {
      this.#log.write();
      due.forEach((kept) => this.#end(kept, "expired"));
    }
    return [...this.#kept.values()].reverse();
  }

  byId(id: string): Kept | undefined {
    return this.live().find((kept) => kept.id === id);
  }

  /**
   * Returns the session of a token. If the token was replaced more than 30 s ago, it counts as stolen, and the session
   * ends. A stream with such a token is only rejected.
   */
  byToken(text: string, { isStream = false }: { isStream?: boolean } = {}): Kept | undefined {
    const kept = this.live().find(({ tokens }) => tokens.some((token) => token.text === text));
    const next = kept?.tokens[kept.tokens.findIndex((token) => token.text === text) + 1];
    if (kept && next && this.#log.now >= next.since + grace) {
      if (isStream) {
        return undefined;
      }
      this.#log.write();
      this.#log.record("suspicious", about(kept), "token_reused");
      this.#end(kept, "revoked", "token_reused");
      return undefined;
    }
    return kept;
  }

  create(
    body: CreateSession & { auth?: Partial<KeptAuth> },
    client: Client,
    replaced: Kept | undefined,
    act?: Required<Impersonator>,
  ): Kept {
    return this.#create(body, client, replaced, act ? { act } : {}, null);
  }

  /** Creates the session of an item for a login. The caller sets `ends`. */
  link(store: string, user: string, client: Client, adopted: boolean): Kept {
    return this.#create({ user_id: user }, client, undefined, { store, tokens: [] }, adopted ? "adopted" : null);
  }

  #create(body: CreateSession & { auth?: Partial<KeptAuth> }, client: Client, replaced: Kept | undefined, more: Partial<Kept>, reason: string | null): Kept {
    const now = this.#log.now;
    const { idle, absolute } = timeouts(body);
    const carried =
      replaced?.user_id === null
        ? body.carry?.filter((key) => Object.hasOwn(replaced.data, key)).map((key) => [key, replaced.data[key]])
        : [];
    const id = idAt(now);
    const kept: Kept = {
      id,
      user_id: body.user_id || null,
      tenant_id: body.tenant_id || null,
      data: { ...Object.fromEntries(carried ?? []), ...body.data },
      version: 1,
      tokens: [{ text: newToken(id), since: now }],
      created: now,
      updated: now,
      active: now,
      idle,
      ends: now + absolute,
      auth: { ...noAuth, ...body.auth },
      ...more,
      choices: {
        ...(body.writable_keys && { writable_keys: [...new Set(body.writable_keys)].sort() }),
        ...(typeof body.remember === "boolean" && { remember: body.remember }),
        ...((body.app || body.email || body.name || body.groups?.length) && {
          app: body.app ?? null,
          email: body.email ?? null,
          ...(body.name && { name: body.name }),
          groups: [...new Set(body.groups)].sort(),
        }),
      },
      device: { ip: client.ip, user_agent: client.agent, name: client.agent, first_ip: client.ip, label: null },
    };
    this.#log.write();
    if (replaced) {
      this.#end(replaced, "revoked", "replaced");
    }
    this.#kept.set(id, kept);
    this.counts.created++;
    this.#log.record("created", about(kept), reason);
    return kept;
  }

  /**
   * Gives a session a newer login and a new token. Requests with an older token still read the old login, and never get
   * the new token.
   */
  stepUp(kept: Kept, auth: KeptAuth): string {
    this.#log.write();
    kept.tokens.forEach((token) => (token.auth ??= kept.auth));
    kept.auth = auth;
    kept.active = this.#log.now;
    const token = { text: newToken(kept.id), since: this.#log.now };
    kept.tokens.push(token);
    this.#log.record("rotated", about(kept), "step_up");
    return token.text;
  }

  /** Applies one patch to several sessions, in one write. */
  patch(all: Kept[], patch: object): void {
    this.#log.write();
    for (const kept of all) {
      const data = mergePatch(kept.data, patch as Record<string, unknown>);
      if (JSON.stringify(data) === JSON.stringify(kept.data)) {
        continue;
      }
      kept.data = data;
      kept.version++;
      kept.updated = this.#log.now;
      this.#log.record("updated", about(kept));
    }
  }

  label(kept: Kept, label: string | null): void {
    this.#log.write();
    if (label !== kept.device.label) {
      kept.device = { ...kept.device, label };
      this.#log.record("updated", about(kept));
    }
  }

  touch(kept: Kept, { ip, agent }: Client): void {
    kept.active = this.#log.now;
    kept.device = { ...kept.device, ip: ip ?? kept.device.ip, user_agent: agent ?? kept.device.user_agent };
  }

  /**
   * Extends a session. With `rotate`, also replaces its token if that is at least 30 s old, and returns the current
   * token if it differs from the token in the request (`shown`).
   */
  refresh(kept: Kept, shown: string, rotate: boolean, client: Client): string | undefined {
    this.#log.write();
    if (rotate && shown !== kept.tokens.at(-1)!.text) {
      const isFormer = kept.tokens.some(({ text, auth }) => text === shown && auth);
      return isFormer ? undefined : kept.tokens.at(-1)!.text;
    }
    this.touch(kept, client);
    const rotates = rotate && this.#log.now >= kept.tokens.at(-1)!.since + grace;
    if (rotates) {
      kept.tokens.push({ text: newToken(kept.id), since: this.#log.now });
    }
    this.#log.record(rotates ? "rotated" : "refreshed", about(kept));
    return rotates ? kept.tokens.at(-1)!.text : undefined;
  }

  /** Ends several sessions in one write, and returns their number. */
  revoke(all: Kept[], reason: string): number {
    this.#log.write();
    all.forEach((kept) => this.#end(kept, "revoked", reason));
    return all.length;
  }

  /** Makes `checkLogin` reject the earlier logins of a user, or those named "ISSUER SID" or, without a sid, "ISSUER SUBJECT". */
  logOut(whose: string): void {
    this.#loggedOut.set(whose, this.#log.now);
  }

  loggedOutAt(user: string): string | undefined {
    const time = this.#loggedOut.get(user);
    return time === undefined ? undefined : new Date(time).toISOString();
  }

  /** The login may be older than its JWT, which a refresh token can renew. */
  checkLogin({ iss, sub, sid, iat, auth_time }: Claims): void {
    if ([sub!, `${iss} ${sid || sub}`].some((whose) => Math.min(iat, auth_time || iat) * 1000 <= this.#loggedOut.get(whose)!)) {
      const detail = "the user has logged out since: send the user to the login issuer with max_age=0";
      throw new Refusal(401, "login_invalid", detail);
    }
  }

  /** Converts a session to its form in the API. `token` is the token of the request. */
  show(kept: Kept, current: Kept | undefined, token?: string): Session {
    const at = (ms: number): string => new Date(ms).toISOString();
    const {
      id,
      user_id,
      tenant_id,
      data,
      version,
      device,
      act,
    } = kept;
    const { sid: _, ...auth } = kept.tokens.find(({ text }) => text === token)?.auth ?? kept.auth;
    const expires = this.#expiry(kept);
    return {
      id,
      user_id,
      tenant_id,
      data,
      version,
      created_at: at(kept.created),
      updated_at: at(kept.updated),
      last_active_at: at(kept.active),
      idle_expires_at: at(expires),
      absolute_expires_at: at(kept.ends),
      expires_at: at(expires),
      expires_in: Math.floor((expires - this.#log.now) / 1000),
      auth,
      device,
      ...(act && { act }),
      ...(kept.store && { store: kept.store }),
      ...kept.choices,
      is_current: kept === current,
    };
  }

  #expiry(kept: Kept): number {
    return Math.min(kept.active + kept.idle, kept.ends);
  }

  #end(kept: Kept, type: EventType & ("revoked" | "expired"), reason: string | null = null): void {
    if (!this.#kept.delete(kept.id)) {
      return; // it has ended together with the session of a staff member
    }
    this.counts[type]++;
    this.#log.record(type, about(kept), reason);
    const begun = [...this.#kept.values()].filter(({ act }) => act?.sid === kept.id);
    begun.forEach((each) => this.#end(each, "revoked", "impersonator"));
  }
}

export const noAuth: KeptAuth = { issuer: null, subject: null, method: null, time: null, sid: null };

/** Returns the fields of an event about a session. */
const about = ({ id, user_id, tenant_id, version, act, store, device }: Kept): Parameters<Log["record"]>[1] => ({
  session_id: id,
  user_id,
  tenant_id,
  version,
  device,
  ...(act && { act: { sub: act.sub } }),
  ...(store && { store }),
});

/** Returns a token in the format that a real cluster uses, so that tools that search logs for tokens detect it. */
function newToken(id: string): string {
  const secret = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32))));
  return `hfs_${id}.${secret.replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "")}`;
}

const units: Record<string, number> = { ms: 1, s: 1000, m: minute, h: 60 * minute, d: day, w: 7 * day };

/** Returns the timeouts of a new session in milliseconds. Throws if they're invalid. */
export function timeouts(body: CreateSession): { idle: number; absolute: number } {
  const absolute = duration(body.absolute_timeout) || usualAbsolute;
  const idle = duration(body.idle_timeout) || Math.min(usualIdle, absolute);
  if (idle > Math.min(absolute, 90 * day) || absolute > 400 * day) {
    throw invalid("idle_timeout must be at most 90d and absolute_timeout, which is 24h by default, and at most 400d");
  }
  return { idle, absolute };
}

/** Parses a duration such as "1h30m" or "30d". */
export function duration(text: string | null | undefined): number | undefined {
  if (text === undefined || text === null) {
    return undefined;
  }
  if (!/^([\d.]+(ms|s|m|h|d|w))+$/.test(text)) {
    throw invalid(`${JSON.stringify(text)} is not a duration: write it like "30m" or "24h"`);
  }
  return [...text.matchAll(/([\d.]+)(ms|s|m|h|d|w)/g)].reduce(
    (sum, [, count, unit]) => sum + Number(count) * units[unit!]!,
    0,
  );
}

/** Returns an id that begins with the time (UUID version 7), like the session ids of a real cluster. */
const idAt = (now: number): string =>
  now.toString(16).padStart(12, "0").replace(/^.{8}/, "$&-") + `-7${crypto.randomUUID().slice(15)}`;
