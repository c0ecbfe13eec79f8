// What the text in the search field means, and the addresses of the pages about it. Credentials are recognised here, so that
// they are never sent.

/**
 * A user ID in a tenant that has or had a tenant key. The tenant "" stands for the ID's other sessions, which are one more
 * person. Without a tenant, the whole ID is meant, as in a cluster without tenant keys.
 */
export interface Person {
  user: string
  tenant?: string
}

/** Whose sessions are meant, and on which devices. Without members, all sessions are. `user` and `tenant` name a Person. */
export type Selection = Partial<Record<'user' | 'tenant' | 'email' | 'name' | 'address' | 'device' | 'label', string>>

export type Search =
  /** `q` is any text about a person or a tenant. The others are whole IDs. */
  | { kind: 'q' | 'user' | 'tenant' | 'session'; id: string }
  /** The text is a credential or a part of one, or it cannot be an id any more. */
  | { kind: 'credential'; advice: string }

const uuid7 = '[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}'
const sessionID = new RegExp(`^${uuid7}$`, 'i')
const token = new RegExp(`hfs_(${uuid7})`, 'i')

/** Returns the session ID of a token that is somewhere in the text, for example in a copied header. */
export const idOfToken = (text: string): string | undefined => token.exec(text)?.[1]?.toLowerCase()

const credentials: [pattern: RegExp, advice: string][] = [
  [/hfs_/i, 'That was only a part of a session token. Paste the whole token, or the session ID.'],
  [/\bhf[a-z]_[\w-]{16}/, 'That was a key, and keys find no sessions. It was not sent anywhere.'],
  [/\beyJ[\w-]+\.[\w-]+/, 'That was a JWT. Search for the user ID that it names. It was not sent anywhere.'],
  [/\b(sessionid|connect\.sid)=|\bs(%3A|:)[\w-]{20,}\./i, 'That was a framework’s session cookie. Search for its user. It was not sent anywhere.'],
  [/^\d[.,]\d+E\+\d+$/i, 'A spreadsheet has rounded this number. Copy the ID from its original source.'],
]

/** Returns what to search for, or undefined for an empty text. */
export function parseSearch(text: string): Search | undefined {
  const id = text.trim()
  if (!id) return undefined
  const found = idOfToken(id)
  if (found) return { kind: 'session', id: found }
  for (const [pattern, advice] of credentials) if (pattern.test(id)) return { kind: 'credential', advice }
  const bare = bareID(id)
  return sessionID.test(bare) ? { kind: 'session', id: bare.toLowerCase() } : { kind: 'q', id }
}

/** Removes what people copy together with an id: quotation marks, the punctuation after it, `mailto:`, or the name before an e-mail address. */
export const bareID = (text: string): string =>
  (/<([^<>]+)>[,;.]*$/.exec(text)?.[1] ?? text).replace(/^mailto:|^["'`“„«]+|["'`”“»,;.]+$/gi, '').trim()

/**
 * Returns the users whose ids begin most like a misspelled id. If an id shares less than half of the text, it belongs to somebody
 * else, and is left out.
 */
export async function findNearest<User>(text: string, find: (prefix: string) => Promise<User[]>): Promise<User[]> {
  let nearest: User[] = []
  let [known, unknown] = [Math.ceil(text.length / 2) - 1, text.length + 1]
  while (unknown - known > 1) {
    const length = Math.floor((known + unknown) / 2)
    const users = await find(text.slice(0, length))
    if (users.length > 0) [known, nearest] = [length, users]
    else unknown = length
  }
  return nearest
}

/** The address of the page that shows what was searched for. */
export function searchAddress({ kind, id }: Exclude<Search, { kind: 'credential' }>): string {
  return kind === 'session' ? `/sessions/${id}` : `/sessions?${new URLSearchParams({ [kind]: id })}`
}

const members = ['user', 'tenant', 'email', 'name', 'address', 'device', 'label'] as const

/** Drops empty members, except for the empty tenant of a person. */
const withValues = (selection: Partial<Record<keyof Selection, string | null>>): [string, string][] =>
  Object.entries(selection).flatMap(([name, value]) => (value || (value === '' && name === 'tenant' && selection.user) ? [[name, value]] : []))

/** Reads from an address which sessions its page lists. */
export const selectionOf = (query: URLSearchParams): Selection =>
  Object.fromEntries(withValues(Object.fromEntries(members.map((name) => [name, query.get(name)]))))

/** The address of the page that lists these sessions. */
export const listAddress = (selection: Selection): string =>
  `/sessions?${new URLSearchParams(withValues(selection))}`.replace(/\?$/, '')

/** The address of a person's entries in the audit trail. */
export const auditAddress = (person: Person): string => `/audit?${new URLSearchParams(withValues(person))}`
