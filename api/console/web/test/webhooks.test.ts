import { expect, test } from 'vitest'
import type { FailedEvent, Webhook } from '../src/pages/webhooks-api'
import { canResend, describeRedelivery, describeState, describeSwitch, nameRedelivery } from '../src/pages/webhooks-state'

const webhook = (condition: Webhook['status']['condition'], more = {}) => ({ status: { condition, failing_users: 0, failed_events: 0, ...more } }) as Webhook
const kept = { type: 'session.created', redelivery_requested: false } as FailedEvent

test.each([
  ['ok', true, false, 'There is nothing to send.'],
  ['retrying', true, true, 'Waiting events are being retried now.'],
  ['down', true, true, 'The receiver is failing, so one event is tried first. If it’s accepted, the others follow.'],
  ['disabled', false, false, 'Disabled. Its events wait until you enable it.'],
  ['secret_unreadable', false, false, 'Sends nothing, because its secret is lost: rotate it.'],
] as const)('a webhook that is %s offers and reports only what it can send', (state, givenUp, waiting, text) => {
  expect(canResend(webhook(state), kept)).toBe(givenUp)
  const both = nameRedelivery(webhook(state), [kept]) ?? ''
  expect([both.includes('given-up'), both.includes('waiting')]).toEqual([givenUp, waiting])
  expect(nameRedelivery(webhook(state), [])).toBe(waiting ? 'Retry waiting events' : undefined)
  expect(describeRedelivery(webhook(state), 0)).toBe(text)
})

test('an event that is no longer kept, or already queued, is not offered', () => {
  expect(nameRedelivery(webhook('ok'), [{ ...kept, type: undefined }, { ...kept, redelivery_requested: true }])).toBeUndefined()
  expect(describeRedelivery(webhook('ok'), 2)).toBe('Queued 2 given-up events.')
})

test('users who only wait for a response are not called failing', () => {
  expect(describeState(webhook('retrying', { waiting_users: 9, failing_users: 1 })).text).toMatch(/^Events of 1 user are failing/)
})

test('enabling a webhook whose secret is lost promises nothing', () => {
  expect(describeSwitch(webhook('disabled', { skips_events: true }), webhook('secret_unreadable'))).toMatch(/^Sends nothing/)
})
