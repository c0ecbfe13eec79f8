import { dirname } from "node:path";

export default {
  generateBuildId: () => "build-one",
  compress: false, // the gateway replaces that ID
  outputFileTracingRoot: dirname(import.meta.dirname),
  ...(process.env.CACHE_COMPONENTS && { cacheComponents: true }),
};
