import { strFromU8, unzipSync } from 'fflate'
import { expect, test, vi } from 'vitest'
import { fileName, toCSV, toWorkbook } from '../src/tables'
import { describeDetails, joinFailures, matches, userOf, type AuditEntry } from '../src/pages/audit-entries'
import { listAddress } from '../src/pages/sessions-search'

const entry = (id: string, more: Partial<AuditEntry> = {}): AuditEntry => ({
  id, time: '2026-09-03T12:00:00Z', action: 'node.drain', target: 'n2', actor: { key: 'ops', role: 'operator', user_id: null }, details: { force: true }, failure: null, ip: '192.0.2.1', request_id: id, ...more,
})

test('a change that failed is one entry, and a refused attempt stays', () => {
  const joined = joinFailures([entry('1'), entry('2'), entry('3', { request_id: '1', failure: 'quorum_at_risk' }), entry('4', { failure: 'forbidden' })])
  expect(joined.map(({ id, failure }) => [id, failure])).toEqual([['1', 'quorum_at_risk'], ['2', null], ['4', 'forbidden']])
})

test('the failure of one user in a list stays with that user', () => {
  const erased = (target: string, failure: string | null = null) => entry('1', { action: 'user.erase', target, failure })
  const joined = joinFailures([erased('ada'), erased('bob'), erased('ada', 'invalid_request')])
  expect(joined.map(({ target, failure }) => [target, failure])).toEqual([['ada', 'invalid_request'], ['bob', null]])
})

test.each([
  ['Ticket #4711', true], ['Refund (4711).', true], ['See "4711"', true], ['[4711] refund', true], ['#47110', false], ['ada#4711', false],
])('the filter 4711 and the reason %j', (reason, found) => {
  expect(matches(entry('1', { details: { reason } }), '4711')).toBe(found)
  expect(matches(entry('1', { details: { reason } }), reason)).toBe(true)
})

test('the filter finds the words that only the table adds', () => {
  expect(matches(entry('1', { failure: 'forbidden' }), 'ops operator failed: forbidden')).toBe(true)
  expect(matches(entry('1'), 'failed')).toBe(false)
})

test.each([['ops n2', true], ['DRAINED', true], ['force', true], ['node.drain', true], ['ops n3', false], ['n', false], ['192.0.2', false], ['drain 192.0.2.1,', true], ['force: true', true], ['force: ops', false], ['\u00d3ps\u00a0n\u200b2', true]])('the filter %j', (filter, found) => {
  expect(matches(entry('1'), filter)).toBe(found)
})

test.each([
  ['session.end', { tenant_id: 'a&b', user_id: '4' }, 'tenant: a&b, user: 4', '/sessions?user=4&tenant=a%26b'],
  ['session.refresh', { user_id: '4' }, 'user: 4', '/sessions?user=4&tenant='],
  ['session.end', null, '', undefined],
  ['user.logout', { tenant_id: 'shop' }, 'tenant: shop', '/sessions?user=7&tenant=shop'],
  ['user.logout', { tenant_has_key: false }, 'only outside the tenants that have a key', '/sessions?user=7&tenant='],
  ['session.impersonate', null, '', '/sessions?user=7&tenant='],
  ['user.logout', null, '', '/sessions?user=7'],
  ['webhook.create', { tenant_id: 'shop', enabled: false }, 'tenant: shop', undefined],
])('%s with %j names its person', (action, details, words, address) => {
  const made = entry('1', { action, target: '7', details })
  const person = userOf(made)
  expect([describeDetails(made), person && listAddress(person)]).toEqual([words, address])
})

test('ids stay texts in a workbook', async () => {
  const files = unzipSync(new Uint8Array(await (await toWorkbook([['468768768833943384', '0049301234567', '=1+1', 3, null]])).arrayBuffer()))
  const read = (name: string) => strFromU8(files[name] ?? new Uint8Array())
  expect(read('xl/sharedStrings.xml').match(/(?<=<t[^>]*>)[^<]*/g)).toEqual(['468768768833943384', '0049301234567', '=1+1'])
  expect(read('xl/worksheets/sheet1.xml').match(/ t="s"/g)).toHaveLength(3)
})

test('a text that looks like an escape of a workbook stays as it is', async () => {
  const files = unzipSync(new Uint8Array(await (await toWorkbook([['_x0061_da', '_x0041_x0042_', 'a_x_b']])).arrayBuffer()))
  expect(strFromU8(files['xl/sharedStrings.xml'] ?? new Uint8Array()).match(/(?<=<t[^>]*>)[^<]*/g)).toEqual(['_x005F_x0061_da', '_x005F_x0041_x005F_x0042_', 'a_x_b'])
})

test('a spreadsheet takes no text for a formula', () => {
  expect(toCSV([['user', 'sessions'], ['=1+1', -3], ['+49', null], ['-x', 0], ['@sum', 1], ['\tx', 1], ['\r=x', 1], ['a "b", c\nd', 2]])).toBe(
    "\ufeffuser,sessions\r\n'=1+1,-3\r\n'+49,\r\n'-x,0\r\n'@sum,1\r\n'\tx,1\r\n\"'\r'=x\",1\r\n\"a \"\"b\"\", c\nd\",2\r\n",
  )
  expect(toCSV([['(X11;=1;@a; +2;"-3)', 'a\n=1', 'X11; Linux x86-64']])).toBe(
    `\ufeff"(X11;'=1;'@a;' +2;'""-3)","a\n'=1",X11; Linux x86-64\r\n`,
  )
})

test("the name of a file has the date of the reader's calendar", () => {
  vi.stubEnv('TZ', 'Pacific/Auckland')
  const name = fileName('sessions-a/b', 'xlsx', new Date('2026-03-04T19:00Z'))
  vi.unstubAllEnvs()
  expect(name).toBe('sessions-a-b-2026-03-05.xlsx')
})
