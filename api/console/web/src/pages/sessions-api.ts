// The calls of the API for sessions, users and their history.
import { signal } from '@preact/signals'
import { call, path, Problem } from '../http'
import { bareID, findNearest, type Selection } from './sessions-search'

export interface Device {
  ip: string | null
  user_agent: string | null
  name: string | null
  first_ip: string | null
  label: string | null
}

/** A session as staff see it. */
export interface Session {
  id: string
  user_id: string | null
  tenant_id: string | null
  data: Record<string, unknown>
  /** Set for support staff, who get no `data`. */
  data_hidden?: true
  version: number
  created_at: string
  last_active_at: string
  idle_expires_at: string
  absolute_expires_at: string
  expires_at: string
  auth: { issuer: string | null; subject: string | null; method: string | null; time: string | null; acr?: string; amr?: string[] }
  device: Device
  /** The member of the staff who acts for the user in this session. */
  act?: { sub: string; sid: string; reason: string }
  /** What forward authentication tells an application. */
  store?: string
  app?: string | null
  email?: string | null
  name?: string
  groups?: string[]
}

/** A page of a list. Without `next` it is the last one. */
export interface ListPage {
  next?: string
}

export interface SessionPage extends ListPage {
  sessions: Session[]
  /** The number of sessions on all pages, if the node knows it. */
  total?: number
  /** How far back a search with a filter has come. */
  searched_to?: string
  /** The fraction of all sessions that a search has read for this page. It is 0 or absent if unknown. */
  searched_share?: number
  /** Where the user owns items, which may be the logins of a framework. */
  item_namespaces?: string[]
}

export interface UserPage extends ListPage {
  users: { user_id: string; sessions: number; last_login?: string }[]
}

export interface SessionEvent {
  id: string
  type: string
  time: string
  /** Null for a rejected login. */
  session_id: string // empty for a rejected login
  user_id: string | null
  reason: string | null
  act?: { sub: string }
  /** The name of the API key that caused the event. */
  key?: string
  device?: Device
}

export interface HistoryPage extends ListPage {
  /** The newest first. */
  events: SessionEvent[]
  complete_since: string
}

/** Which page of a list is meant. */
interface PageOptions {
  limit: number
  cursor?: string
}

/**
 * After this page has ended sessions, it reads from the leader for a few seconds. The balancer may send the next request to
 * another node, which may not have applied the change yet.
 */
const strongMS = 5_000
let changedAt = -strongMS

const consistency = () => (performance.now() - changedAt < strongMS ? 'strong' : undefined)

async function change<Answer>(sent: Promise<Answer>): Promise<Answer> {
  try {
    return await sent
  } finally {
    changedAt = performance.now()
  }
}

export async function listSessions({ user, tenant, ...filter }: Selection, options: PageOptions, signal?: AbortSignal): Promise<SessionPage> {
  const page = await call<SessionPage>('GET', '/api/sessions/', { query: { user_id: user, tenant_id: tenant, ...filter, ...options, consistency: consistency() }, signal })
  // During an upgrade, a load balancer may pick a node of release 0.5.0, which ignores these filters and lists everybody.
  const matches = (session: Session) => (['email', 'name'] as const).every((field) => !filter[field] || filter[field].toLowerCase() === session[field]?.toLowerCase())
  return { ...page, sessions: page.sessions.filter(matches) }
}

/** Finds live sessions by a part of the user's ID, email address, or name. A node reads at most 20,000 sessions for one page. */
export async function searchSessions(search: string, cursor: string | undefined, signal?: AbortSignal): Promise<SessionPage> {
  const page = await call<SessionPage>('GET', '/api/sessions/', { query: { search, limit: 200, cursor, consistency: consistency() }, signal })
  if (page.searched_to) return page
  // During an upgrade, a load balancer may pick a node that ignores the parameter and lists everybody.
  const matches = ({ user_id, email, name }: Session) => [user_id, email, name].some((text) => text?.toLowerCase().includes(search.toLowerCase()))
  return { ...page, sessions: page.sessions.filter(matches), searched_to: page.sessions.at(-1)?.created_at }
}

/** Finds the users whose IDs begin with a text, ignoring case, accents, and spaces. `whole` also finds users who have only a history. */
export const listUsers = (prefix: string, options: PageOptions & { whole?: boolean }, signal?: AbortSignal) =>
  call<UserPage>('GET', '/api/users/', { query: { prefix, ...options }, signal })

/** Finds the tenants with this ID, ignoring case, accents, and spaces. */
export const listTenants = async (like: string, signal?: AbortSignal) => (await call<{ tenants: string[] }>('GET', '/api/tenants/', { query: { like }, signal })).tenants

