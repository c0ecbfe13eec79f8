// The entries of the audit trail, and what they say in words.
import { call } from '../http'
import { tenantOf } from './sessions-api'
import type { Person } from './sessions-search'

export interface AuditEntry {
  id: string
  time: string
  action: string
  target: string | null
  actor: { key: string | null; role: string | null; tenant_id?: string | null; user_id: string | null }
  details: Record<string, unknown> | null
  failure: string | null
  ip: string | null
  request_id: string | null
  /** The tenants with keys, from the entry's page. Absent if the node hasn't said. */
  keyed?: string[]
}

export interface Trail {
  /** The newest first. */
  entries: AuditEntry[]
  /** There are later entries, which were not read. */
  more: boolean
}

/** The API lists the oldest entries first, so all pages are read to get the newest. This limits their number. */
const maxPages = 20

/** Reads all entries since a time, or those whose target or user is an ID. */
export async function readTrail(since: number, target: string | undefined, signal?: AbortSignal): Promise<Trail> {
  const entries: AuditEntry[] = []
  let after: string | undefined = String(since * 1000) // ids are microseconds since 1970
  for (let page = 0; after && page < maxPages; page++) {
    const answer: { entries: AuditEntry[]; next?: string; keyed_tenants?: string[] } = await call('GET', '/api/audit/', { query: { target, after, limit: 1000 }, signal })
    entries.push(...answer.entries.map((entry) => ({ ...entry, keyed: answer.keyed_tenants })))
    after = answer.next
  }
  return { entries: joinFailures(entries).reverse(), more: after !== undefined }
}

/** A change that fails has two entries. This joins them. */
export function joinFailures(entries: AuditEntry[]): AuditEntry[] {
  const begun = new Map<string, AuditEntry>()
  const joined: AuditEntry[] = []
  for (const entry of entries) {
    const change = `${entry.request_id} ${entry.action} ${entry.target}` // one request can erase many users
    const first = entry.failure && begun.get(change)
    if (first) {
      first.failure = entry.failure
      continue
    }
    const kept = { ...entry }
    if (entry.request_id) begun.set(change, kept)
    joined.push(kept)
  }
  return joined
}

const actions: Record<string, string> = {
  'node.promote': 'Gave a node a vote',
  'node.demote': 'Demoted a node',
  'node.drain': 'Drained a node',
  'node.remove': 'Removed a node',
  'leadership.transfer': 'Transferred leadership',
  'cluster_key.rotate': 'Rotated the cluster key',
  'cluster.revoke_all': 'Logged everyone out',
  'cluster.finish_upgrade': 'Finished an upgrade',
  'cluster.sweep': 'Removed expired sessions',
  'snapshot.save': 'Downloaded a backup',
  'snapshot.restore': 'Restored a backup',
  'archive.download': 'Downloaded a stored backup',
  'archive.create': 'Saved a backup',
  'webhook.create': 'Added a webhook',
  'webhook.update': 'Changed a webhook',
  'webhook.delete': 'Deleted a webhook',
  'webhook.test': 'Tested a webhook',
  'webhook.rotate_secret': 'Rotated a webhook secret',
  'webhook.redeliver': 'Asked to resend webhook events',
  'key.create': 'Added a key',
  'key.change': 'Changed a key',
  'key.revoke': 'Removed a key',
  'session.create': 'Created a session',
  'session.update': 'Changed the data of a session',
  'session.refresh': 'Extended a session',
  'session.step_up': 'Confirmed a login',
  'session.end': 'Ended a session',
  'session.impersonate': 'Impersonated a user',
  'user.update': 'Changed the data of a user',
  'user.erase': 'Erased a user',
  'user.delete_items': 'Deleted the items of a user',
  'user.logout': 'Logged a user out everywhere',
  'login.refused': 'A login was rejected',
  'console.login': 'Logged in to the console',
  'console.logout': 'Logged out of the console',
}

export const describeAction = ({ action, details }: AuditEntry): string =>
  action === 'user.logout' && details?.keep_id ? 'Logged a user out on all other devices' : actions[action] ?? action

/** The person or the key that has made a change. Nodes record rejected logins and changes of the keys file, whose author they do not know. */
export const actorOf = ({ action, actor: { user_id: person, key } }: AuditEntry): string => person ?? key ?? (action.startsWith('key.') ? 'in the keys file' : 'a node')

const detailNames: Record<string, string> = { keep_id: 'except for the session', user_id: 'user', tenant_id: 'tenant' }

/** Flags that are not set and empty values say nothing, except for the flag that selects a person. */
function describeDetail([name, value]: [string, unknown]): string {
  if (name === 'tenant_has_key' && value === false) return 'only outside the tenants that have a key'
  if (value === false || value === null || String(value) === '') return ''
  const text = Array.isArray(value) ? value.join(' ') : typeof value === 'object' ? JSON.stringify(value) : String(value)
  return `${detailNames[name] ?? name}: ${text}`
}

/** "reason: Ticket 4711, changed: cart" */
export const describeDetails = ({ details }: AuditEntry): string =>
  Object.entries(details ?? {}).map(describeDetail).filter(Boolean).join(', ')

const textOf = (value: unknown): string | undefined => (typeof value === 'string' && value ? value : undefined)

const targetsUser = (action: string): boolean => /^(user\..*|session\.(create|impersonate))$/.test(action)

/** The session that an entry is about. */
export const sessionOf = ({ action, target }: AuditEntry): string | undefined =>
  action.startsWith('session.') && !targetsUser(action) ? textOf(target) : undefined

/** The user that an entry is about, and its tenant. An empty tenant means: outside the tenants that have a key. */
export function userOf({ action, target, actor, details }: AuditEntry): Person | undefined {
  const owner = textOf(details?.user_id)
  const user = targetsUser(action) ? textOf(target) : owner
  if (!user) return undefined
  const outside = owner || action === 'session.impersonate' || details?.tenant_has_key === false ? '' : undefined
  return { user, tenant: textOf(details?.tenant_id) ?? textOf(actor.tenant_id) ?? outside }
}

/** Reports whether an entry is about a person. One that names no tenant, such as a logout of the whole ID, is about everybody with the ID. */
export function isAbout(entry: AuditEntry, person: Person): boolean {
  const { user, tenant } = userOf(entry) ?? {}
  if (user !== person.user) return false
  if (person.tenant === undefined || tenant === undefined) return true
  return person.tenant === tenant || person.tenant === tenantOf({ tenant_id: tenant, tenant_has_key: entry.keyed?.includes(tenant) })
}

/** Reports whether an entry has all words of the filter, as whole words: 4 doesn't find 44. A pair such as "user: 4" counts as one word. */
export function matches(entry: AuditEntry, filter: string): boolean {
  const { action, target, actor, ip, failure } = entry
  const user = userOf(entry)?.user
  const text = simplify([
    action, action.replace(/[._]/g, ' '), describeAction(entry), target, actorOf(entry), actor.key, actor.role, ip,
    failure && `failed: ${failure}`, describeDetails(entry), user && `user: ${user}`,
  ].join(' '))
  return (simplify(filter).match(/\S+: \S+|\S+/g) ?? []).every((word) => text.includes(` ${word} `) || text.includes(` ${word}: `))
}

/** Removes case, accents, invisible characters, and the punctuation around words: 4711 finds "(#4711)". */
const simplify = (text: string): string =>
  ` ${text} `.normalize('NFKD').replace(/[\u0300-\u036f\p{Cf}]/gu, '').toLowerCase().replace(/[,;.)\]"'”]*\s+[#(["'“]*/g, ' ')
