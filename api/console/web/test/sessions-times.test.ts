import { expect, test } from 'vitest'
import type { Session } from '../src/pages/sessions-api'
import { lastUseTime, loginTime } from '../src/pages/sessions-login'

const afterLink = (seconds: number): string => new Date(0x01a2107de875 + seconds * 1000).toISOString()

test.each([
  ['a token session', undefined, null, null, 0, 0, true, true],
  ['a new login', 'sess', '192.0.2.1', '192.0.2.1', 0, 0, true, true],
  ['an import', 'sess', null, null, 0, 0, false, false],
  ['an import and a page', 'sess', null, '192.0.2.1', -3600, 60, false, true],
  ['an adoption with its device', 'sess', '192.0.2.1', '192.0.2.1', -3600, 0, false, false],
  ['an import that a save linked', 'sess', '192.0.2.1', '192.0.2.1', -3600, 60, false, true],
  ['a save without a device', 'sess', null, null, 0, 60, false, true],
])('no time of an import is shown: %s', (_, store, first_ip, ip, created, active, hasLogin, hasUse) => {
  const times = { created_at: afterLink(created), last_active_at: afterLink(active) }
  const session = { id: '01a2107d-e875-7345-bf7a-f438f86568d3', store, device: { ip, first_ip }, ...times } as Session
  expect([!!loginTime(session), !!lastUseTime(session)]).toEqual([hasLogin, hasUse])
})
