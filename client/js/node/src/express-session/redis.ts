/** A connected client of ioredis or node-redis. Their clients for Redis Cluster, and node-redis's for Sentinel, don't work. */
export type RedisClient = { call(command: string, ...args: string[]): Promise<unknown> } | { sendCommand(args: string[]): Promise<unknown> };

export interface RedisSession {
  sid: string;
  text: string;
  /** The remaining seconds, or undefined if the key doesn't expire. */
  ttl: number | undefined;
}

type Send = <Reply>(command: string, ...args: string[]) => Promise<Reply>;

function senderOf(client: RedisClient): Send {
  if (Reflect.get(client, "isCluster") || "masters" in client) {
    throw new TypeError("the store can't scan a Redis Cluster. To import, use `holdfast migrate redis`, and import from the Redis port");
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

/** Yields the sessions of connect-redis, in pages. Throws if there are none, because the prefix is then probably wrong. */
export async function* redisSessions(client: RedisClient, prefix: string): AsyncGenerator<RedisSession[], void> {
  const send = senderOf(client);
  const read = async (key: string): Promise<RedisSession[]> => {
    const [text, ms] = await Promise.all([send<string | null>("GET", key), send<number>("PTTL", key)]);
    const expired = text === null || ms === 0 || ms === -2;
    return expired ? [] : [{ sid: key.slice(prefix.length), text, ttl: ms > 0 ? ms / 1000 : undefined }];
  };
  let found = false;
  for await (const keys of scan(send, prefix)) {
    const page = (await Promise.all(keys.map(read))).flat();
    yield page;
    found ||= page.length > 0;
  }
  if (!found) {
    throw new Error(`no key in Redis begins with ${JSON.stringify(prefix)}: pass the whole prefix, and a client without \`keyPrefix\``);
  }
}

/** A session for connect-redis. It expires at a time in milliseconds since 1970. */
export interface ExportedSession {
  sid: string;
  text: string;
  expires: number;
}

/** Returns a function that writes a session for connect-redis. Throws if Redis has sessions, because they may have logged out since. */
export async function redisWriter(client: RedisClient, prefix: string): Promise<(session: ExportedSession) => Promise<unknown>> {
  const send = senderOf(client);
  if (Reflect.get(client, "options")?.keyPrefix) {
    throw new TypeError("with `keyPrefix`, the export would overlook old sessions: pass the whole prefix, and a client without `keyPrefix`");
  }
  for await (const keys of scan(send, prefix)) {
    if (keys.length > 0) {
      throw new Error(
        `Redis already has keys that begin with ${JSON.stringify(prefix)}, and old sessions could undo logouts. Connect to an empty database. ` +
          `Or, if no application uses these keys, delete them: redis-cli -u URL --scan --pattern '${patternOf(prefix)}' | xargs -r -d '\\n' redis-cli -u URL UNLINK`,
      );
    }
  }
  return ({ sid, text, expires }) => send("SET", prefix + sid, text, "PX", String(Math.max(1, Math.ceil(expires - Date.now()))));
}
