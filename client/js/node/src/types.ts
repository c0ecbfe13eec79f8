/** The objects of the HTTP API. Their fields have the same names as in docs/openapi.yaml. */

/** The data of a session: any JSON object. */
export type AnyData = Record<string, unknown>;

/** A session, without its token. Times are RFC 3339 in UTC, with milliseconds. */
export interface Session<Data extends object = AnyData> {
  /** Identifies the session. It is public and grants no access. */
  id: string;
  /** Null for an anonymous session. */
  user_id: string | null;
  tenant_id: string | null;
  data: Data;
  /** Incremented by each change of `data`. The option `ifMatch` of a change is compared with it. */
  version: number;
  created_at: string;
  updated_at: string;
  last_active_at: string;
  idle_expires_at: string;
  absolute_expires_at: string;
  /** The earlier of `idle_expires_at` and `absolute_expires_at`. */
  expires_at: string;
  /** Seconds until `expires_at`, by the cluster's clock. Correct even if the clock of this machine is not. */
  expires_in: number;
  auth: SessionAuth;
  device: SessionDevice;
  /** The staff member who uses this session in the name of its user. Absent in all other sessions. */
  act?: Impersonator | null;
  /** The only top-level fields of `data` that the user may write. Absent if the session has no such list. */
  writable_keys?: string[];
  /** Whether the cookie outlives the browser. Absent if the login made no choice. */
  remember?: boolean;
  /** Present if a tenant key created the session. Its token then reaches only sessions of that tenant. */
  confined?: true;
  /** In a linked session, the namespace of the framework's session store. */
  store?: string;
  /** For forward authentication; see `CreateSession`. All three are absent if none is set. */
  app?: string | null;
  email?: string | null;
  groups?: string[];
  /** The login name. Absent if there is none. Users can often change it, so identify them by `user_id`. */
  name?: string;
  /** Whether this session belongs to the token of the request. */
  is_current: boolean;
}

/** How the user logged in. */
export interface SessionAuth {
  issuer: string | null;
  subject: string | null;
  method: string | null;
  /** When the user last authenticated. */
  time: string | null;
  /** The strength of the login, as the identity provider calls it, such as "aal2". */
  acr?: string;
  /** The factors of the login, such as ["pwd", "otp"]. RFC 8176 lists common names. */
  amr?: string[];
}

/** How a user logged in, for services that have checked the login themselves. */
export type LoginDetails = NonNullable<CreateSession["auth"]>;

/** The staff member who acts for the user of a session. */
export interface Impersonator {
  /** The user id of the staff member. */
  sub: string;
  /** The staff member's own session. Events and short tokens do not contain it. */
  sid?: string;
  /** Why the staff member acts for the user. Events and short tokens do not contain it. */
  reason?: string;
}

/** The device that last used the session. */
export interface SessionDevice {
  ip: string | null;
  user_agent: string | null;
  /** Derived from the user agent, for example "Firefox on Linux". */
  name: string | null;
  first_ip: string | null;
  /** The name that the user has given to the device. */
  label: string | null;
}

/**
 * A merge patch (RFC 7396) of `Data`: null removes a key, objects are merged, other values replace the old ones. Keys
 * that the patch omits do not change.
 */
export type Patch<Data extends object = AnyData> = {
  [Key in keyof Data]?: Data[Key] extends readonly unknown[]
    ? Data[Key] | null
    : Data[Key] extends object
      ? Patch<Data[Key]> | null
      : Data[Key] | null;
};

/** The request to create a session. Durations are texts such as "30m", "24h" or "1 hour". */
export interface CreateSession<Data extends object = AnyData> {
  /** Omit it to create an anonymous session. Calls that concern all sessions of a user do not affect anonymous ones. */
  user_id?: string | null;
  tenant_id?: string | null;
  data?: Data;
  idle_timeout?: string;
  absolute_timeout?: string;
  auth?: {
    issuer?: string;
    subject?: string;
    /** The id of the login at the identity provider, for its back-channel logout. No response contains it. */
    sid?: string;
    method?: string;
    /** When the user authenticated: `new Date().toISOString()`. Without it, the login never counts as recent. */
    time?: string;
    acr?: string;
    amr?: string[];
  };
  /** The keys of `data` to copy from an anonymous session, whose token is in the option `replaces`. */
  carry?: string[];
  /** The only top-level fields of `data` that the user may write; `[]` for none. */
  writable_keys?: readonly string[] | undefined;
  /**
   * The user's choice whether the cookie outlives the browser. It doesn't change the timeouts. Default: the cookie's
   * option `maxAge` decides.
   */
  remember?: boolean | undefined;
  /** The application that the session opens behind forward authentication. */
  app?: string | undefined;
  /** The verified address that the application gets. */
  email?: string | undefined;
  /** The groups that the application gets. */
  groups?: readonly string[] | undefined;
  /** The login name that the application gets. */
  name?: string | undefined;
}