/**
 * Finds other users or tenants whose ids differ from the given one only in case, accents or blanks. For a user without a history,
 * it also finds those whose ids begin in the same way.
 */
export async function findAlike(kind: 'user' | 'tenant', id: string, signal?: AbortSignal): Promise<string[]> {
  if (kind === 'tenant') return (await listTenants(bareID(id), signal)).filter((other) => other !== id)
  let { users } = await listUsers(id, { whole: true, limit: 20 }, signal)
  if (users.length === 0 && (await readHistory(id, undefined, { limit: 1 }, signal)).events.length === 0) {
    users = await findNearest(bareID(id), async (prefix) => (await listUsers(prefix, { limit: 5 }, signal)).users)
  }
  return users.map((user) => user.user_id).filter((other) => other !== id)
}

/** Reads the logins of a user, how they ended, and what was rejected; or those of one session. */
export const readHistory = (user: string, session: string | undefined, options: PageOptions, signal?: AbortSignal) =>
  call<HistoryPage>('GET', '/api/history/', { query: { user_id: user, session_id: session, ...options, consistency: consistency() }, signal })

/** What an id belongs to: a live session, an ended one of a user, or a user or a tenant. */
export type Found = { session: Session } | { endedOf: string; others: Session[] } | { owner: 'user' | 'tenant' }

/** Finds out what an id belongs to; null if nothing is known. `user` is the user of the session, if the caller knows it. */
export async function findAny(id: string, user: string | null, signal?: AbortSignal): Promise<Found | null> {
  const session = await unlessUnknown(call<{ session: Session }>('GET', path`/api/sessions/by-id/${id}/`, { query: { consistency: consistency() }, signal }))
  if (session) return session
  const endedOf = user ?? (await findOwner(id, signal))
  if (endedOf) return { endedOf, others: (await listSessions({ user: endedOf }, { limit: 20 }, signal)).sessions }
  // Ids of users and tenants often have the same form as those of sessions.
  for (const owner of ['user', 'tenant'] as const) {
    if ((await listSessions({ [owner]: id }, { limit: 1 }, signal)).sessions.length > 0) return { owner }
  }
  return null
}

/** Finds the user of an ended session. A node reads only some of its events for one page, so the first pages may be empty. */
async function findOwner(id: string, signal?: AbortSignal): Promise<string | null | undefined> {
  let after: string | undefined
  do {
    const page = await unlessUnknown(call<ListPage & { events: SessionEvent[] }>('GET', '/api/events/', { query: { session_id: id, limit: 1, after }, signal }))
    if (page?.events[0]) return page.events[0].user_id
    after = page?.next
  } while (after)
  return undefined
}

/** Returns undefined if the node knows nothing with this id, or if the id cannot be that of a session. */
async function unlessUnknown<Answer>(asked: Promise<Answer>): Promise<Answer | undefined> {
  try {
    return await asked
  } catch (cause) {
    if (cause instanceof Problem && (cause.status === 404 || cause.status === 400)) return undefined
    throw cause
  }
}

/** Ids of the sessions that have ended here, which lists leave out at once. */
export const endedHere = signal<ReadonlySet<string>>(new Set())

/** Ends a session, and reports whether it was live. */
export async function endSession(id: string): Promise<boolean> {
  const live = (await unlessUnknown(change(call<void>('DELETE', path`/api/sessions/by-id/${id}/`).then(() => true)))) ?? false
  endedHere.value = new Set([...endedHere.value, id])
  return live
}

export interface Ended {
  revoked: number
  /** Nodes that have not confirmed the change. They may accept the sessions for a few more seconds. */
  missing?: string[]
}

/** Ends all sessions of a user, or all except for one. The response can take 14 seconds, if a node has just failed. */
export const endSessionsOf = (user: string, keepID?: string) =>
  change(call<Ended>('POST', '/api/sessions/invalidate-all/', { body: { user_id: user, keep_id: keepID }, timeoutMS: 20_000 }))

/** Which sessions "log everyone out" ends. Times are in RFC 3339 format. */
export interface Everyone {
  tenant_id?: string
  created_after?: string
  created_before?: string
}

export interface EndedForEveryone extends Ended {
  /** False if there was no time to count all sessions. */
  exact: boolean
  /** The namespaces in which frameworks may keep sessions of their own. */
  untouched: { items: string[]; redis: string[] }
}

const revokeAll = '/cluster/sessions/revoke-all/'

export const countEveryone = (body: Everyone) => call<EndedForEveryone>('POST', revokeAll, { body, query: { dry_run: 'true' }, timeoutMS: 20_000 })

export const endEveryone = (body: Everyone) => change(call<EndedForEveryone>('POST', revokeAll, { body, timeoutMS: 20_000 }))
