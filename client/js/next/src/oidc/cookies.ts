// The login's two kinds of cookies: one for each attempt in progress, and the hint, which has the ID token.
import type { cookies } from "next/headers.js";
import { createHmac } from "node:crypto";
import type { Settings } from "./options.js";

export type Jar = Awaited<ReturnType<typeof cookies>>;

interface Attributes {
  httpOnly: true;
  sameSite: "lax";
  secure: boolean;
  path: string;
}

function attributes({ appUrl }: Settings, path: string): Attributes {
  const basePath = appUrl.replace(/^https?:\/\/[^/]+/, "");
  return { httpOnly: true, sameSite: "lax", secure: appUrl.startsWith("https:"), path: basePath + path };
}

/** A login that has begun. Each has its own cookie, so that several tabs can log in at once. */
export interface Attempt {
  checks: { pkceCodeVerifier: string; expectedState: string };
  returnTo: string;
  /** The `max_age` and `acr_values` that a page has asked for. */
  wanted: Record<string, string>;
  began: number;
}

/** Leaves enough time to create an account at the provider. */
const attemptSeconds = 3600;
/** Servers reject a request with too many cookies. */
const maxAttempts = 10;
/** Browsers drop a larger cookie. All attempts share this limit, because nginx accepts only 8 KiB of cookies. */
const maxAttemptBytes = 4096;

const bytesOf = (name: string, value: string): number => name.length + encodeURIComponent(value).length;

/** Stores an attempt, and deletes the oldest ones beyond the limits. A `returnTo` that doesn't fit is shortened. */
export function storeAttempt(jar: Jar, settings: Settings, attempt: Attempt): void {
  const cookie = attributes(settings, "/login");
  const name = `login-${attempt.checks.expectedState}`;
  const leadingTo = (returnTo: string): string => JSON.stringify({ ...attempt, returnTo });
  const choices = [attempt.returnTo, attempt.returnTo.split("?")[0]!].map(leadingTo);
  const value = choices.find((each) => bytesOf(name, each) <= maxAttemptBytes) ?? leadingTo("/");

  let [count, bytes] = [1, bytesOf(name, value)];
  const newestFirst = jar.getAll().filter(({ name }) => name.startsWith("login-")).reverse();
  for (const earlier of newestFirst) {
    count++;
    bytes += bytesOf(earlier.name, earlier.value);
    if (count > maxAttempts || bytes > maxAttemptBytes) jar.delete({ name: earlier.name, path: cookie.path });
  }
  jar.set({ ...cookie, name, value, maxAge: attemptSeconds });
}

/** Returns the attempt with this state, and deletes its cookie. The browser can have changed any of its fields. */
export function takeAttempt(jar: Jar, settings: Settings, state: string | null): Attempt | undefined {
  const name = `login-${state}`;
  const attempt = parseAttempt(jar.get(name)?.value);
  if (attempt) jar.delete({ name, path: attributes(settings, "/login").path });
  return attempt;
}

function parseAttempt(cookie = ""): Attempt | undefined {
  try {
    const attempt: Attempt = JSON.parse(cookie);
    return attempt.returnTo.startsWith("/") ? attempt : undefined; // anything else could change the host of `appUrl`
  } catch {
    return undefined;
  }
}

/** Reports whether an attempt is too old. A thief can keep a cookie beyond its expiry. */
export const hasExpired = ({ began }: Attempt): boolean => Date.now() - began > attemptSeconds * 1000;

/** The nonce signs the time of the attempt, so a thief can't backdate it in the cookie. */
export const nonceOf = ({ checks, began }: Attempt, { key }: Settings): string =>
  createHmac("sha256", key).update(JSON.stringify([checks.pkceCodeVerifier, began])).digest("base64url");

const hintName = "id-token-hint";
/** An older name that browsers may still hold. */
const formerHintName = "logout-hint";
/** With a longer ID token, the callback's headers would exceed the 4 KiB that nginx accepts by default. */
const maxHintBytes = 3000;

/**
 * Returns the ID token of the last login, for the provider's logout. The result is empty if the browser has been logged
 * in but has no token, and undefined if it has no hint.
 */
export const readHint = (jar: Jar): string | undefined => (jar.get(hintName) ?? jar.get(formerHintName))?.value;

/** Stores an ID token unless it's too long. The logout puts it in a URL, so it's no secret from the user. */
export function storeHint(jar: Jar, settings: Settings, idToken: string): void {
  const cookie = attributes(settings, "/");
  if (jar.get(formerHintName)) jar.delete({ name: formerHintName, path: cookie.path });
  jar.set({ ...cookie, name: hintName, value: idToken.length <= maxHintBytes ? idToken : "", maxAge: 400 * 86_400 });
}

export function deleteHint(jar: Jar, settings: Settings): void {
  const { path } = attributes(settings, "/");
  if (jar.get(formerHintName)) jar.delete({ name: formerHintName, path });
  jar.delete({ name: hintName, path });
}
