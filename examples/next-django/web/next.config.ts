import type { NextConfig } from "next";
import { dirname } from "node:path";

export default {
  // Django's URLs end with a slash. Without both settings, Next.js and Django redirect to each other forever.
  skipTrailingSlashRedirect: true,
  rewrites: async () => ({
    fallback: [{ source: "/api/:path*", destination: `${process.env.DJANGO_URL}/api/:path*/` }],
  }),

  turbopack: { root: dirname(import.meta.dirname) }, // where package.json is
  agentRules: false,
  experimental: { agentUpgrade: false },
} satisfies NextConfig;
