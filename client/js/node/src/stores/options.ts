import type { Holdfast } from "../holdfast.js";
import type { Exchange, HoldfastOptions } from "../options.js";

/** Options of all session stores. */
export interface StoreOptions {
  /** The client. Default: a new one, configured by HOLDFAST_ADDR and HOLDFAST_KEY. */
  holdfast?: Holdfast | undefined;
  /** The default client's `fetch`, for tests or for a proxy. It takes precedence over `transport`. */
  fetch?: typeof globalThis.fetch | undefined;
  /** The default client's transport. Default: `httpTransport()` for express-session on Node.js, and otherwise `fetch`. */
  transport?: Exchange | undefined;
  /** Separates the data of several applications in one cluster. Default: the name of the framework. */
  namespace?: string | undefined;
  /** Makes each login a Holdfast session, which operators can see and end. Default: false. */
  linkSessions?: boolean | undefined;
  /**
   * Encrypts values before they are sent. If there are several secrets, the first one encrypts new values, and the
   * others can still decrypt old ones. To change the secret, put the new one first.
   */
  secret?: string | readonly string[] | undefined;
  /**
   * Default: "strong". A request then reads the writes of earlier requests, whichever process and node handled them.
   * "local" needs no request to the leader, but is correct only if one process handles all requests of a user.
   */
  consistency?: "local" | "strong" | undefined;
}

const clientOptions: readonly (keyof HoldfastOptions)[] = ["addresses", "key", "timeout", "attemptTimeout", "warn"];

/** Throws if a store has an option that it would ignore, and so use another cluster or key than the caller meant. */
export function rejectClientOptions(options: StoreOptions): void {
  if (Reflect.get(options, "client")) {
    throw new TypeError("a session store has no option `client`: pass your Holdfast client as `holdfast`");
  }
  const name = clientOptions.find((each) => Reflect.get(options, each) !== undefined);
  if (name) {
    const remedy = `pass it to the client, as in { holdfast: new Holdfast({ ${name} }) }`;
    throw new TypeError(`a session store has no option \`${name}\`: ${remedy}`);
  }
}
