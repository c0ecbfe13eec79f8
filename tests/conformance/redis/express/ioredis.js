// connect-redis on ioredis, without a load balancer: any node answers like a Redis Sentinel, and names the leader as the master.
import { RedisStore } from "connect-redis-8"; // the last version for ioredis
import { Redis } from "ioredis";
import { openShop } from "./shop.js";

const password = process.env.REDIS_PASSWORD;
const client = new Redis({
  sentinels: process.env.REDIS_NODES.split(",").map((node) => {
    const [host, port] = node.split(":");
    return { host, port: Number(port) };
  }),
  name: "mymaster",
  password,
  sentinelPassword: password,
  db: Number(process.env.REDIS_DB),
});
client.on("error", (error) => console.error("redis:", error.message)); // it connects again by itself

openShop(new RedisStore({ client }));
