// The calls of the API that the console uses, and the JSON of their responses. docs/openapi.yaml describes both.
import { signal } from '@preact/signals'
import { call, path } from './http'

export type Role = 'operator' | 'support'

/** Me is the response of /console/me/. */
export interface Me {
  staff: { name: string; role: Role; expires_at: string; ends_at: string } | null
  node?: string
  version?: string
  cluster?: string
}

/** The role of whoever has logged in, for actions that only operators are offered. */
export const role = signal<Role | undefined>(undefined)

export async function getMe(abort?: AbortSignal): Promise<Me> {
  const me = await call<Me>('GET', '/console/me/', { signal: abort })
  role.value = me.staff?.role
  return me
}

export interface Member {
  id: string
  http_addr: string
  cluster_addr: string
  version: string
  role: 'voter' | 'reader'
  zone: string
  voter: boolean
  demoted: boolean
  state: 'leader' | 'follower' | 'candidate' | 'down' | 'joining' | 'draining'
  last_contact_ms: number
  applied_index: number
  lag: number
  lag_ms: number
  feature_level: number
  disk_free_bytes: number
  disk_size_bytes: number
  disk_low?: boolean
  slow?: string
  storage_lost?: string
  healthy: boolean
  started?: string
  detail?: string
  archive?: { at?: string; bytes: number; damaged?: boolean; failures: number; failing: boolean; running: boolean; schedule_seconds: number }
}

export interface ClusterStatus {
  cluster: string
  leader: string
  term: number
  healthy: boolean
  failure_tolerance: number
  feature_level: number
  members: Member[]
}

export const getStatus = (signal?: AbortSignal) => call<ClusterStatus>('GET', '/cluster/status/', { signal })

export type Level = 'ok' | 'warn' | 'fail'

export interface Finding {
  level: Level
  subject: string
  text: string
  remedy?: string
  steps?: string[]
  webhook_id?: string
}

export interface Findings {
  level: Level
  summary: string
  findings: Finding[]
}

export const getFindings = (signal?: AbortSignal) => call<Findings>('GET', '/cluster/findings/', { signal })

export interface TimelineEvent {
  /** When it occurred last. */
  at: string
  kind: string
  level: 'info' | 'warn' | 'fail'
  text: string
  node?: string
  /** How long no write was possible. */
  pause_ms?: number
  /** When a node that was down came back. */
  until?: string
  count?: number
  /** When an event that has occurred several times occurred first. */
  since?: string
  by?: string
}

export interface Timeline {
  events: TimelineEvent[]
  complete_since: string
  elections: number
  longest_pause_ms: number
}

/** The limit is more than the cluster keeps, so the page's filters see every event. */
export const getTimeline = (since: Date, signal?: AbortSignal) =>
  call<Timeline>('GET', '/cluster/timeline/', { query: { since: since.toISOString(), limit: 1000 }, signal })

/** Figures of one moment. Rates are per second over the whole cluster; null is unknown. */
export interface Point {
  at: number
  requests: number | null
  writes: number | null
  errors: number | null
  read_p50_ms: number | null
  read_p99_ms: number | null
  write_p50_ms: number | null
  write_p99_ms: number | null
  sessions: number | null
  created: number | null
  ended: number | null
  expired: number | null
  leader: string | null
  nodes: number | null
}

export interface Figures {
  step_ms: number
  now: number
  points: Point[]
}

export const getFigures = (sinceMS: number, signal?: AbortSignal) =>
  call<Figures>('GET', '/cluster/figures/', { query: { since: sinceMS }, signal })

export type MemberAction = 'promote' | 'demote' | 'drain' | 'remove' | 'transfer-leadership'

/** Effect is what a change of the membership does to the voters and to the number of nodes that may fail. */
export interface Effect {
  action: MemberAction
  node: string
  changed: boolean
  leader: string
  voters_before: number
  voters: number
  failure_tolerance_before: number
  failure_tolerance: number
}

/** Changes the membership. With dryRun it only tells the effect. */
export function changeMember(action: MemberAction, node: string, dryRun: boolean): Promise<Effect> {
  const options = { query: { dry_run: dryRun }, timeoutMS: 20_000 }
  switch (action) {
    case 'remove':
      return call('DELETE', path`/cluster/nodes/${node}/`, options)
    case 'transfer-leadership':
      return call('POST', '/cluster/transfer-leadership/', { ...options, body: { to: node } })
    default:
      return call('POST', path`/cluster/nodes/${node}/${action}/`, options)
  }
}

/** Kills the leading process of a development cluster. */
export const killLeader = () => call<unknown>('POST', '/dev/kill-leader')
