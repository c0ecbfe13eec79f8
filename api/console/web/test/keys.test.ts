import { expect, test } from 'vitest'
import { describeLastUse } from '../src/pages/keys-api'

test.each([
  ['2026-09-03T11:00:00Z', '2026-09-03T11:58:00Z', 'in the last hour'],
  ['2026-09-03T11:00:00Z', '2026-01-01T00:00:00Z', 'in the last 2 hours'],
  ['2026-09-03T12:00:00Z', '0001-01-01T00:00:00Z', 'in the last hour'],
  ['2026-08-31T09:00:00Z', '2026-01-01T00:00:00Z', '3 days ago'],
])('a key used in the hour of %s and created at %s was last used %s', (hour, created, want) => {
  expect(describeLastUse(hour, created, Date.parse('2026-09-03T12:03:00Z'))).toBe(want)
})
