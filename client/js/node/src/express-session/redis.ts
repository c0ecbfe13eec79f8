/** A connected client of ioredis or node-redis. Their clients for Redis Cluster, and node-redis's for Sentinel, don't work. */
export type RedisClient = { call(command: string, ...args: string[]): Promise<unknown> } | { sendCommand(args: string[]): Promise<unknown> };

type Send = <Reply>(command: string, ...args: string[]) => Promise<Reply>;

function senderOf(client: RedisClient): Send {
  if (Reflect.get(client, "isCluster") || "masters" in client) {
    throw new TypeError("the store can't export to a Redis Cluster: pass a client of a single Redis server");
  }
  if ("getSentinelNode" in client) {
    throw new TypeError("the store can't use node-redis's Sentinel client: pass a client that's connected to the primary");
  }
  return <Reply>(command: string, ...args: string[]) =>
    ("call" in client ? client.call(command, ...args) : client.sendCommand([command, ...args])) as Promise<Reply>;
}

const patternOf = (prefix: string): string => `${prefix.replace(/[\\*?[\]]/g, "\\$&")}*`;

/** Yields the keys that begin with a prefix, in pages. A page may be empty. */
async function* scan(send: Send, prefix: string): AsyncGenerator<string[], void> {
  let cursor = "0";
  do {
    const [next, keys] = await send<[string, string[]]>("SCAN", cursor, "MATCH", patternOf(prefix), "COUNT", "200");
    yield keys;
    cursor = String(next);
  } while (cursor !== "0");
}

/** A session for connect-redis. It expires at a time in milliseconds since 1970. */
export interface ExportedSession {
  sid: string;
  text: string;
  expires: number;
}

/**
 * Writes pages of sessions for connect-redis, and returns the number of sessions. Throws if Redis already has sessions, because they
 * may have logged out since, and if it doesn't keep the new ones.
 */
export async function writeToRedis(client: RedisClient, prefix: string, pages: AsyncIterable<ExportedSession[]>): Promise<number> {
  const send = senderOf(client);
  if (Reflect.get(client, "options")?.keyPrefix) {
    throw new TypeError("with `keyPrefix`, the export would overlook old sessions: pass the whole prefix, and a client without `keyPrefix`");
  }
  for await (const keys of scan(send, prefix)) {
    if (keys.length > 0) {
      throw new Error(
        `Redis already has keys that begin with ${JSON.stringify(prefix)}, and old sessions could undo logouts. Connect to an empty database. ` +
          `Or, if no application uses these keys, delete them: ${deleteCommand(prefix)}`,
      );
    }
  }
  const write = async ({ sid, text, expires }: ExportedSession): Promise<WrittenKey> => {
    await send("SET", prefix + sid, text, "PX", String(Math.max(1, Math.ceil(expires - Date.now()))));
    return { key: prefix + sid, expires };
  };
  const written: WrittenKey[][] = [];
  for await (const page of pages) {
    written.push(await Promise.all(page.map(write)));
  }
  const total = written.flat().length;
  const evicted = await countEvicted(send, written);
  if (evicted > 0) {
    throw new Error(
      `Redis has evicted or deleted ${evicted} of the ${total} sessions that it accepted. Keep the application stopped, give Redis more memory ` +
        `(maxmemory), and export again after deleting the partial copy: ${deleteCommand(prefix)}`,
    );
  }
  return total;
}

interface WrittenKey {
  key: string;
  expires: number;
}

/** A key that's missing this close to its expiry may have expired by Redis's clock. */
const clockErrorMs = 1000;

/** Looks up every key, because hosted servers forbid CONFIG, and INFO also counts the evictions of other applications. */
async function countEvicted(send: Send, pages: WrittenKey[][]): Promise<number> {
  let evicted = 0;
  for (const page of pages) {
    const exists = await Promise.all(page.map(({ key }) => send<number | string>("EXISTS", key)));
    evicted += page.filter(({ expires }, i) => Number(exists[i]) === 0 && expires - Date.now() > clockErrorMs).length;
  }
  return evicted;
}

const deleteCommand = (prefix: string): string =>
  `redis-cli -u URL --scan --pattern '${patternOf(prefix).replaceAll("'", "'\\''")}' | tr '\\n' '\\0' | xargs -0 -r redis-cli -u URL UNLINK`;
