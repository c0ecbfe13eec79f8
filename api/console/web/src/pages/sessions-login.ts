// How a user has logged in, and with what, in words.
import type { Device, Profile, Session } from './sessions-api'

/** The methods of RFC 8176, and what kind of proof each one is: something the user knows, has or is. */
const methods: Record<string, [name: string, proof?: 'knows' | 'has' | 'is']> = {
  pwd: ['password', 'knows'],
  pin: ['PIN', 'knows'],
  kba: ['security question', 'knows'],
  otp: ['one-time code', 'has'],
  sms: ['text message', 'has'],
  tel: ['phone call', 'has'],
  hwk: ['security key', 'has'],
  swk: ['software key', 'has'],
  pop: ['key', 'has'],
  sc: ['smart card', 'has'],
  fpt: ['fingerprint', 'is'],
  face: ['face', 'is'],
  iris: ['iris', 'is'],
  retina: ['retina', 'is'],
  vbm: ['voice', 'is'],
  mfa: ['several factors'],
}

/** "password, one-time code"; undefined if nothing is known. */
export const methodsText = ({ amr = [] }: Session['auth']): string | undefined =>
  amr.map((method) => methods[method]?.[0] ?? method).join(', ') || undefined

/** Reports whether the login had proofs of more than one kind. */
export function hasSecondFactor({ amr = [] }: Session['auth']): boolean {
  return amr.includes('mfa') || new Set(amr.flatMap((method) => methods[method]?.[1] ?? [])).size > 1
}

/** The node's name for a device's browser and system. Its device filter also finds "Unknown device". */
export const programOf = ({ name }: Device): string => legible(name ?? 'Unknown device')

/** What people call a device: their own label, or the browser and the system. */
export const nameOf = (device: Device): string => (device.label ? legible(device.label.trim()) : programOf(device))

export const deviceName = ({ device }: Session): string => nameOf(device)

/** Reports whether a time is about that of a session's ID. A UUID of version 7 begins with its time. */
const isNearLink = (id: string, time: string): boolean =>
  Math.abs(Date.parse(time) - parseInt(id.replace('-', '').slice(0, 12), 16)) < 10_000

/** When the user logged in. It's undefined for a linked login that Holdfast hasn't seen begin, as after an import. */
export const loginTime = ({ id, store, device, created_at }: Session): string | undefined =>
  store && !(device.first_ip && isNearLink(id, created_at)) ? undefined : created_at

/** When a session was last used. It's undefined if the only activity of a linked login was its adoption. */
export function lastUseTime({ id, store, device, created_at, last_active_at }: Session): string | undefined {
  const wasAdopted = !isNearLink(id, created_at) || !(device.ip || device.user_agent)
  return store && wasAdopted && isNearLink(id, last_active_at) ? undefined : last_active_at
}

/** The address of a device, and that of the login if it was another one. */
export const placeOf = ({ ip, first_ip: first }: Device): string => (ip && first && ip !== first ? `${ip}, logged in from ${first}` : ip ?? first ?? '')

/**
 * An id or a name as people should see it. Invisible characters and blanks at its ends are written out, because with them the
 * id of one user could look like that of another. Some scripts and emoji need joiners.
 */
export const legible = (id: string): string =>
  id.replace(/[\xad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]|^\s|\s$/g, (character) => `<U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}>`)

/**
 * What a user calls themselves, or undefined. Users choose this text, so it can't imitate the ID that follows it: it has no
 * parentheses, it's too short to push the ID out of sight, and right-to-left letters don't reorder what is around it.
 */
export function chosenName(sessions: Profile[]): string | undefined {
  const named = sessions.find(({ name, email }) => name || email)
  if (!named) return undefined
  const text = legible(named.name || named.email || '').replace(/^(.{60}).+/su, '$1…').replace(/\p{Ps}/gu, '[').replace(/\p{Pe}/gu, ']')
  return /[\u0590-\u08ff\ufb1d-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u.test(text) ? `\u2068${text}\u2069` : text
}

export const tenantName = ({ tenant_id: tenant }: Profile): string => (tenant ? `tenant ${legible(tenant)}` : 'no tenant')

/** Names the tenants of a person's sessions. */
function tenantNames(sessions: Profile[]): string[] {
  const names = new Set(sessions.filter(({ tenant_id: tenant }) => tenant).map(tenantName))
  return names.size === 0 && sessions.some(({ tenant_has_key: hasKey }) => hasKey === false) ? ['no tenant key'] : [...names]
}

/** "usr_1, tenant acme". A tenant's key can give any user any name, so a name means little without the tenant. */
export const identity = (id: string, sessions: Profile[]): string => [legible(id), ...tenantNames(sessions)].join(', ')

/** "Ada Lovelace (usr_1, tenant acme)". Without a name or an address, it's the ID, and in a cluster with tenant keys also the tenant. */
export function personName(id: string, sessions: Profile[]): string {
  const name = chosenName(sessions)
  if (name) return `${name} (${identity(id, sessions)})`
  const shown = /\p{Ps}/u.test(id) ? `ID: ${legible(id)}` : legible(id) // some applications let users choose an ID such as "Ada (usr_1)"
  return sessions.some(({ tenant_has_key: hasKey }) => hasKey !== undefined) ? `${shown} (${tenantNames(sessions).join(', ')})` : shown
}

/** Whom a session belongs to, for texts. */
export const userName = (session: Session): string => (session.user_id === null ? 'an anonymous visitor' : personName(session.user_id, [session]))
