// Webhooks: which receiver fails and why, the events that were given up, and what to do about them.
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { sentence } from '../http'
import { usePoll } from '../poll'
import type { PageProps } from '../router'
import { Mark } from '../ui/badge'
import { Button } from '../ui/button'
import { confirm } from '../ui/confirm'
import { formatCount, formatDuration, plural } from '../ui/format'
import { Empty, Freshness, Loaded, useAction } from '../ui/notes'
import { Facts, Page, Section } from '../ui/page'
import { Table } from '../ui/table'
import { Ago } from '../ui/time'
import { Callout, Commands, Copy } from './parts'
import { listAddress } from './sessions-search'
import { enableWebhook, getWebhook, listFailedEvents, listWebhooks, redeliver, rotateSecret, testWebhook, type FailedEvent, type Webhook } from './webhooks-api'
import { canResend, describeRedelivery, describeState, describeSwitch, nameRedelivery } from './webhooks-state'

export const Webhooks = ({ rest }: PageProps) => (rest ? <WebhookPage key={rest} id={rest} /> : <WebhookList />)

const pollMS = 5_000

function WebhookList() {
  const webhooks = usePoll(listWebhooks, pollMS)
  return (
    <Page title="Webhooks" lead="Your receivers of session events, and whether they respond.">
      <Freshness of={webhooks} />
      <Loaded from={webhooks}>
        {(list) => list.length === 0 ? (
          <Empty title="There are no webhooks.">
            <p>A webhook tells your application about logins and logouts.</p>
          </Empty>
        ) : (
          <Table
            caption="Webhooks" rows={list} rowKey={({ id }) => id}
            columns={[
              { title: 'Receiver', kind: 'name', cell: ({ id, url, description }) => <><a href={`/webhooks/${id}`}>{url}</a>{description && <small class="webhook-note">{description}</small>}</> },
              { title: 'State', cell: (webhook) => <State of={webhook} /> },
              { title: 'Given up', kind: 'number', cell: ({ status }) => formatCount(status.failed_events) },
              { title: 'Last delivered', kind: 'short', cell: ({ status }) => <Moment at={status.last_success_at} /> },
            ]}
          />
        )}
      </Loaded>
      <Section title="Add a webhook">
        <p>Run this in a terminal, with an operator key. It saves the signing secret, which your receiver needs.</p>
        <Commands>{'(umask 077; holdfast webhooks create https://gateway.example/hook > hook.secret)'}</Commands>
      </Section>
    </Page>
  )
}

const Moment = ({ at }: { at: string | null | undefined }) => (at ? <Ago at={at} /> : <span class="dim">Never</span>)

function State({ of: webhook }: { of: Webhook }) {
  const { level, text } = describeState(webhook)
  const { condition, last_problem: problem } = webhook.status
  const note = condition === 'no_events_yet' ? 'Tests and former URLs don’t count.' : level === 'warn' && problem && `Last problem: ${sentence(problem)}`
  return <><Mark level={level} /> {text}{note && <small class="webhook-note">{note}</small>}</>
}

