// The calls of the API for webhooks.
import { call, path } from '../http'

export interface Webhook {
  id: string
  url: string
  events: string[]
  tenant_id: string | null
  description: string
  enabled: boolean
  disabled_reason?: string
  created_at: string
  /** Only in the response that makes the secret. */
  secret?: string
  status?: {
    state: 'ok' | 'retrying' | 'down' | 'disabled' | 'secret_unreadable'
    waiting_users: number
    failed_events: number
    oldest_waiting_at: string | null
    last_success_at: string | null
    last_failure_at: string | null
    last_problem?: string
  }
}

/** An event that was given up after 24 hours. */
export interface FailedEvent {
  event_id: string
  type?: string
  time?: string
  session_id?: string
  user_id?: string
  failed_at: string
  attempts: number
  problem: string
  redelivery_requested: boolean
}

export const listWebhooks = async (signal?: AbortSignal) => (await call<{ webhooks: Webhook[] }>('GET', '/cluster/webhooks/', { signal })).webhooks
export const getWebhook = (id: string, signal?: AbortSignal) => call<Webhook>('GET', path`/cluster/webhooks/${id}/`, { signal })
export const listFailedEvents = async (id: string, signal?: AbortSignal) => (await call<{ events: FailedEvent[] }>('GET', path`/cluster/webhooks/${id}/failed/`, { signal })).events

export const enableWebhook = (id: string, enabled: boolean) => call<Webhook>('PATCH', path`/cluster/webhooks/${id}/`, { body: { enabled } })
export const rotateSecret = (id: string) => call<Webhook>('POST', path`/cluster/webhooks/${id}/rotate-secret/`)

/** Sends a test event. The receiver has 15 seconds to respond. */
export const testWebhook = (id: string) => call<{ ok: boolean; status?: number; problem?: string; duration_ms: number }>('POST', path`/cluster/webhooks/${id}/test/`, { timeoutMS: 20_000 })

/** Sends some failed events again, or all, and tries the events that wait at once. */
export const redeliver = (id: string, events?: string[]) => call<{ redelivered: number }>('POST', path`/cluster/webhooks/${id}/redeliver/`, { body: { event_ids: events } })
