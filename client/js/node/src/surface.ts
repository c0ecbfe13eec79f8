import type {
  CallOptions,
  FollowOptions,
  GetOptions,
  HistoryOptions,
  PageOptions,
  RevokeAllOptions,
  UpdateOptions,
  WriteOptions,
} from "./options.js";
import type {
  AnyData,
  CreateSession,
  Impersonate,
  LoginDetails,
  OwnEvent,
  Patch,
  Revoked,
  Session,
  SessionEvent,
  ProviderTokens,
  ShortToken,
  ShortTokenRequest,
} from "./types.js";

/** The session of one token, with everything that its user may do. Creating this object sends no request. */
export interface UserSession<Data extends object = AnyData> {
  /**
   * The highest log index that this object has received. Each request sends it, so that no response is older than the
   * previous one, whichever node answers. Other processes that must read the same state need it too: send it in a
   * cookie or message.
   */
  readonly index: string | undefined;
  /** Returns the session, or null if it has ended or never existed. Throws if no node can answer. */
  get(options?: GetOptions): Promise<Session<Data> | null>;
  update(patch: Patch<Data>, options?: UpdateOptions): Promise<Session<Data>>;
  /**
   * Resets the idle timeout. With `rotate`, the result may contain a new token: store it. This object already uses it.
   */
  refresh(options?: WriteOptions & { rotate?: boolean }): Promise<{ session: Session<Data>; token?: string }>;
  /**
   * Records that the user has logged in again. `login.time` must be later than that of the session's last login. The
   * session keeps its id and data, and gets a new token: store it. This object already uses it. Needs a service key. To
   * pass on a login JWT instead, use `holdfast.login(jwt).stepUp(token)`.
   */
  stepUp(login: LoginDetails, options?: WriteOptions): Promise<{ session: Session<Data>; token: string }>;
  /**
   * Creates a session in which the user of this session, a staff member, acts for another user. This session does not
   * change, and when it ends, the new one ends too. Your application decides who may act for whom. Needs a service key.
   */
  impersonate(request: Impersonate<Data>, options?: WriteOptions): Promise<Created<Data>>;
  /**
   * Returns a new short token, with which another service recognizes the user. `Holdfast.tokenSource`
   * keeps tokens, and renews them in time.
   */
  shortToken(request: ShortTokenRequest, options?: CallOptions): Promise<ShortToken>;
  /** Stores the identity provider's tokens with the session, encrypted. They end with it. */
  setProviderTokens(tokens: ProviderTokens, options?: WriteOptions): Promise<void>;
  /**
   * Returns a valid access token of the identity provider, which the cluster refreshes if necessary. The session is still valid
   * after the errors with the codes `no_provider_tokens` and `provider_failed`.
   */
  accessToken(options?: CallOptions): Promise<string>;
  /** Ends the session. Also succeeds if the session has already ended. */
  revoke(options?: WriteOptions): Promise<void>;
  /** Lists the sessions of the same user, newest first. */
  list(options?: PageOptions): Promise<SessionPage<Data>>;
  /** Ends all sessions of the user. With `keepCurrent`, this session continues. */
  revokeAll(options?: RevokeAllOptions & { keepCurrent?: boolean }): Promise<Revoked>;
  /** Returns another session of the same user, by an id from `list`. */
  device(id: string): Device<Data>;
  /** Returns past events of the user's sessions, oldest first. */
  history(options?: HistoryOptions): Promise<EventPage>;
  /**
   * Streams the events of this session since the last response that this object has received, so none is missed after a
   * `get`. The stream ends when the session ends or `signal` aborts. If a node fails, the stream continues on another
   * node without gaps or duplicates. But if the token was rotated through another object, the stream ends when its node
   * fails: open a new stream with the new token.
   */
  events(options?: FollowOptions): AsyncIterable<OwnEvent>;
}

/**
 * A session of the same user, selected by its public id. For a session of another user, calls fail with "not_found".
 */
export interface Device<Data extends object = AnyData> {
  get(options?: CallOptions): Promise<Session<Data> | null>;
  /** Sets the name that the user gives to the device. Null removes it. */
  rename(label: string | null, options?: WriteOptions): Promise<Session<Data>>;
  revoke(options?: WriteOptions): Promise<void>;
}

/** Any session, selected by its public id. For services. */
export interface SessionById<Data extends object = AnyData> {
  get(options?: CallOptions): Promise<Session<Data> | null>;
  update(patch: Patch<Data>, options?: UpdateOptions): Promise<Session<Data>>;
  revoke(options?: WriteOptions): Promise<void>;
}

/** All sessions of a user. For code that has no session token, such as a webhook. */
export interface User<Data extends object = AnyData> {
  sessions(options?: PageOptions): Promise<SessionPage<Data>>;
  /** Applies one patch to all live sessions of the user, atomically. */
  update(patch: Patch<Data>, options?: WriteOptions): Promise<{ updated: number; index: string }>;
  revokeAll(options?: RevokeAllOptions): Promise<Revoked>;
  /**
   * Logs the user out everywhere, and deletes their sessions, events, login history, and the items that they own in the
   * key's namespaces. It takes at least a second, and is safe to repeat. Apps with plain keys share their users, so it
   * erases the user in all of them. With tenant keys, it throws `change_refused` if the nodes can't tell whose
   * the data is.
   */
  erase(options?: CallOptions): Promise<void>;
}

