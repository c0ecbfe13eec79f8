import type { Found } from "../stores/sessions.js";
import type { Listed } from "../stores/texts.js";
import { reasonToSkip } from "./calls.js";
import type { Core } from "./core.js";
import { type ExportedSession, type RedisClient, writeToRedis } from "./redis.js";
import type { Stored } from "./stored.js";

/** Copies a store's sessions to Redis for connect-redis. */
export async function exportToRedis(core: Core, client: RedisClient, prefix: string): Promise<{ exported: number; failed: string[] }> {
  const failed: string[] = [];
  const skip = (error: unknown): undefined => void failed.push(reasonToSkip(error));
  const exported = await writeToRedis(client, prefix, exportPages(core, skip));
  if (exported + failed.length === 0) {
    throw new Error("the store has no sessions: give it the same `namespace` and service key as in the application");
  }
  return { exported, failed };
}

async function* exportPages(core: Core, skip: (error: unknown) => undefined): AsyncGenerator<ExportedSession[], void> {
  for await (const listed of core.sessions.all()) {
    const page = await Promise.all(listed.map((one) => exportOne(core, one).catch(skip)));
    yield page.filter((session) => session !== undefined);
  }
}

async function exportOne(core: Core, { name, found }: Listed<Found<Stored>>): Promise<ExportedSession> {
  if (!found) {
    throw new Error("the store's `secret` doesn't decrypt the session");
  }
  const sid = core.stored.idOf(name, found.session);
  if (sid === undefined) {
    throw new Error(
      "the session's id is missing, or was encrypted with another service key or `secret`. After a restore or a key rotation, " +
        "add the old service key to the export's store, as in `secret: [newKey, oldKey]`",
    );
  }
  return { sid, text: (core.options.serializer ?? JSON).stringify(await core.restore(found)), expires: found.expires };
}
