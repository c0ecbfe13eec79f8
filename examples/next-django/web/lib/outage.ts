import { UnavailableError } from "@holdfast/next";

/** Rethrows an error, and marks an outage for error.tsx. Next.js sends the browser only the error's digest. */
export function markOutage(error: unknown): never {
  throw error instanceof UnavailableError ? Object.assign(error, { digest: "outage" }) : error;
}
