import { expect, test } from 'vitest'
import type { Member } from '../src/api'
import { splitSummary } from '../src/pages/cluster'
import { offers, tolerated } from '../src/pages/cluster-actions'
import { adviseArchive } from '../src/pages/cluster-figures'
import { listProblems } from '../src/pages/cluster-findings'
import { describeContact, describeLag, describeVote } from '../src/pages/cluster-members'

const member = (rest: Partial<Member>): Member => ({
  id: 'n2', http_addr: '', cluster_addr: '', version: '', role: 'voter', zone: '', voter: true, demoted: false, state: 'follower', last_contact_ms: 0,
  applied_index: 0, lag: 0, lag_ms: 0, feature_level: 3, disk_free_bytes: 0, disk_size_bytes: 0, healthy: true, ...rest,
})

test.each([
  ['Healthy. The cluster tolerates one more node failure.', ['Healthy.', 'The cluster tolerates one more node failure.']],
  ['No leader. Writes fail; 2 of 3 voters are down: n1.example.com, n2.example.com.', ['No leader.', 'Writes fail; 2 of 3 voters are down: n1.example.com, n2.example.com.']],
  ['n1.example.com is down. Losing one more node would stop all writes.', ['n1.example.com is down.', 'Losing one more node would stop all writes.']],
  ['Healthy', ['Healthy', '']],
])('%s', (summary, parts) => {
  expect(splitSummary(summary)).toEqual(parts)
})

test('nodes with the same problem need one remedy, and failures come first', () => {
  const disk = { level: 'warn', subject: 'disk', remedy: 'free disk space' } as const
  const problems = listProblems([
    { level: 'ok', subject: 'clock', text: 'the clocks agree' },
    { ...disk, text: 'the disk of n1 is 14 % free' },
    { level: 'warn', subject: 'keys', text: 'a' },
    { level: 'warn', subject: 'keys', text: 'b' },
    { ...disk, level: 'fail', text: 'the disk of n3 is full' },
    { ...disk, text: 'the disk of n2 is 14 % free' },
  ])
  expect(problems.map(({ level, texts }) => [level, ...texts])).toEqual([
    ['fail', 'the disk of n3 is full'], ['warn', 'the disk of n1 is 14 % free', 'the disk of n2 is 14 % free'], ['warn', 'a'], ['warn', 'b'],
  ])
})

test('a few entries on their way are no lag', () => {
  expect(describeLag(member({ lag: 12, lag_ms: 48 }))).toBe('Up to date')
  expect(describeLag(member({ lag: 400, lag_ms: 20 }))).toBe('400 entries behind')
  expect(describeLag(member({ lag: 1840, lag_ms: 7360 }))).toBe('1,840 entries behind, 7.4 s')
})

test('the vote of a member, and why it has none', () => {
  expect(describeVote(member({}))).toBe('Voter')
  expect(describeVote(member({ voter: false }))).toBe('Not yet')
  expect(describeVote(member({ voter: false, demoted: true }))).toBe('Demoted')
  expect(describeVote(member({ voter: false, role: 'reader' }))).toBe('Reader')
})

test('when a member last proved that it is up to date', () => {
  expect([-1, 70, 38_000].map(describeContact)).toEqual(['Never', 'Just now', '38 s ago'])
})

test('only actions that the cluster can accept are offered', () => {
  const names = (of: Partial<Member>) => offers(member(of), 'n1').filter(({ possible }) => possible).map(({ action }) => action)
  expect(names({})).toEqual(['transfer-leadership', 'demote', 'drain', 'remove'])
  expect(names({ id: 'n1', state: 'leader' })).toEqual(['demote', 'drain', 'remove'])
  expect(names({ state: 'down' })).toEqual(['remove'])
  expect(names({ voter: false, demoted: true })).toEqual(['promote', 'drain', 'remove'])
  expect(names({ voter: false, role: 'reader' })).toEqual(['drain', 'remove'])
})

test('a cluster without an archive says when it gets one', () => {
  const advise = (...schedules: (number | undefined)[]) => adviseArchive({
    cluster: '', leader: '', term: 0, healthy: true, failure_tolerance: 0, feature_level: 3,
    members: schedules.map((schedule_seconds) => member({ archive: schedule_seconds === undefined ? undefined : { bytes: 0, failures: 0, failing: false, running: false, schedule_seconds } })),
  })
  expect(advise(undefined)).toBe('Set --snapshot-dir on the nodes.')
  expect(advise(undefined, 0)).toBe('Save one now.')
  expect(advise(0, 7200, 3600)).toBe('The first one follows within 1 h.')
})

test('the tolerance in words', () => {
  expect([-1, 0, 1, 2].map(tolerated)).toEqual(['no node', 'no node', 'one node', '2 nodes'])
})
