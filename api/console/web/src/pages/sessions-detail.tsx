// One session: what is known about it, its history, and how to end it.
import type { ComponentChildren, ComponentProps } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { usePoll, type Polled } from '../poll'
import { go, place } from '../router'
import { Badge } from '../ui/badge'
import { Button } from '../ui/button'
import { plural } from '../ui/format'
import { Empty, Freshness, Loaded } from '../ui/notes'
import { Page, Section } from '../ui/page'
import { Ago } from '../ui/time'
import { Callout, Copy } from './parts'
import { findAny, personOf, type Profile, type Session } from './sessions-api'
import { askToEnd, askToEndAll, askToEndOthers } from './sessions-end'
import { History } from './sessions-events'
import { deviceName, hasSecondFactor, legible, loginTime, methodsText, personName, userName } from './sessions-login'
import { idOfToken, listAddress, searchAddress, type Person } from './sessions-search'
import { AgoIfKnown, LastUse } from './sessions-table'

/** The page of a session. `id` is from the address. */
export function SessionDetail({ id }: { id: string }) {
  // Somebody has put a token into the address: keep only the id.
  const pasted = idOfToken(id)
  useEffect(() => {
    if (pasted) go(searchAddress({ kind: 'session', id: pasted }), { replace: true })
  }, [pasted])
  return pasted ? null : <Known id={id} />
}

type PageProps = ComponentProps<typeof Page>

function Known({ id }: { id: string }) {
  const user = place.value.query.get('user')
  const found = usePoll((signal) => findAny(id, user, signal), 0, [id])
  const [changes, setChanges] = useState(0)
  const changed = () => {
    found.refresh()
    setChanges((n) => n + 1)
  }
  const { data } = found
  useEffect(() => {
    if (data && 'owner' in data) go(searchAddress({ kind: data.owner, id }), { replace: true })
  }, [data])
  // It stays the same element, so that its heading keeps the focus.
  return <Page {...(data === null ? missing(id) : !data || 'owner' in data ? loading(found) : 'session' in data ? live(data.session, found, changes, changed) : ended(id, data.endedOf, data.known))} />
}

const loading = (from: Polled<unknown>): PageProps => ({ title: 'Session', children: <Loaded from={from}>{() => null}</Loaded> })

function live(session: Session, found: Polled<unknown>, changes: number, changed: () => void): PageProps {
  const { user_id: user, act } = session
  return {
    title: deviceName(session),
    subject: user === null ? undefined : userName(session),
    lead: user === null ? 'Nobody is logged in to this session.' : <>Session of <a href={listAddress(personOf(user, session))}>{userName(session)}</a></>,
    actions: (
      <>
        <Button onClick={changed}>Refresh</Button>
        <Button kind="warning" onClick={() => askToEnd(session, changed)}>{user === null ? 'End this session' : 'Log out this device'}</Button>
        {user !== null && <Button kind="warning" onClick={() => askToEndOthers(session, user, changed)}>Log out all others</Button>}
        {user !== null && <Button kind="warning" onClick={() => askToEndAll(personOf(user, session), [session], changed)}>Log out everywhere</Button>}
      </>
    ),
    children: (
      <>
        <Freshness of={found} />
        {act && (
          <Callout level="warn">
            <strong>{act.sub} acts for {userName(session)}</strong> in this session. Reason: {act.reason}{' '}
            <a href={searchAddress({ kind: 'session', id: act.sid })}>Session of {act.sub}</a>
          </Callout>
        )}
        <div class="detail">
          <div>
            <Details of={session} />
            {!session.data_hidden && <Data of={session.data} version={session.version} />}
          </div>
          {user !== null && <History of={{ user }} session={session.id} changes={changes} />}
        </div>
      </>
    ),
  }
}

/** The page of a session that is not live. Its history says on which device it was, and why it ended. */
const ended = (id: string, person: Person, known: Profile[]): PageProps => ({
  title: 'This session has ended',
  subject: personName(person.user, known),
  lead: <>It was a session of <a href={listAddress(person)}>{personName(person.user, known)}</a>.</>,
  children: <History of={{ user: person.user }} session={id} changes={0} />,
})

/** The page for an id that belongs to nothing that is live or in a history. */
const missing = (id: string): PageProps => ({
  title: 'No such session',
  children: (
    <Empty title="Nothing is known about this ID.">
      <p><code>{id}</code></p>
      <p>It may belong to a user who is logged out: <a href={searchAddress({ kind: 'user', id })}>show the history</a>, or <a href="/sessions">search again</a>.</p>
    </Empty>
  ),
})

function Details({ of: session }: { of: Session }) {
  const { device } = session
  const rows: [name: string, value: ComponentChildren][] = [
    ['Last used', <LastUse of={session} />],
    ['Began', <><AgoIfKnown at={loginTime(session)} />{device.first_ip && <> from {device.first_ip}</>}</>],
    ['Ends', <Ending of={session} />],
    ['Login', <Login of={session} />],
    ['Application', session.app],
    ['Session store', session.store],
    ['Name', session.name && legible(session.name)],
    ['Email', session.email && legible(session.email)],
    ['Groups', session.groups?.join(', ')],
    ['Tenant', session.tenant_id && <a href={searchAddress({ kind: 'tenant', id: session.tenant_id })}>{legible(session.tenant_id)}</a>],
    ['Browser', device.user_agent],
    ['Session ID', <><code>{session.id}</code> <Copy text={session.id} label="Copy the session ID" /></>],
  ]
  return (
    <Section title="Details">
      <dl class="details">
        {rows.map(([name, value]) => value && <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}
      </dl>
    </Section>
  )
}

/** When a session ends: earlier if it is not used. */
function Ending({ of: { idle_expires_at: idle, absolute_expires_at: last } }: { of: Session }) {
  if (idle >= last) return <Ago at={last} />
  return <><Ago at={idle} /> if it is not used, at the latest <Ago at={last} /></>
}

/** How the user has proved who they are. */
function Login({ of: { auth } }: { of: Session }) {
  return (
    <>
      {methodsText(auth) ?? 'Method unknown'} {hasSecondFactor(auth) && <Badge tone="accent">Second factor</Badge>}
      {auth.acr && <div class="dim">Level of assurance: {auth.acr}</div>}
      {auth.issuer && <div class="dim">{auth.issuer}</div>}
      {auth.time && <div class="dim">Authenticated <Ago at={auth.time} /></div>}
    </>
  )
}

function Data({ of: data, version }: { of: Record<string, unknown>; version: number }) {
  const keys = Object.keys(data).length
  return (
    <Section title="Data" note={`${plural(keys, 'key')}, version ${version}`}>
      {keys === 0 ? <p class="dim">The application has stored nothing.</p> : (
        <details class="data">
          <summary>Show the data</summary>
          <pre tabIndex={0} role="region" aria-label="Data of the session"><code>{JSON.stringify(data, null, 2)}</code></pre>
        </details>
      )}
    </Section>
  )
}
