// What the state of a webhook means for its events, in words.
import { sentence } from '../http'
import { plural } from '../ui/format'
import type { FailedEvent, Webhook } from './webhooks-api'

/** Reports whether the webhook sends nothing until an operator acts. */
export const isStopped = ({ status }: Webhook): boolean => status.state === 'disabled' || status.state === 'secret_unreadable'

/** Reports whether events wait for their next attempt. */
const isRetrying = ({ status }: Webhook): boolean => status.state === 'retrying' || status.state === 'down'

/** Reports whether no delivery has succeeded since the last one that failed. The times sort as texts. */
const lastFailed = ({ last_failure_at: failure, last_success_at: success }: Webhook['status']): boolean => (failure ?? '') > (success ?? '')

/** What is wrong with a webhook, if anything. It is a warning, as in the findings of the cluster. */
export function describeProblem({ disabled_reason: reason, status }: Webhook): string | undefined {
  const onceEnabled = status.skips_events ? 'Enabling it discards all earlier events.' : 'Its events wait until you enable it.'
  const past = [lastFailed(status) && 'The last delivery failed.', status.failed_events > 0 && `Gave up on ${plural(status.failed_events, 'event')}.`]
  return {
    secret_unreadable: 'Sends nothing, because its secret is lost: rotate it.',
    disabled: `${sentence(reason ? `Disabled: ${reason}` : 'Disabled')} ${onceEnabled}`,
    down: 'The receiver is failing, and all events are waiting.',
    retrying: `Events of ${plural(status.failing_users, 'user')} are failing, and will be retried.`,
    ok: past.filter(Boolean).join(' ') || undefined,
  }[status.state]
}

/** What enabling or disabling has done. */
export function describeSwitch(before: Webhook, after: Webhook): string | undefined {
  if (isStopped(after)) return describeProblem(after)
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
    isRetrying(webhook) && 'Waiting events are being retried now.',
    isStopped(webhook) && describeProblem(webhook),
  ].filter(Boolean).join(' ') || 'There is nothing to send.'
}
