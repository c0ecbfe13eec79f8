// The intervals of this package. Bundlers inline constants only from a file without imports, which saves bytes.

/**
 * Seconds between two messages from the leading tab to the others. The leading tab is the one with the event stream.
 */
export const pulse = 30;
/**
 * Seconds without news after which a visible tab reads the session itself, because the leading tab may be frozen, or
 * there may be none.
 */
export const silence = 90;
/** Minimum seconds between two reads that are caused by the user's return to the page. */
export const focus = 5;

/**
 * If the server rejects a stream, it is opened again after a random number of seconds in this range, so that not all
 * browsers send their requests at once.
 */
export const soonest = 20;
export const latest = 60;
/**
 * Milliseconds between an update event and the read of the new version. If this tab made the update, the response
 * arrives in the meantime, and no read is necessary. Several updates in this time cause only one read.
 */
export const updateDelay = 100;

/**
 * Seconds that a tab waits for the new cookie after a login has replaced its session. The cookie arrives only with the
 * login's response, and never if the login was in another browser.
 */
export const cookieWait = 10;

/**
 * Seconds between the start of a navigation and the replacement of the stream. The navigation may be a login. A new
 * stream would then be rejected until the new cookie arrives, which looks like a logout.
 */
export const navigationWait = 3;