/** The calls that need only a login JWT, and no service key. */
export interface Login<Data extends object = AnyData> {
  /** Creates a session for the subject of the JWT. */
  create(body?: Omit<CreateSession<Data>, "auth">, options?: WriteOptions): Promise<Created<Data>>;
  /**
   * Records this login in the session with this token. The JWT must be from the session's user, with a later
   * `auth_time` than the session's last login. The session keeps its id and data, and gets a new token: store it.
   */
  stepUp(token: string, options?: WriteOptions): Promise<{ session: Session<Data>; token: string }>;
  sessions(options?: PageOptions): Promise<SessionPage<Data>>;
  revokeAll(options?: RevokeAllOptions): Promise<Revoked>;
}

/** A new session. Store the token, because no later response contains it. */
export interface Created<Data extends object = AnyData> {
  token: string;
  session: Session<Data>;
  index: string;
}

export interface SessionPage<Data extends object = AnyData> {
  sessions: Session<Data>[];
  /** The value of the option `cursor` for the next page. Absent on the last page. */
  next?: string;
  /** When the user was last logged out everywhere. Only `holdfast.user(id).sessions()` has it, and not with a tenant key. */
  logged_out_at?: string;
}

export interface EventPage {
  events: SessionEvent[];
  /** The value of the option `after` for the next page. Absent if there are no more events. */
  next?: string;
}

/**
 * Values under keys that the application chooses, for example for the session store of a framework. The cluster stores
 * keys in plain text, so hash a key that is a credential.
 */
export interface Items {
  /** Returns an item, or null if it does not exist. */
  get(key: string, options?: CallOptions): Promise<Item | null>;
  set(key: string, value: Uint8Array | string, options: SetOptions): Promise<{
    etag: string;
    created: boolean;
    /** The id of the linked session. */
    sessionId?: string;
    /** True if the cluster has deleted the key in `login.replaces`. */
    moved?: boolean;
  }>;
  /** Deletes an item. Also succeeds if the item does not exist. */
  delete(key: string, options?: WriteOptions & { ifMatch?: string }): Promise<void>;
  /** Sets the time to live, in seconds. Returns false if the item does not exist. */
  touch(key: string, ttl: number, options?: WriteOptions): Promise<boolean>;
  /** Reads and deletes an item atomically. If several calls do this at once, only one gets the value. */
  take(key: string, options?: WriteOptions): Promise<Value | null>;
  /** Adds to an integer and returns the sum. The first call creates the item, and sets its time to live and owner. */
  increment(key: string, options: WriteOptions & { ttl: number; by?: number; owner?: string }): Promise<number>;
  keys(options?: PageOptions & { owner?: string }): Promise<{ keys: string[]; next?: string }>;
  /** Deletes all items of an owner, atomically. */
  deleteOwned(owner: string, options?: WriteOptions): Promise<{ deleted: number; index: string }>;
}

export interface SetOptions extends WriteOptions {
  /** Time to live in seconds. */
  ttl: number;
  /** The owner of the item, for `keys` and `deleteOwned`. */
  owner?: string | undefined;
  contentType?: string | undefined;
  /** Creates the item only if it does not exist. Otherwise the call throws a VersionConflictError. */
  ifAbsent?: boolean | undefined;
  /**
   * Replaces the item only if it has this etag, or with "*", only if it exists. Otherwise the call throws a
   * VersionConflictError.
   */
  ifMatch?: string | undefined;
  /** Links the item to a session of this user. Whatever ends one then ends the other. */
  login?: ItemLogin | undefined;
}

/** The login that an item contains. */
export interface ItemLogin {
  user: string;
  /** With `sub` and `sid`, the identity provider's claims, by which a back-channel logout finds the session. */
  iss?: string | undefined;
  sub?: string | undefined;
  sid?: string | undefined;
  /** With `userAgent`, the device. */
  ip?: string | undefined;
  userAgent?: string | undefined;
  /** Replaces the session's email address and name. */
  profile?: Profile | null | undefined;
  /** Moves the session of another item to this one. The call fails with the code "not_found" if that login has ended. */
  replaces?: { key: string; sessionId: string } | undefined;
}

/** The names by which operators find a person. */
export interface Profile {
  /** Only an address that the application has verified. Otherwise, a user could pose as someone else to support staff. */
  email?: string | null | undefined;
  name?: string | null | undefined;
}

/** A stored value. */
export interface Value {
  value: Uint8Array;
  /** Decodes the value as UTF-8. */
  text(): string;
  contentType: string;
}

export interface Item extends Value {
  /** The version of the value, for `ifMatch`. Each write creates a new one. */
  etag: string;
  /** Remaining time to live in seconds. */
  ttl: number;
  /** The id of the linked session. */
  sessionId?: string;
}
