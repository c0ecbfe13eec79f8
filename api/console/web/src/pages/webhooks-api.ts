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
  status: {
    condition: 'no_events_yet' | 'waiting_for_first_response' | 'ok' | 'last_delivery_failed' | 'retrying' | 'down' | 'disabled' | 'secret_unreadable'
    failing_users: number
    failed_events: number
    oldest_waiting_at: string | null
    oldest_waiting_unknown?: boolean
    /** Once it is enabled, the webhook starts with the next event. */
    skips_events?: boolean
    last_success_at: string | null
    last_failure_at: string | null
    last_problem?: string
  }
}

/** An event that was given up after 24 hours. */
export interface FailedEvent {
  event_id: string
  /** Missing if the event is no longer kept. */
  type?: string
  time?: string
  session_id?: string
  user_id?: string
  /** Missing if the event is no longer kept. */
  tenant_id?: string | null
  failed_at: string
  attempts: number
  problem: string
  redelivery_requested: boolean
}

export const listWebhooks = async (signal?: AbortSignal) => (await call<{ webhooks: Webhook[] }>('GET', '/cluster/webhooks/', { signal })).webhooks
export const getWebhook = (id: string, signal?: AbortSignal) => call<Webhook>('GET', path`/cluster/webhooks/${id}/`, { signal })
export const listFailedEvents = async (id: string, signal?: AbortSignal) => (await call<{ events: FailedEvent[] }>('GET', path`/cluster/webhooks/${id}/failed/`, { signal })).events

export const enableWebhook = (id: string, enabled: boolean) => call<Webhook>('PATCH', path`/cluster/webhooks/${id}/`, { body: { enabled } })
export const rotateSecret = (id: string) => call<{ secret: string }>('POST', path`/cluster/webhooks/${id}/rotate-secret/`)

/** Sends a test event. The receiver has 15 seconds to respond, on top of the node’s own time. */
export const testWebhook = (id: string) => call<{ ok: boolean; status?: number; problem?: string; duration_ms: number }>('POST', path`/cluster/webhooks/${id}/test/`, { timeoutMS: 25_000 })

/** Sends some failed events again, or all, and tries the events that wait at once. */
export const redeliver = (id: string, events?: string[]) => call<{ redelivered: number }>('POST', path`/cluster/webhooks/${id}/redeliver/`, { body: { event_ids: events } })
