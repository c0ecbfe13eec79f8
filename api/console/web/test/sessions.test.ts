import { describe, expect, it, onTestFinished, test, vi } from 'vitest'
import { readHistory, type Session, type SessionEvent } from '../src/pages/sessions-api'
import { describe as describeEvent, toLines } from '../src/pages/sessions-history'
import { hasSecondFactor, legible, methodsText, personName } from '../src/pages/sessions-login'
import { bareID, findNearest, idOfToken, listAddress, parseSearch, searchAddress, selectionOf } from '../src/pages/sessions-search'

const id = '0199f3a2-4c1b-7d2e-9b5d-ab8dfbbd4bed'
const secret = 'q'.repeat(43)

describe('the search field', () => {
  test.each([
    ['ada', { kind: 'q', id: 'ada' }],
    ['  Ada Example ', { kind: 'q', id: 'Ada Example' }],
    ['auth0|5f7c8ec7c33c6c004bbafe82', { kind: 'q', id: 'auth0|5f7c8ec7c33c6c004bbafe82' }],
    ['acme', { kind: 'q', id: 'acme' }],
    [id, { kind: 'session', id }],
    [` "${id.toUpperCase()}" `, { kind: 'session', id }],
    ['8f14e45f-ceea-467a-9a36-dedd4bea2543', { kind: 'q', id: '8f14e45f-ceea-467a-9a36-dedd4bea2543' }], // version 4: no session has it
    [`${id}.`, { kind: 'session', id }],
    [`hfs_${id}.${secret}`, { kind: 'session', id }],
    [`Authorization: Session hfs_${id}.${secret}`, { kind: 'session', id }],
    [`hfs_${id}`, { kind: 'session', id }],
    ['   ', undefined],
  ] as const)('understands %j', (text, want) => {
    expect(parseSearch(text)).toEqual(want)
  })

  test.each([`hfs_0199f3a2.${secret}`, `hfk_${secret}`, `HOLDFAST_KEY=hfo_${secret}`, `hfp_${secret}`, `Cookie: sessionid=${secret}`, `s%3A${secret}.signature`, `eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhZGEifQ.${secret}`])('refuses the credential %s', (text) => {
    const search = parseSearch(text)
    expect(search?.kind).toBe('credential')
    expect(JSON.stringify(search)).not.toContain(secret)
  })

  test.each([
    ['maria.lopez@exmaple.com', ['maria.lopez@example.com']],
    ['Maria <mailto:maria.lopez@example.com>', ['maria.lopez@example.com']],
    ["'468768768833943385", ['468768768833943384']],
    ['maria', ['maria.lopes@example.com', 'maria.lopez@example.com']],
    ['marcus.lopez@example.com', []],
    ['4', ['468768768833943384']],
  ])('guesses who is meant by %s', async (text, want) => {
    const users = ['468768768833943384', 'maria.lopes@example.com', 'maria.lopez@example.com']
    expect(await findNearest(bareID(text), async (prefix) => users.filter((user) => user.startsWith(prefix)))).toEqual(want)
  })

  it('says that a spreadsheet has rounded an id', () => {
    expect(parseSearch('4.68768768833943E+17')).toMatchObject({ advice: expect.stringContaining('rounded') })
  })

  it('finds a token while it is pasted, and no id in other texts', () => {
    expect(idOfToken(`holdfast=hfs_${id}.${secret}; theme=dark`)).toBe(id)
    expect(idOfToken(id)).toBeUndefined()
  })

  it('writes addresses that keep every character of an id', () => {
    const address = searchAddress({ kind: 'user', id: 'a&b=c|ä ?#' })
    expect(new URL(address, 'http://127.0.0.1').searchParams.get('user')).toBe('a&b=c|ä ?#')
    expect(searchAddress({ kind: 'session', id })).toBe(`/sessions/${id}`)
  })
})

const event = (number: number, type: string, more: Partial<SessionEvent> = {}): SessionEvent => ({
  id: `${number}-0`, type, time: new Date(number * 1000).toISOString(), session_id: id, user_id: 'ada', reason: null, ...more,
})

