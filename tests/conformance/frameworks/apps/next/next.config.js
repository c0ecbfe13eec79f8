import { join } from "node:path";

const origin = "https://app.example"; // the trusted origin of the tests; Next.js fixes these headers at build time
const cors = { "Access-Control-Allow-Origin": origin, "Access-Control-Allow-Credentials": "true" };

export default {
  turbopack: { root: join(import.meta.dirname, "../..") },
  agentRules: false,
  headers: async () => [{ source: "/:path*", headers: Object.entries(cors).map(([key, value]) => ({ key, value })) }],
};
