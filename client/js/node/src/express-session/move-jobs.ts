// The two jobs of a move that work on all sessions. Each looks at everything before it changes anything.
import { randomUUID } from "node:crypto";
import type { SessionData } from "express-session";
import { profileOf } from "../stores/profile.js";
import { type Name, nameOf } from "../stores/texts.js";
import { reasonToSkip } from "./calls.js";
import { type Comparison, inBatches, type Move, type MoveCore, type SettleOptions, undecryptable } from "./move.js";
import { probePrefix } from "./old-store.js";
import { defaultTtl } from "./settings.js";

export interface SyncOptions {
  /** Lets the call end most sessions, as after you have emptied either store on purpose. Default: false. */
  allowMassLogout?: boolean | undefined;
}

export type Ids = Iterable<string> | AsyncIterable<string>;

/** Milliseconds for which `sync` waits for a profile. Its calls may queue for a few database connections. */
const profileTimeout = 30_000;

/** Counts of marked sessions that both stores have, of those that one lacks, and of Holdfast's unmarked ones. */
type Census = Record<"kept" | "ending" | "unmarked", number>;

/** Implements `HoldfastStore.sync`. */
export async function sync(
  core: MoveCore,
  move: Move,
  oldIds: Ids,
  { allowMassLogout }: SyncOptions,
): Promise<{ synced: number; failed: string[] }> {
  const { ids, failed } = await listBoth(core, oldIds);
  let sample: SessionData | undefined;
  const skipFailures = (work: (sid: string) => Promise<void>) => (sid: string): Promise<void> =>
    work(sid).catch(async (error) => {
      failed.set(await nameOf(sid), reasonToSkip(error));
      await move.old.lacks(randomUUID(), sample); // throws if the old store is down, and not for one damaged session
    });

  const census: Census = { kept: 0, ending: 0, unmarked: 0 };
  const [unsettled, absent]: [string[], string[]] = [[], []];
  let [synced, needsTtl] = [0, false];
  await move.old.findOwnFields(ids[0] ?? "");
  await inBatches(ids, skipFailures(async (sid) => {
    const found = await move.compare(sid);
    const session = found.ours ?? found.theirs;
    count(census, found);
    sample ??= session ?? undefined;
    needsTtl ||= !!session && !session.cookie?.expires;
    if (!session) {
      absent.push(sid);
    } else if (found.isSettled) {
      synced++;
    } else {
      unsettled.push(sid);
    }
  }));

  await inBatches(absent, async (sid) => {
    if (!(await move.old.lacks(sid, sample))) {
      unsettled.push(sid);
    }
  });
  if (!core.hasOwnTtl) {
    checkTtl(core.options.ttl, needsTtl);
  }
  if (!allowMassLogout) {
    checkLogouts(census, census.ending);
  }
  const began = unsettled.length > 0 ? await move.beginning() : undefined;
  await inBatches(unsettled, skipFailures(async (sid) => {
    if (await move.settle(sid, { began, needsRepair: true, profile: await findProfile(core, move, sid) })) {
      synced++;
    }
  }));
  return { synced, failed: [...failed.values()] };
}

/** Implements `HoldfastStore.undoMove`. */
export async function undoMove(core: MoveCore, move: Move, oldIds: Ids, options: SyncOptions): Promise<void> {
  const { ids } = await listBoth(core, oldIds);
  const census: Census = { kept: 0, ending: 0, unmarked: 0 };
  await inBatches(ids, async (sid) => {
    const found = await move.compare(sid);
    if (found.ours) {
      count(census, found);
    }
  });
  if (!options.allowMassLogout) {
    checkLogouts(census, census.unmarked);
  }
  await inBatches(ids, (sid) => move.forget(sid));
  await core.sessions.deleteAll(); // those whose id is unknown
  await move.forgetMarks();
}

/**
 * Returns the ids of both stores, and why Holdfast's other sessions have none. `oldIds` alone would miss the logouts on
 * the old code. Throws if most sessions can't be decrypted.
 */
