/** A connected client of ioredis or node-redis. Their clients for Redis Cluster, and node-redis's for Sentinel, don't work. */
export type RedisClient = { call(command: string, ...args: string[]): Promise<unknown> } | { sendCommand(args: string[]): Promise<unknown> };

export interface RedisSession {
  sid: string;
  text: string;
  /** The remaining seconds, or undefined if the key doesn't expire. */
  ttl: number | undefined;
}

/** Yields the sessions of connect-redis, in pages. Throws if there are none, because the prefix is then probably wrong. */
export async function* redisSessions(client: RedisClient, prefix: string): AsyncGenerator<RedisSession[], void> {
  if (Reflect.get(client, "isCluster") || "masters" in client) {
    throw new TypeError("the import can't scan a Redis Cluster: use `holdfast migrate redis`, and import from the Redis port");
  }
  if ("getSentinelNode" in client) {
    throw new TypeError("the import can't use node-redis's Sentinel client: pass a client that's connected to the primary");
  }
  const send = <Reply>(command: string, ...args: string[]): Promise<Reply> =>
    ("call" in client ? client.call(command, ...args) : client.sendCommand([command, ...args])) as Promise<Reply>;
  const read = async (key: string): Promise<RedisSession[]> => {
    const [text, ms] = await Promise.all([send<string | null>("GET", key), send<number>("PTTL", key)]);
    const expired = text === null || ms === 0 || ms === -2;
    return expired ? [] : [{ sid: key.slice(prefix.length), text, ttl: ms > 0 ? ms / 1000 : undefined }];
  };
  const pattern = `${prefix.replace(/[\\*?[\]]/g, "\\$&")}*`;
  let cursor = "0";
  let found = false;
  do {
    const [next, keys] = await send<[string, string[]]>("SCAN", cursor, "MATCH", pattern, "COUNT", "200");
    const page = (await Promise.all(keys.map(read))).flat();
    yield page;
    found ||= page.length > 0;
    cursor = String(next);
  } while (cursor !== "0");
  if (!found) {
    throw new Error(`no key in Redis begins with ${JSON.stringify(prefix)}: pass the whole prefix, and a client without \`keyPrefix\``);
  }
}