function WebhookPage({ id }: { id: string }) {
  const webhook = usePoll((signal) => getWebhook(id, signal), pollMS, [id])
  const failed = usePoll((signal) => listFailedEvents(id, signal), pollMS, [id])
  const [secret, setSecret] = useState('')
  const refresh = () => {
    webhook.refresh()
    failed.refresh()
  }
  const [busy, run] = useAction(refresh)
  const test = async () => {
    const { ok, problem = '', duration_ms: ms } = await testWebhook(id)
    if (ok) return `The receiver accepted a test event after ${formatDuration(ms)}.`
    throw new Error(`The test failed. ${sentence(problem)}`)
  }
  const sendAgain = (events?: string[]) => run(async () => {
    const current = await getWebhook(id) // somebody may have disabled it since the last poll
    return describeRedelivery(current, (await redeliver(id, events)).redelivered)
  })
  const toggle = (before: Webhook) => run(async () => describeSwitch(before, await enableWebhook(id, !before.enabled)))
  const askToRotate = () => confirm({
    title: 'Give this webhook a new secret?', action: 'Rotate the secret', done: refresh,
    text: <p>The new secret is shown once. Give it to the receiver. For 24 hours, events are signed with both.</p>,
    act: async () => {
      setSecret((await rotateSecret(id)).secret)
      return 'The webhook has a new secret.'
    },
  })
  const shown = webhook.problem?.status === 404 ? { ...webhook, data: undefined } : webhook // a deleted webhook has no state
  const { data } = shown
  const redelivery = data && failed.data && nameRedelivery(data, failed.data)
  return (
    <Page
      title="Webhook" lead={data?.url ?? ' '}
      actions={
        <>
          {data && (
            <>
              <Button busy={busy} onClick={() => run(test)}>Send a test</Button>
              <Button busy={busy} onClick={askToRotate}>Rotate the secret</Button>
              <Button busy={busy} onClick={() => toggle(data)}>{data.enabled ? 'Disable' : 'Enable'}</Button>
            </>
          )}
          <a href="/webhooks">All webhooks</a>
        </>
      }
    >
      <Freshness of={shown} />
      {secret && <Secret text={secret} />}
      <Loaded from={shown}>
        {(found) => (
          <>
            <Details of={found} />
            {redelivery && <p class="webhook-retry"><Button busy={busy} onClick={() => sendAgain()}>{redelivery}</Button></p>}
            <Section title="Given-up events" note="Still failing after 24 hours">
              <Loaded from={failed}>{(events) => <FailedEvents of={events} webhook={found} sendAgain={sendAgain} />}</Loaded>
            </Section>
            <Section title="Change or delete">
              <p>Run these in a terminal, with an operator key. To see the other settings, add <code>--help</code>.</p>
              <Commands>{`holdfast webhooks update ${found.id} --url NEW_URL`}</Commands>
              <Commands>{`holdfast webhooks delete ${found.id}`}</Commands>
            </Section>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Secret({ text }: { text: string }) {
  return (
    <Callout level="warn">
      <strong>Copy the new secret now: it can’t be shown again.</strong><br /><code>{text}</code> <Copy text={text} label="Copy the secret" />
    </Callout>
  )
}

function Details({ of: webhook }: { of: Webhook }) {
  const { status } = webhook
  const none = status.oldest_waiting_unknown ? 'Unknown' : 'None'
  const facts: [string, ComponentChildren][] = [
    ['Events', webhook.events.map((event) => event.replace('session.', '')).join(', ')],
    ['Tenant', webhook.tenant_id ?? 'All'],
    ['Last delivered', <Moment at={status.last_success_at} />],
    ['Last failed delivery', <Moment at={status.last_failure_at} />],
    ['Oldest waiting event', status.oldest_waiting_at ? <Ago at={status.oldest_waiting_at} /> : none],
  ]
  return (
    <>
      <p class="webhook-state"><State of={webhook} /></p>
      <Facts of={facts} />
    </>
  )
}

function FailedEvents({ of: events, webhook, sendAgain }: { of: FailedEvent[]; webhook: Webhook; sendAgain: (events: string[]) => void }) {
  if (events.length === 0) return <p class="dim">No events were given up.</p>
  const action = (event: FailedEvent) => canResend(webhook, event)
    ? <Button kind="quiet" onClick={() => sendAgain([event.event_id])}>Send again</Button>
    : <span class="dim">{event.type && event.redelivery_requested && !webhook.status.skips_events ? 'Queued' : '–'}</span>
  return (
    <Table
      caption="Given-up events" rows={[...events].reverse()} rowKey={({ event_id: id }) => id}
      columns={[
        { title: 'Event', kind: 'name', cell: ({ type = 'No longer kept' }) => type },
        {
          title: 'User',
          cell: ({ user_id: user, tenant_id: tenant, session_id: session }) =>
            (user ? <a href={listAddress({ user, tenant: tenant === null ? '' : tenant })}>{user}</a> : session ?? <span class="dim">–</span>),
        },
        { title: 'Tenant', cell: ({ tenant_id: tenant }) => tenant ?? <span class="dim">–</span> },
        { title: 'Problem', cell: ({ problem, attempts }) => <>{sentence(problem)} <small class="dim">{plural(attempts, 'attempt')}</small></> },
        { title: 'Given up', kind: 'short', cell: ({ failed_at: at }) => <Ago at={at} /> },
        { title: 'Actions', kind: 'actions', cell: action },
      ]}
    />
  )
}
