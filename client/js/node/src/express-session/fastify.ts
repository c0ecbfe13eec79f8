/**
 * @fastify/session copies each session that it reads, so the store can't recognize sessions by their identity. Instead, a
 * stored session has a generation, which changes at each `regenerate`.
 */
import { unescape } from "node:querystring";
import type { SessionData } from "express-session";

const metadata = "__fastifySessionMetadata";

export interface FastifySession extends SessionData {
  sessionId: string;
  /** Since 11.2, the id in the store stays the same while `sessionId` changes. */
  sessionStoreId?: string;
  isModified(): boolean;
  regenerate(fields: string[]): Promise<void>;
}

export const isFastify = (session: object): session is FastifySession =>
  "encryptedSessionId" in session && typeof Reflect.get(session, "isModified") === "function";

export const storeIdOf = (session: FastifySession): string => session.sessionStoreId ?? session.sessionId;

/** Reports whether a Cookie header names a session. Since 11.2, the cookie has both ids as JSON, in base64url. */
export function namesSession(cookies: string, storeId: string): boolean {
  const beginning = Buffer.from(`[${JSON.stringify(storeId)},`).toString("base64url").slice(0, -1);
  return [storeId, beginning].some((text) => unescape(cookies).includes(text));
}

/** Returns the fields that a new generation can take over. */
export const fieldsToKeep = (session: FastifySession): string[] => Object.keys(session).filter((field) => field !== metadata);

export const generationOf = (session: object): string | undefined => Reflect.get(session, metadata)?.generation;

/** Adds the field that 11.2 adds by itself. Earlier versions copy it, which shows that a session was stored before. */
export const addGeneration = (session: FastifySession): unknown => Object.assign(session, { [metadata]: { generation: session.sessionId } });
