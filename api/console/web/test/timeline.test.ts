import { expect, test, vi } from 'vitest'
import type { TimelineEvent } from '../src/api'
import { groupByDay, summarize } from '../src/pages/timeline'
import { ticks } from '../src/pages/timeline-strip'

const hour = 3_600_000
const noon = Date.UTC(2026, 8, 3, 12)

test('the summary names the longest pause', () => {
  const answer = { events: [], complete_since: '', elections: 0, longest_pause_ms: 0 }
  expect(summarize(answer)).toBe('No elections or write pauses were recorded.')
  expect(summarize({ ...answer, longest_pause_ms: 23_000 })).toBe('No elections. The longest write pause was 23 s.')
  expect(summarize({ ...answer, elections: 1, longest_pause_ms: 612 })).toBe('1 election. The longest write pause was 0.6 s.')
  expect(summarize({ ...answer, elections: 3, longest_pause_ms: 4 })).toBe('3 elections. The longest write pause was 4 ms.')
})

test('without a leader, the summary does not praise the past', () => {
  const events: TimelineEvent[] = [{ at: '', kind: 'down', level: 'fail', text: 'This node finds no leader, so writes through it fail.' }]
  expect(summarize({ events, complete_since: '', elections: 0, longest_pause_ms: 0 })).toBe('There is no leader now.')
})

test('events are grouped by day', () => {
  const event = (hoursAgo: number): TimelineEvent => ({ at: new Date(noon - hoursAgo * hour).toISOString(), kind: 'join', level: 'info', text: String(hoursAgo) })
  expect(groupByDay([event(1), event(2), event(13)], noon).map(([day, events]) => [day, events.length])).toEqual([['Today', 2], ['Yesterday', 1]])
})

test.each([[hour / 6, 5], [hour, 6], [24 * hour, 6], [7 * 24 * hour, 7]])('a strip of %d ms has %d ticks at round times', (length, count) => {
  const found = ticks(noon - length, noon)
  expect(found).toHaveLength(count)
  expect(found.every((at) => at % (2 * 60_000) === 0)).toBe(true)
})

test('the ticks of a week stay at midnight when the clocks change', () => {
  vi.stubEnv('TZ', 'Europe/Berlin')
  const hours = [Date.UTC(2026, 2, 31, 12), Date.UTC(2026, 9, 27, 12)].flatMap((to) => ticks(to - 7 * 24 * hour, to)).map((at) => new Date(at).getHours())
  vi.unstubAllEnvs()
  expect(hours).toEqual(Array(14).fill(0))
})
