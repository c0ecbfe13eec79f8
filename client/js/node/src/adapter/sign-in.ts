import { HoldfastError, UnavailableError, VersionConflictError } from "../errors.js";
import { serviceKeyOf } from "../holdfast.js";
import type { CreateContext } from "../options.js";
import { Seal } from "../stores/seal.js";
import { nameOf, type Name } from "../stores/texts.js";
import type { Created, Items } from "../surface.js";
import type { CreateSession } from "../types.js";
import type { Site } from "./site.js";

/** Seconds in which an identical login of the same browser counts as a double click. */
const repetitionSeconds = 60;

/**
 * Seconds after a login in which new requests with the old token set no cookie. A browser that sends the old token after
 * that has lost the response, as at a double click, and needs a new session for the login form.
 */
const lateSeconds = 5;

/** How long a repeated login waits for the first one, and the pause between two checks, in milliseconds. */
const waitMs = 5000;
const pauseMs = 50;

/**
 * Creates a session. If a browser sends the login twice, as by a double click on "Log in", both requests get the same
 * session. Otherwise the second request would create a session without the data of the visitor's old session, such as
 * a cart: the first request has already moved the data and ended the old session.
 *
 * Both requests contain the token of the old session. The first one stores the new token in an item, whose name is the
 * hash of the old token in all clients. The second one finds it there.
 *
 * The new token is encrypted with the old token, the login, and the service key. The cluster stores only a hash of the
 * service key. So an attacker who knows the old token can't decrypt the new one, neither with a stolen disk nor by
 * logging in as another user.
 *
 * An anonymous login always creates a new session: it contains no proof of identity, so anybody who knows the old token
 * could repeat it. Without a service key, every login creates a new session.
 */
export async function signInOnce<Data extends object>(
  site: Site<any>,
  create: CreateSession<Data>,
  context: CreateContext,
): Promise<Created<Data>> {
  const { holdfast, signIns: items } = site;
  const { replaces } = context;
  const serviceKey = serviceKeyOf(holdfast);
  const begin = (): Promise<Created<Data>> => holdfast.create(withWritableKeys(site, withTime(create)), context);
  if (!replaces || !create.user_id || !serviceKey) {
    return begin();
  }
  const name = await nameOf(replaces);
  const seal = new Seal([JSON.stringify([serviceKey, replaces, create])]);
  if (!(await claim(site, name))) {
    await items.touch(name, repetitionSeconds).catch(ignoreClusterErrors); // restarts `lateSeconds`
    const token = await tokenOfFirst(items, name, seal);
    const mine = token === null ? undefined : holdfast.session<Data>(token, { ...context, consistency: "strong" });
    const session = await mine?.get();
    if (session) {
      return { token: token!, session, index: mine!.index! };
    }
    return begin(); // the first login failed or was a different one, or its session has ended
  }
  try {
    const made = await begin();
    await items.set(name, await seal.close(name, made.token), { ttl: repetitionSeconds }).catch(ignoreClusterErrors);
    return made;
  } catch (error) {
    await items.delete(name).catch(ignoreClusterErrors);
    throw error;
  }
}

/** Reports whether a login has replaced this token during a request, or just before it. `arrived` is from `performance.now`. */
export async function wasReplaced(site: Site<any>, token: string | undefined, arrived: number): Promise<boolean> {
  if (!token || !serviceKeyOf(site.holdfast)) {
    return false;
  }
  const read = site.signIns.get(await nameOf(token), { consistency: "strong" });
  const item = await read.catch((error: unknown) => continueWithoutItem(site, error));
  return !!item && repetitionSeconds - item.ttl <= (performance.now() - arrived) / 1000 + lateSeconds;
}

/** Adds the site's list of writable fields, unless the new session has its own. */
export function withWritableKeys<Body extends Pick<CreateSession, "writable_keys">>(site: Site<any>, body: Body): Body {
  return body.writable_keys || !site.writableKeys ? body : { ...body, writable_keys: site.writableKeys };
}

/**
 * Adds the present time as that of the login, unless the application has described the login. The encryption of the new
 * token does not depend on it, because it differs with each click.
 */
function withTime<Data extends object>(create: CreateSession<Data>): CreateSession<Data> {
  return create.user_id && !create.auth ? { ...create, auth: { time: new Date().toISOString() } } : create;
}

/**
 * Creates the item of a login, and reports whether this is the login's first request. Also returns true if the cluster
 * rejects the item, because repeated logins cannot be detected then.
 */
async function claim(site: Site<any>, name: Name): Promise<boolean> {
  try {
    await site.signIns.set(name, "", { ttl: repetitionSeconds, ifAbsent: true });
  } catch (error) {
    if (error instanceof VersionConflictError) {
      return false;
    }
    continueWithoutItem(site, error);
  }
  return true;
}

/** Handles the error of a call for the item of a login. Throws it only if no node can answer. */
function continueWithoutItem(site: Site<any>, error: unknown): void {
  if (!(error instanceof HoldfastError) || error instanceof UnavailableError) {
    throw error;
  }
  if (error.code === "forbidden") {
    site.warnOnce("double clicks and late responses can undo logins: give the service key the namespace holdfast.sign-ins");
  }
}

/** Waits for the token of the first login. Returns null if that login fails or takes too long. */
async function tokenOfFirst(items: Items, name: Name, seal: Seal): Promise<string | null> {
  for (const deadline = performance.now() + waitMs; performance.now() < deadline;) {
    const item = await items.get(name, { consistency: "strong" });
    if (!item || item.value.length > 0) {
      return item && seal.open(name, item.value as Uint8Array<ArrayBuffer>);
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  return null;
}

/** Ignores errors of the cluster: a failed write of an item must not make the login fail. */
function ignoreClusterErrors(error: unknown): void {
  if (!(error instanceof HoldfastError)) {
    throw error;
  }
}