describe('the history', () => {
  test.each([
    [event(1, 'created'), 'Logged in'],
    [event(1, 'created', { act: { sub: 'alice' } }), 'alice started impersonating ada'],
    [event(1, 'rotated', { reason: 'step_up' }), 'Logged in again in the same session'],
    [event(1, 'suspicious', { reason: 'token_reused' }), 'Suspicious: an old token was used'],
    [event(1, 'refused', { reason: 'the login has expired', session_id: '' }), 'Login rejected: the login has expired'],
    [event(1, 'revoked', { reason: 'everywhere' }), 'Logged out everywhere, or on all other devices'],
    [event(1, 'revoked', { reason: 'everywhere', key: 'alice' }), 'Logged out everywhere, or on all other devices, with the key “alice”'],
    [event(1, 'revoked', { reason: 'revoke_all', key: 'alice' }), 'An operator logged everyone out, with the key “alice”'],
    [event(1, 'revoked', { reason: 'revoked', key: 'alice' }), 'Ended with the key “alice”'],
    [event(1, 'revoked', { reason: 'revoked', key: 'alice', tenant_has_key: false }), 'Logged out on one, several, or all devices with the key “alice”'],
    [event(1, 'revoked', { reason: 'logout', key: 'shop' }), 'Logged out'],
    [event(1, 'revoked', { reason: 'a_later_reason' }), 'Ended: a_later_reason'],
    [event(1, 'a_later_type'), 'a_later_type'],
  ])('says %# in words', (given, want) => {
    expect(describeEvent(given).text).toBe(want)
  })

  it('folds equal events of the same session, and sessions that end together', () => {
    const ended = (number: number) => event(number, 'revoked', { reason: 'everywhere', session_id: `s${number}` })
    const suspicious = (number: number, session = id) => event(number, 'suspicious', { session_id: session })
    const lines = toLines([ended(9), ended(8), ended(7), suspicious(5), suspicious(4), suspicious(3, 'another'), event(1, 'created')])
    expect(lines.map(({ text, count, sessions }) => [text, count, sessions.size])).toEqual([
      ['Logged out everywhere, or on all other devices', 3, 3], ['Suspicious', 2, 1], ['Suspicious', 1, 1], ['Logged in', 1, 1],
    ])
    expect(lines[1]).toMatchObject({ from: event(4, '').time, to: event(5, '').time })
  })
})

test('an address keeps which sessions a page lists', () => {
  const selection = { user: 'a&b', device: 'iPhone' }
  expect(selectionOf(new URL(listAddress({ ...selection, label: '' }), 'http://127.0.0.1').searchParams)).toEqual(selection)
  expect(listAddress({})).toBe('/sessions')
  expect([listAddress({ user: '4', tenant: '' }), listAddress({ tenant: '' })]).toEqual(['/sessions?user=4&tenant=', '/sessions'])
})

test.each([
  [['pwd'], false, 'password'],
  [['pwd', 'pin'], false, 'password, PIN'],
  [['pwd', 'otp'], true, 'password, one-time code'],
  [['hwk', 'fpt'], true, 'security key, fingerprint'],
  [['mfa'], true, 'several factors'],
  [['pwd', 'x-new'], false, 'password, x-new'],
  [undefined, false, undefined],
])('a login with %j has a second factor: %s', (amr, second, text) => {
  const auth: Session['auth'] = { issuer: null, subject: null, method: null, time: null, amr }
  expect(hasSecondFactor(auth)).toBe(second)
  expect(methodsText(auth)).toBe(text)
})

test('no id looks like that of another user', () => {
  expect(legible('\u202eada')).toBe('<U+202E>ada')
  expect(legible('a\u200fb\u2067')).toBe('a<U+200F>b<U+2067>')
  expect(legible(' a\u200b b\n')).toBe('<U+0020>a<U+200B> b<U+000A>')
  expect(legible('מִשְׁתַּמֵּשׁ-7 👩‍💻')).toBe('מִשְׁתַּמֵּשׁ-7 👩‍💻')
})

test.each([
  [[{ tenant_id: 'acme' }], 'u1'],
  [[{ tenant_id: 'acme', tenant_has_key: true }], 'u1 (tenant acme)'],
  [[{ tenant_has_key: false }], 'u1 (no tenant key)'],
  [[{ email: 'ada@example.com' }], 'ada@example.com (u1)'],
  [[{ tenant_id: 'globex' }, { name: 'Ada', email: 'ada@example.com', tenant_id: 'acme' }], 'Ada (u1, tenant globex, tenant acme)'],
  [[{ name: 'Bob (u2) （u3）' }], 'Bob [u2] [u3] (u1)'],
  [[{ name: 'x'.repeat(256) }], `${'x'.repeat(60)}… (u1)`],
  [[{ name: '\u202eAda' }], '<U+202E>Ada (u1)'],
  [[{ name: 'שרה' }], '\u2068שרה\u2069 (u1)'],
])('a name never hides or imitates the id: %j', (sessions, want) => {
  expect(personName('u1', sessions as Session[])).toBe(want)
})

test('an id never passes for a name with another id', () => {
  expect(personName('Ada (u1)', [])).toBe('ID: Ada (u1)')
})

test.each([
  ['up to the first event', [{ events: [], next: 'a' }, { events: [], next: 'b' }, { events: [{ id: '1' }], next: 'c' }]],
  ['up to its end', [{ events: [], next: 'a' }, { events: [] }]],
])('a history is read past empty pages, %s', async (_, pages) => {
  const cursors: (string | null)[] = []
  onTestFinished(() => void vi.unstubAllGlobals())
  vi.stubGlobal('fetch', async (address: string) => {
    cursors.push(new URL(address, 'http://localhost').searchParams.get('cursor'))
    return Response.json(pages[cursors.length - 1])
  })
  expect(await readHistory({ user: '7' }, undefined, { limit: 200 })).toEqual(pages.at(-1))
  expect(cursors).toEqual([null, ...pages.slice(0, -1).map(({ next }) => next)])
})
