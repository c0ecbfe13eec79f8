// What the state of a webhook means for its events, in words.
import { sentence } from '../http'
import { plural } from '../ui/format'
import type { FailedEvent, Webhook } from './webhooks-api'

/** Reports whether the webhook sends nothing until an operator acts. */
export const isStopped = ({ status }: Webhook): boolean => status.condition === 'disabled' || status.condition === 'secret_unreadable'

/** Reports whether events wait for their next attempt. */
const isRetrying = ({ status }: Webhook): boolean => status.condition === 'retrying' || status.condition === 'down'

/** Words for the condition that the node has found, and for given-up events. A problem is a warning, as in the cluster's findings. */
export function describeState({ disabled_reason: reason, status }: Webhook): { level: 'info' | 'ok' | 'warn'; text: string } {
  const onceEnabled = status.skips_events ? 'Enabling it discards all earlier events.' : 'Its events wait until you enable it.'
  const [level, text] = ({
    no_events_yet: ['info', 'No events sent yet'],
    waiting_for_first_response: ['info', 'Waiting for the first response'],
    ok: ['ok', 'Works'],
    last_delivery_failed: ['warn', 'The last delivery failed.'],
    retrying: ['warn', `Events of ${plural(status.failing_users, 'user')} are failing, and will be retried.`],
    down: ['warn', 'The receiver is failing, and all events are waiting.'],
    disabled: ['warn', `${sentence(reason ? `Disabled: ${reason}` : 'Disabled')} ${onceEnabled}`],
    secret_unreadable: ['warn', 'Sends nothing, because its secret is lost: rotate it.'],
  } as const)[status.condition]
  if (status.failed_events === 0) return { level, text }
  return { level: 'warn', text: `${sentence(text)} Gave up on ${plural(status.failed_events, 'event')}.` }
}

/** What enabling or disabling has done. */
export function describeSwitch(before: Webhook, after: Webhook): string {
  if (isStopped(after)) return describeState(after).text
  return before.status.skips_events ? 'The webhook starts with the next event.' : 'The webhook continues where it stopped.'
}

/** Reports whether asking for a given-up event would send it. */
export const canResend = (webhook: Webhook, event: FailedEvent): boolean =>
  !isStopped(webhook) && event.type !== undefined && !event.redelivery_requested

/** Names what asking for all events would send, if anything. */
export function nameRedelivery(webhook: Webhook, events: FailedEvent[]): string | undefined {
  const givenUp = events.some((event) => canResend(webhook, event))
  if (isRetrying(webhook)) return givenUp ? 'Retry waiting and given-up events' : 'Retry waiting events'
  return givenUp ? 'Resend given-up events' : undefined
}

/** What a redelivery has done, which queued this many given-up events. */
export function describeRedelivery(webhook: Webhook, queued: number): string {
  return [
    queued > 0 && `Queued ${plural(queued, 'given-up event')}.`,
    webhook.status.condition === 'retrying' && 'Waiting events are being retried now.',
    webhook.status.condition === 'down' && 'The receiver is failing, so one event is tried first. If it’s accepted, the others follow.',
    isStopped(webhook) && describeState(webhook).text,
  ].filter(Boolean).join(' ') || 'There is nothing to send.'
}
