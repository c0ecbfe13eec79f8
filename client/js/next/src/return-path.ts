import type { StepUp } from "@holdfast/node/internal";
import type { SignInPath } from "./options.js";

/** Returns the `basePath` of next.config.js. The compiler of Next.js replaces the variable with its value. */
export const configuredBasePath = (): string => process.env.__NEXT_ROUTER_BASEPATH ?? "";

/** Reports whether an address has a host, and is not a path of this application. */
export const hasHost = (address: string): boolean => /^([a-z][a-z\d+.-]*:)?\/\//i.test(address);

/** Converts a path of the application, as `<Link>` expects it, to the path that browsers request. */
export function addBasePath(address: string): string {
  return hasHost(address) || removeBasePath(address) !== address ? address : configuredBasePath() + address;
}

/** Converts a path that a browser has requested to a path of the application. */
export function removeBasePath(path: string): string {
  const base = configuredBasePath();
  return base && `${path}/`.startsWith(`${base}/`) ? path.slice(base.length) || "/" : path;
}

/** Returns the address of a page with its host. If it is a path, this is the host that the browser has requested. */
export function wholeAddress(address: string, headers: Headers, requested?: URL): string {
  const first = (name: string): string | undefined => headers.get(name)?.split(",")[0]!.trim();
  const scheme = first("x-forwarded-proto") ?? requested?.protocol.slice(0, -1) ?? "https";
  const site = `${scheme}://${first("x-forwarded-host") ?? first("host") ?? requested?.host}`;
  return new URL(addBasePath(address), site).href;
}

/** Returns the address of the sign-in page, with the path to return to. Redirects add the `basePath`. */
export function signInAddress(signIn: SignInPath, returnTo?: string): string {
  if (typeof signIn === "function") return removeBasePath(signIn(returnTo ?? "/"));
  const path = removeBasePath(signIn);
  return returnTo ? `${path}?${new URLSearchParams({ return_to: returnTo })}` : path;
}

/** Returns the address of the page for a new login, with the path to return to and what the login must have. */
export function stepUpAddress(stepUp: SignInPath, needed: StepUp, returnTo?: string): string {
  const address = signInAddress(stepUp, returnTo);
  const query = new URLSearchParams(Object.entries(needed).map(([name, value]) => [name, String(value)]));
  return `${address}${address.includes("?") ? "&" : "?"}${query}`;
}

/**
 * Returns the parameters `max_age` and `acr_values` in the URL of the login page, for the request to the OpenID
 * provider. Anybody can change this URL, so the pages that need the login check it again.
 */
export function loginParameters(from: string | URL): Record<string, string> {
  const { searchParams } = new URL(from);
  const forms = { max_age: /^\d{1,9}$/, acr_values: /^[\x20-\x7e]{1,1000}$/ };
  return Object.fromEntries(
    Object.entries(forms).flatMap(([name, form]) => {
      const value = searchParams.get(name);
      return value !== null && form.test(value) ? [[name, value]] : [];
    }),
  );
}

/**
 * Returns the path that a visitor wanted before the sign-in: the value of `return_to` in a URL or a form. Returns "/"
 * if there is none, or if it leads to another site. Otherwise a link to the sign-in page could lead visitors to any
 * site.
 */
export function returnPath(from: string | URL | FormData): string {
  const here = new URL(from instanceof FormData ? "http://here.invalid" : from);
  const fields = from instanceof FormData ? from : here.searchParams;
  const wanted = String(fields.get("return_to") || "/");
  const target = URL.canParse(wanted, here) ? new URL(wanted, here) : undefined;
  // "/.//elsewhere.example" is normalised to "//elsewhere.example", which is an address of another site.
  if (target?.origin !== here.origin || target.pathname.startsWith("//")) return "/";
  return target.pathname + target.search;
}
