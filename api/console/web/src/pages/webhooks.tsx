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
import { searchAddress } from './sessions-search'
import { enableWebhook, getWebhook, listFailedEvents, listWebhooks, redeliver, rotateSecret, testWebhook, type FailedEvent, type Webhook } from './webhooks-api'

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
            <p>A webhook tells your application about logins and logouts. Add one in a terminal, with an operator key:</p>
            <Commands>{'(umask 077; holdfast webhooks create https://gateway.example/hook > hook.secret)'}</Commands>
          </Empty>
        ) : (
          <Table
            caption="Webhooks" rows={list} rowKey={({ id }) => id}
            columns={[
              { title: 'Receiver', kind: 'name', cell: ({ id, url, description }) => <><a href={`/webhooks/${id}`}>{url}</a>{description && <small class="webhook-note">{description}</small>}</> },
              { title: 'State', cell: (webhook) => <State of={webhook} /> },
              { title: 'Failed', kind: 'number', cell: ({ status }) => formatCount(status?.failed_events ?? 0) },
              { title: 'Last success', kind: 'short', cell: ({ status }) => <Moment at={status?.last_success_at} /> },
            ]}
          />
        )}
      </Loaded>
    </Page>
  )
}

const Moment = ({ at }: { at: string | null | undefined }) => (at ? <Ago at={at} /> : <span class="dim">Never</span>)

/** What is wrong with a webhook, the worst cause first. It is a warning, as in the findings of the cluster. */
function describeProblem({ enabled, disabled_reason: reason, status }: Webhook): string | undefined {
  if (status?.state === 'secret_unreadable') return 'Sends nothing, because its secret is lost: rotate it.'
  if (!enabled) return `Disabled${reason ? `: ${reason}` : ''}`
  if (status?.state === 'down') return 'The receiver is failing, and all events are waiting.'
  if (status?.state === 'retrying') return `Events of ${plural(status.waiting_users, 'user')} are failing, and will be retried.`
  if (status?.failed_events) return 'Works, but some events failed.'
  return undefined
}

function State({ of: webhook }: { of: Webhook }) {
  const problem = describeProblem(webhook)
  const reason = problem && webhook.status?.last_problem
  return <><Mark level={problem ? 'warn' : 'ok'} /> {problem ?? 'Works'}{reason && <small class="webhook-note">{sentence(reason)}</small>}</>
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
    throw new Error(`The receiver rejected a test event. ${sentence(problem)}`)
  }
  const sendAgain = (events?: string[]) => run(async () => {
    const { redelivered } = await redeliver(id, events)
    return redelivered > 0 ? `${plural(redelivered, 'event')} will be sent again.` : 'No event had failed. Waiting events are being sent now.'
  })
  const askToRotate = () => confirm({
    title: 'Give this webhook a new secret?', action: 'Rotate the secret', done: refresh,
    text: <p>The new secret is shown once. Give it to the receiver. For 24 hours, events are signed with both.</p>,
    act: async () => {
      setSecret((await rotateSecret(id)).secret ?? '')
      return 'The webhook has a new secret.'
    },
  })
  const { data } = webhook
  return (
    <Page
      title="Webhook" lead={data?.url ?? ' '}
      actions={data && (
        <>
          <Button busy={busy} onClick={() => run(test)}>Send a test</Button>
          <Button busy={busy} onClick={askToRotate}>Rotate the secret</Button>
          <Button busy={busy} onClick={() => run(async () => ((await enableWebhook(id, !data.enabled)).enabled ? 'The webhook continues where it stopped.' : 'The webhook is disabled, and its events wait.'))}>{data.enabled ? 'Disable' : 'Enable'}</Button>
          <a href="/webhooks">All webhooks</a>
        </>
      )}
    >
      <Freshness of={webhook} />
      {secret && <Secret text={secret} />}
      <Loaded from={webhook}>{(found) => <Details of={found} />}</Loaded>
      <Section title="Failed events" note="Still failing after 24 hours" actions={data && <Button busy={busy} onClick={() => sendAgain()}>Send all again</Button>}>
        <Loaded from={failed}>{(events) => <FailedEvents of={events} sendAgain={sendAgain} />}</Loaded>
      </Section>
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
  const facts: [string, ComponentChildren][] = [
    ['Events', webhook.events.map((event) => event.replace('session.', '')).join(', ')],
    ['Tenant', webhook.tenant_id ?? 'All'],
    ['Last success', <Moment at={status?.last_success_at} />],
    ['Last failure', <Moment at={status?.last_failure_at} />],
    ['Oldest waiting event', status?.oldest_waiting_at ? <Ago at={status.oldest_waiting_at} /> : 'None'],
  ]
  return (
    <>
      <p class="webhook-state"><State of={webhook} /></p>
      <Facts of={facts} />
    </>
  )
}

function FailedEvents({ of: events, sendAgain }: { of: FailedEvent[]; sendAgain: (events: string[]) => void }) {
  if (events.length === 0) return <p class="dim">No failed events.</p>
  return (
    <Table
      caption="Failed events" rows={[...events].reverse()} rowKey={({ event_id: id }) => id}
      columns={[
        { title: 'Event', kind: 'name', cell: ({ type = 'No longer kept' }) => type },
        { title: 'User', cell: ({ user_id: user, session_id: session }) => (user ? <a href={searchAddress({ kind: 'user', id: user })}>{user}</a> : session ?? <span class="dim">–</span>) },
        { title: 'Problem', cell: ({ problem, attempts }) => <>{sentence(problem)} <small class="dim">{plural(attempts, 'attempt')}</small></> },
        { title: 'Failed', kind: 'short', cell: ({ failed_at: at }) => <Ago at={at} /> },
        { title: 'Actions', kind: 'actions', cell: ({ event_id: id, redelivery_requested: sent }) => (sent ? <span class="dim">On its way</span> : <Button kind="quiet" onClick={() => sendAgain([id])}>Send again</Button>) },
      ]}
    />
  )
}
