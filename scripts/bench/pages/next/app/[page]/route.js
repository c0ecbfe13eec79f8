import { createHoldfast } from "@holdfast/next";
import { httpTransport } from "@holdfast/node/http";
import { cookies } from "next/headers";
import { createClient } from "redis";

const filler = "x".repeat(400);
const [store, transport] = (process.env.STORE ?? "").split("-");
const sessions = createHoldfast({ transport: transport && httpTransport() });
let connected;
const redis = () => (connected ??= createClient({ url: process.env.REDIS_URL }).connect());

const stores = {
  holdfast: {
    login: async (user) => (await sessions.signIn({ user_id: user, data: { filler } })).user_id,
    read: async () => (await sessions.auth())?.user_id,
  },
  redis: {
    async login(user) {
      const id = crypto.randomUUID();
      await (await redis()).setEx(id, 86_400, JSON.stringify({ user, filler }));
      (await cookies()).set("sid", id);
      return user;
    },
    async read() {
      const id = (await cookies()).get("sid")?.value ?? "";
      return JSON.parse(await (await redis()).getEx(id, { type: "EX", value: 86_400 }))?.user;
    },
  },
};

export async function GET(request, { params }) {
  const user = await stores[store][(await params).page](request.nextUrl.searchParams.get("user"));
  return new Response(user, { status: user ? 200 : 401 });
}
