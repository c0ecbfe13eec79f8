import type { Profile } from "../surface.js";

/** The functions whose error has been logged. */
const logged = new WeakSet<object>();

/**
 * Calls the option `profile`. If it throws, as it may for a session that an older version of the application has saved, the
 * session is saved without a new profile, because the visitor must still get the page.
 */
export function profileOf<Session>(option: ((session: Session) => Profile | null | undefined) | undefined, session: Session): Profile | undefined {
  try {
    return option?.(session) ?? undefined;
  } catch (error) {
    if (!logged.has(option!)) {
      logged.add(option!);
      console.warn("Holdfast's option `profile` has thrown an error, so operators may not find this user by email address or name:", error);
    }
    return undefined;
  }
}
