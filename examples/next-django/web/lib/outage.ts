import { UnavailableError } from "@holdfast/next";

/** Rethrows an error, and marks an outage for error.tsx. Of a server's error, the browser gets only the digest. */
export function markOutage(error: unknown): never {
  throw error instanceof UnavailableError ? Object.assign(error, { digest: "outage" }) : error;
}