/** The tokens that an identity provider has issued for a session's user. Other fields of a token response are ignored. */
export interface ProviderTokens {
  access_token: string;
  refresh_token?: string | undefined;
  /** Seconds until the access token expires. */
  expires_in?: number | undefined;
  /** Seconds until the refresh token expires. With it, the session outlives a refresh token that has expired. */
  refresh_expires_in?: number | undefined;
  /** A refresh token needs the nodes' `--auth-oidc-issuer` here, and their `--auth-oidc-client-id` in `client_id`. */
  issuer?: string | undefined;
  client_id?: string | undefined;
}

/** The request to create a session in which a staff member acts for a user. */
export interface Impersonate<Data extends object = AnyData> {
  user_id: string;
  /** Why the staff member acts for the user, in up to 256 bytes. */
  reason: string;
  tenant_id?: string | null;
  data?: Data;
  /** As in `CreateSession`. */
  writable_keys?: readonly string[] | undefined;
  /** Default and maximum: "1h". Nothing extends it. */
  lifetime?: string;
}

/** The request for a short token. */
export interface ShortTokenRequest {
  /** The name of the service that the token is for. */
  audience: string;
  /** From "10s" to "10m". Default: "5m". */
  lifetime?: string | undefined;
  /** The keys of `data` that the token contains. Only keys in `--protected-keys` of the nodes are allowed. */
  claims?: readonly string[] | undefined;
}

/** A JWT with which another service recognizes the user of a session without a request to the cluster. */
export interface ShortToken {
  token: string;
  expires_at: string;
  /** Seconds until `expires_at`, by the cluster's clock. */
  expires_in: number;
}

/** The types of session events. Events of a user also have "refused", for a login, and later releases may add others. */
export type EventType =
  "created" | "updated" | "refreshed" | "rotated" | "revoked" | "expired" | "evicted" | "suspicious";

/** An event of a session. */
export interface SessionEvent<Type extends EventType = EventType> {
  /** Ids are unique and ordered, so a list or a stream can continue after the last id received. */
  id: string;
  type: Type;
  time: string;
  /** Empty if a login was refused. */
  session_id: string;
  user_id: string | null;
  tenant_id: string | null;
  /** The version of the session's data after the event. */
  version: number;
  /** The reason for a "revoked", "evicted", "suspicious" or "refused" event. */
  reason: string | null;
  /** Absent in "updated" and "refreshed" events, and if it is unknown. */
  device?: SessionDevice;
  /** For a linked session, the namespace of the framework's session store. */
  store?: string;
  /** The staff member who acts for the user. Absent if the user acts. */
  act?: Impersonator | null;
  /** The name of the API key that caused the event. Absent if there was none. */
  key?: string;
}

/** An event that the user of a session receives. The last event of a session is "revoked" or "expired". */
export type OwnEvent = SessionEvent<"updated" | "refreshed" | "revoked" | "expired">;

/** Totals of the cluster. */
export interface Stats {
  /** Number of live sessions. */
  sessions: number;
  /** Number of live items. */
  items: number;
  /** Number of users with a live session. */
  users: number;
  /** Numbers of sessions created, revoked and expired since the cluster was created. */
  created: number;
  revoked: number;
  expired: number;
  events: number;
  /** The database size of the node that answered. */
  database_bytes: number;
}

/** The result for one token. `active` reports whether the session is live. */
export type Introspection<Data extends object = AnyData> = { active: true; session: Session<Data> } | { active: false };

/** The result of ending several sessions. */
export interface Revoked {
  revoked: number;
  /** The log index of the logout. Reads with this `index` include the logout. */
  index: string;
  /** With `wait: "all"`: the nodes that already reject the sessions. */
  applied_on?: string[];
  /** The nodes that haven't confirmed the logout, and will reject the sessions within seconds. */
  missing?: string[];
}
