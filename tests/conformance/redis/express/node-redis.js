// connect-redis on node-redis, through a load balancer.
import { RedisStore } from "connect-redis";
import { createClient } from "redis";
import { openShop } from "./shop.js";

const client = createClient({ url: process.env.REDIS_URL });
client.on("error", (error) => console.error("redis:", error.message)); // it connects again by itself
await client.connect();

openShop(new RedisStore({ client }));
