import type { Holdfast } from "../holdfast.js";
import type { HoldfastOptions } from "../options.js";
import type { AnyData } from "../types.js";
import type { CookieOptions } from "./cookie.js";

/**
 * The options of a web application. Set the addresses of the nodes and the service key in the environment variables
 * HOLDFAST_ADDR and HOLDFAST_KEY, rather than here.
 */
export interface WebOptions<Data extends object = AnyData> extends HoldfastOptions {
  /**
   * An existing client, or the in-memory cluster of `@holdfast/node/testing`. The options for reaching the cluster are
   * then ignored.
   */
  client?: Holdfast | undefined;
  /**
   * The only fields of `data` that users may change: with `useSession().update()`, with the option `fromBrowser`, or
   * by calling a node. Don't list a field that your server trusts, such as `subscription_plan`. Each new session stores
   * the list. Without this option, `useSession().update()` can change nothing, and the nodes accept only the fields
   * in their `--writable-keys`.
   */
  browserWritable?: readonly (keyof Data & string)[] | undefined;
  /**
   * Whether a refresh gives the browser a new token, so that the use of a stolen token is detected. Default: false. A
   * browser that misses the response, and sends the old token more than 30 s later, is signed out. The same happens if
   * a long request, such as an upload, began before a refresh and uses the session more than 30 s after it.
   */
  rotate?: boolean | undefined;
  /**
   * Whether to use cookies that work over http: without `Secure`, and with names without `__Host-`. Default:
   * HOLDFAST_INSECURE_COOKIES, or true if NODE_ENV is "development", as in `next dev`. Never enable it in production.
   */
  insecureCookies?: boolean | undefined;
  /**
   * Name, domain, path, SameSite and lifetime of the cookie. The defaults are the most secure ones, and suit an
   * application on one host.
   */
  cookie?: CookieOptions | undefined;
  /**
   * Returns the IP address of the visitor, which the list of devices shows. Default: the last address in
   * X-Forwarded-For, which the proxy closest to this server has added. Behind two proxies, return the last but one.
   */
  clientIP?: ((headers: Headers) => string | undefined) | undefined;
  /**
   * The networks of your proxies, such as ["192.0.2.0/24"]. With this option, only their entries in X-Forwarded-For
   * count. `[]` ignores the header, for a server without a proxy. `clientIP` takes precedence.
   */
  trustedProxies?: readonly string[] | undefined;
  /**
   * Other origins whose pages may send writes and open WebSockets with the visitor's cookie, such as
   * ["https://app.example.com", "capacitor://localhost"]. Writes from all other origins get status 403.
   */
  trustedOrigins?: readonly string[] | undefined;
  /**
   * How many event streams of browsers this process holds: a positive integer or `Infinity`. Beyond that, a new stream
   * displaces the oldest, whose tabs poll for 5 to 10 minutes. Default: as many as fit into a third of the heap, at
   * 100 KB each. Bun, and Node.js before 20.16 or 22.3, have no default limit. Cloudflare Workers ignore the option.
   */
  maxStreams?: number | undefined;
}
