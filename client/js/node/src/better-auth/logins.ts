import { VersionConflictError } from "../errors.js";
import { profileOf, type ProfileOption } from "../stores/profile.js";
import { type Name, nameOf, type Texts } from "../stores/texts.js";
import type { ItemLogin } from "../surface.js";

/** Gets a session as better-auth stores it. */
export type ProfileOf = ProfileOption<StoredUser>;

interface StoredUser {
  user: { email: string; emailVerified: boolean; name: string; [field: string]: unknown };
}

/** A storage that links its logins. */
export interface Linking {
  texts: Texts;
  profile: ProfileOf | undefined;
}

interface Value extends StoredUser {
  session?: { token?: unknown; userId?: string | number; ipAddress?: string | null; userAgent?: string | null };
}

/** Returns the login in a value, or undefined unless it's a session under its own token. */
export async function loginIn(name: Name, text: string, profile: ProfileOf | undefined): Promise<ItemLogin | undefined> {
  let value: Value | null;
  try {
    value = JSON.parse(text) as Value | null;
  } catch {
    return undefined; // plugins may store any text
  }
  const { token, userId, ipAddress, userAgent } = value?.session ?? {};
  if (typeof token !== "string" || userId === undefined || (await nameOf(token)) !== name) {
    return undefined;
  }
  const client = { ip: ipAddress ?? undefined, userAgent: userAgent ?? undefined };
  return { user: String(userId), ...client, profile: value?.user && (await profileOf(profile, value)) };
}

/** Saves each session again, with its login. The items have no owner, so the cluster can't tell whose they are. */
export async function adoptAll({ texts, profile }: Linking): Promise<number> {
  let count = 0;
  const adopt = async (name: Name): Promise<void> => {
    const kept = await texts.get(name);
    const login = kept && (await loginIn(name, kept.text, profile));
    if (!login) {
      return;
    }
    try {
      await texts.set(name, kept.text, { ttl: kept.ttl + 1, login, ifMatch: kept.etag });
      count++;
    } catch (error) {
      return error instanceof VersionConflictError ? adopt(name) : Promise.reject(error);
    }
  };
  for await (const names of texts.names()) {
    await Promise.all(names.map(adopt));
  }
  return count;
}