async function listBoth(core: MoveCore, oldIds: Ids): Promise<{ ids: string[]; failed: Map<Name, string> }> {
  if (typeof oldIds !== "object" || !(Symbol.iterator in Object(oldIds) || Symbol.asyncIterator in Object(oldIds))) {
    throw new TypeError("this call needs a list of the old store's session ids. Some stores pass them only to a callback");
  }
  const [ids, failed] = [new Set<string>(), new Map<Name, string>()];
  for await (const page of core.sessions.all()) {
    for (const { name, found } of page) {
      const sid = found && core.stored.idOf(name, found.session);
      if (sid) {
        ids.add(sid);
      } else {
        failed.set(name, found ? "the session's id is missing, or needs another service key" : undecryptable);
      }
    }
  }
  const unreadable = [...failed.values()].filter((reason) => reason === undecryptable).length;
  if (unreadable > ids.size) {
    throw new Error(`nothing was changed, because this store can't decrypt ${unreadable} sessions: pass the app's \`secret\``);
  }
  for await (const sid of oldIds) {
    if (typeof sid !== "string") {
      throw new TypeError("this call needs the ids of the old store's sessions as strings, not rows or sessions");
    }
    if (!sid.startsWith(probePrefix)) {
      ids.add(sid);
    }
  }
  return { ids: [...ids], failed };
}

function count(census: Census, { ours, mark, verdict }: Comparison): void {
  if (verdict.action === "end ours" || verdict.action === "end theirs") {
    census.ending++;
  } else if (ours) {
    census[mark ? "kept" : "unmarked"]++;
  }
}

/** Throws if the misses look like a mistake. `atRisk` counts the sessions that would end if the move were over. */
function checkLogouts({ kept, ending, unmarked }: Census, atRisk: number): void {
  const remedy = "Otherwise, repeat the call with `{ allowMassLogout: true }`";
  // A few logouts can be the majority on a small site.
  if (ending > kept && (ending >= 10 || (kept === 0 && ending + unmarked >= 3))) {
    throw new Error(
      `nothing was changed, because this would end ${ending} of ${ending + kept} sessions, which one store lacks. ` +
        "If the old store is down, if this script lacks an option such as `prefix`, or if you have removed `from` " +
        `from the app, correct that. ${remedy}`,
    );
  }
  if (atRisk > 0 && unmarked >= 3) {
    throw new Error(
      `nothing was changed, because ${unmarked} sessions were created without \`from\`, or while the old store was ` +
        `down. If you have removed \`from\` from the app, the move is over, and this would log users out. ${remedy}`,
    );
  }
}

/** Throws if removing `from` would change the lifetime of sessions. `isUsed` says whether a session has no maxAge. */
function checkTtl(oldTtl: MoveCore["options"]["ttl"], isUsed: boolean): void {
  if (typeof oldTtl !== "function" && (!isUsed || oldTtl === defaultTtl)) {
    return;
  }
  const known = typeof oldTtl === "number" ? `\`ttl: ${oldTtl}\`` : "the old store's function as `ttl`";
  const option = oldTtl === undefined ? "the old store's lifetime in seconds as `ttl`" : known;
  throw new Error(
    "nothing was changed, because some sessions get their lifetime from the old store, and would last one day " +
      `without it. Pass ${option} to HoldfastStore, in the application and in this script`,
  );
}

/** Looks up the profile before the session is locked, so that a slow lookup holds up no request. */
async function findProfile({ options, settings }: MoveCore, move: Move, sid: string): Promise<SettleOptions["profile"]> {
  const theirs = options.linkSessions && options.profile ? await move.old.get(sid) : null;
  const owner = theirs ? settings.owner(theirs) : undefined;
  if (owner === undefined) {
    return undefined;
  }
  const profile = await profileOf(options.profile, theirs!, { timeout: profileTimeout });
  return { owner, get: async () => profile };
}
