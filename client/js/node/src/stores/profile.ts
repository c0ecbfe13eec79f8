import type { Profile } from "../surface.js";

/** The option `profile` of a store. */
export type ProfileOption<Session> = (session: Session) => Profile | null | undefined | PromiseLike<Profile | null | undefined>;

/** Milliseconds for which a save waits for a profile. It must stay below the time for which a read waits for a save. */
const saveTimeout = 500;

/** The functions whose failure has been logged. */
const logged = new WeakSet<object>();

/**
 * Calls the option `profile`, and never rejects. If the option fails or is slow, or if `hurry` resolves first, the session is
 * saved without a new profile, because the visitor must still get the page.
 */
export async function profileOf<Session>(
  option: ProfileOption<Session> | undefined,
  session: Session,
  { hurry, timeout = saveTimeout }: { hurry?: Promise<void> | undefined; timeout?: number } = {},
): Promise<Profile | undefined> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    const result = option?.(session);
    if (!result || !("then" in Object(result))) {
      return (result as Profile | null | undefined) ?? undefined;
    }
    const limit = new Promise<undefined>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`it took more than ${timeout} ms`)), timeout);
      void hurry?.then(() => resolve(undefined));
    });
    return (await Promise.race([result, limit])) ?? undefined;
  } catch (error) {
    if (!logged.has(option!)) {
      logged.add(option!);
      console.warn("Holdfast's option `profile` has thrown an error, so operators may not find this user by email address or name:", error);
    }
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}
