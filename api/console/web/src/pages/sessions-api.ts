// The calls of the API for sessions, users and their history.
import { signal } from '@preact/signals'
import { call, path, Problem } from '../http'
import { bareID, findNearest, type Person, type Selection } from './sessions-search'

export interface Device {
  ip: string | null
  user_agent: string | null
  name: string | null
  first_ip: string | null
  label: string | null
}

/** What a session, an event, or an entry in the list of people says about its person. */
export interface Profile {
  tenant_id?: string | null
  /** Absent in a cluster without tenant keys. */
  tenant_has_key?: boolean
  email?: string | null
  name?: string
}

/** A session as staff see it. */
export interface Session extends Profile {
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
  /** Where the user ID owns items, which may be a framework's logins. It omits those that surely belong to another user with the same ID. */
  item_namespaces?: string[]
  /** Those of them in which the items may belong to another user with the same ID. */
  doubtful_namespaces?: string[]
}

export interface UserPage extends ListPage {
  users: { user_id: string; sessions: number; last_login?: string }[]
}

export interface SessionEvent extends Profile {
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

/** The tenant of a Person who surely has this session or event. Without the node's verdict, that may be only a part of them. */
export const tenantOf = ({ tenant_id: tenant, tenant_has_key: hasKey }: Profile): string => (hasKey === false ? '' : tenant ?? '')

/** Reports whether the node has said which person a session or event belongs to. */
export const isMarked = (row: Profile): boolean => row.tenant_has_key !== undefined

/** The person of a session or event, or the whole ID if the node hasn't named one. */
export const personOf = (user: string, row: Profile): Person => (isMarked(row) ? { user, tenant: tenantOf(row) } : { user })

/** The inverse of personOf. */
export const profileOf = ({ tenant }: Partial<Person>): Profile => (tenant === undefined ? {} : { tenant_id: tenant, tenant_has_key: tenant !== '' })

const selector = ({ user, tenant }: Partial<Person>) => ({ user_id: user, tenant_id: tenant, tenant_has_key: tenant === '' ? 'false' : undefined })

export const listSessions = ({ user, tenant, ...filter }: Selection, options: PageOptions, signal?: AbortSignal): Promise<SessionPage> =>
  call('GET', '/api/sessions/', { query: { ...selector({ user, tenant }), ...filter, ...options, consistency: consistency() }, signal })

/** Finds live sessions by a part of the user's ID, email address, or name. A node reads at most 20,000 sessions for one page. */
export const searchSessions = (search: string, cursor: string | undefined, signal?: AbortSignal): Promise<SessionPage> =>
  call('GET', '/api/sessions/', { query: { search, limit: 200, cursor, consistency: consistency() }, signal })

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
  if (users.length === 0 && (await readHistory({ user: id }, undefined, { limit: 1 }, signal)).events.length === 0) {
    users = await findNearest(bareID(id), async (prefix) => (await listUsers(prefix, { limit: 5 }, signal)).users)
  }
  return users.map((user) => user.user_id).filter((other) => other !== id)
}

/**
 * Reads the logins of a person, how they ended, and what was rejected; or those of one session. It skips empty pages, which a
 * node returns after 10,000 events of other people with the same ID, or of other sessions.
 */
export async function readHistory(person: Person, session: string | undefined, options: PageOptions, signal?: AbortSignal): Promise<HistoryPage> {
  const page = await call<HistoryPage & { keyed_tenants?: string[] }>('GET', '/api/history/', { query: { ...selector(person), session_id: session, ...options, consistency: consistency() }, signal })
  for (const event of page.events) event.tenant_has_key = page.keyed_tenants?.includes(event.tenant_id ?? '')
  if (page.events.length > 0 || !page.next) return page
  return readHistory(person, session, { ...options, cursor: page.next }, signal)
}

/** An entry in the list of people, with the number of their live sessions. */
export type Listed = Profile & { sessions?: number }

/** Lists who has sessions, a history, or surely items under an ID: nobody in a cluster without tenant keys. */
export const listPeople = async (user: string, signal?: AbortSignal): Promise<Listed[]> =>
  (await call<{ people: Listed[] }>('GET', '/api/people/', { query: { user_id: user, consistency: consistency() }, signal })).people

/**
 * Finds whom an address means, whose tenant may be missing or have no key. The result is never empty, and has several
 * entries only for an ID without a tenant. An unmarked entry stands for the whole ID.
 */
export async function findPeople({ user, tenant }: Person, signal?: AbortSignal): Promise<Listed[]> {
  const people = await listPeople(user, signal)
  if (tenant === undefined) return people.length > 0 ? people : [{}]
  const listed = people.find((person) => tenantOf(person) === tenant)
  if (listed) return [listed]
  if (tenant === '') return [people.length > 0 ? profileOf({ tenant }) : {}]
  // Either the tenant has no key, or nothing is known about its user. Only in the first case is there a row.
  const row = (await listSessions({ user, tenant }, { limit: 1 }, signal)).sessions[0]
    ?? (await readHistory({ user, tenant }, undefined, { limit: 1 }, signal)).events[0]
  if (!row || row.tenant_has_key) return [profileOf({ tenant })]
  return [people.length > 0 ? profileOf({ tenant: '' }) : {}]
}

/** What an id belongs to: a live session, an ended one of a user, or a user or a tenant. */
export type Found = { session: Session } | { endedOf: Person; known: Profile[] } | { owner: 'user' | 'tenant' }

/** Finds out what an id belongs to; null if nothing is known. `user` is the user of the session, if the caller knows it. */
export async function findAny(id: string, user: string | null, signal?: AbortSignal): Promise<Found | null> {
  const session = await unlessUnknown(call<{ session: Session }>('GET', path`/api/sessions/by-id/${id}/`, { query: { consistency: consistency() }, signal }))
  if (session) return session
  const event = user ? (await readHistory({ user }, id, { limit: 1 }, signal)).events[0] : await findEvent(id, signal)
  if (event?.user_id) {
    const [listed = {}] = await findPeople({ user: event.user_id, tenant: tenantOf(event) }, signal)
    const endedOf = personOf(event.user_id, listed)
    return { endedOf, known: [...(await listSessions(endedOf, { limit: 20 }, signal)).sessions, listed] }
  }
  if (user) return { endedOf: { user }, known: [] }
  // Ids of users and tenants often have the same form as those of sessions.
  for (const owner of ['user', 'tenant'] as const) {
    if ((await listSessions({ [owner]: id }, { limit: 1 }, signal)).sessions.length > 0) return { owner }
  }
  return null
}

/** Finds an event of an ended session. A node reads only some of its events for one page, so the first pages may be empty. */
async function findEvent(id: string, signal?: AbortSignal): Promise<SessionEvent | undefined> {
  let after: string | undefined
  do {
    const page = await unlessUnknown(call<ListPage & { events: SessionEvent[] }>('GET', '/api/events/', { query: { session_id: id, limit: 1, after }, signal }))
    if (page?.events[0]) return page.events[0]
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

/** Ends all sessions of a person, or all except for one. The response can take 14 seconds, if a node has just failed. */
export function endSessionsOf({ user, tenant }: Person, keepID?: string): Promise<Ended> {
  const body = { user_id: user, keep_id: keepID, ...(tenant === '' ? { tenant_has_key: false } : { tenant_id: tenant }) }
  return change(call<Ended>('POST', '/api/sessions/invalidate-all/', { body, timeoutMS: 20_000 }))
}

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
