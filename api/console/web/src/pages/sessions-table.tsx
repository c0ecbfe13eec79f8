// The table of sessions, whose rows can be chosen.
import { Badge } from '../ui/badge'
import { Button } from '../ui/button'
import { Table, type Column } from '../ui/table'
import { Ago } from '../ui/time'
import type { Session } from './sessions-api'
import { askToEnd } from './sessions-end'
import { deviceName, hasSecondFactor, legible, userName } from './sessions-login'
import { searchAddress } from './sessions-search'

interface SessionTableProps {
  caption: string
  /** Adds a column with the users. */
  withUsers: boolean
  sessions: Session[]
  /** Ids of the chosen sessions. */
  chosen: ReadonlySet<string>
  choose: (id: string) => void
  /** Called after a session was ended. */
  changed: () => void
}

export function SessionTable({ caption, withUsers, sessions, chosen, choose, changed }: SessionTableProps) {
  const device: Column<Session> = {
    title: 'Device',
    kind: 'name',
    cell: (session) => (
      <>
        <input type="checkbox" class="chosen" aria-label={`Choose ${deviceName(session)} of ${userName(session)}`} checked={chosen.has(session.id)} onChange={() => choose(session.id)} />
        <a href={searchAddress({ kind: 'session', id: session.id })}>{deviceName(session)}</a>
        <Flags of={session} />
      </>
    ),
  }
  const user: Column<Session> = {
    title: 'User',
    cell: (session) => (
      <div>
        {session.user_id === null ? <span class="dim">anonymous</span> : <a href={searchAddress({ kind: 'user', id: session.user_id })}>{legible(session.user_id)}</a>}
        <Profiles of={[session]} />
      </div>
    ),
  }
  const rest: Column<Session>[] = [
    { title: 'Logged in from', cell: ({ device: { first_ip, ip } }) => first_ip ?? ip ?? <span class="dim">unknown</span> },
    { title: 'Last used', cell: (session) => <LastUse of={session} /> },
    { title: 'Began', cell: ({ created_at }) => <Ago at={created_at} /> },
    { title: 'Ends', cell: ({ expires_at }) => <Ago at={expires_at} /> },
    {
      title: 'Actions',
      kind: 'actions',
      cell: (session) => (
        <Button kind="quiet" aria-label={`Log out ${userName(session)} on ${deviceName(session)}`} onClick={() => askToEnd(session, changed)}>Log out</Button>
      ),
    },
  ]
  return (
    <div class={withUsers ? 'sessions sessions-users' : 'sessions'}>
      <Table caption={caption} rows={sessions} rowKey={(session) => session.id} columns={withUsers ? [device, user, ...rest] : [device, ...rest]} />
    </div>
  )
}

/** The login names and email addresses of sessions, each with its tenant, because a tenant's key can set any. */
export function Profiles({ of: sessions }: { of: Session[] }) {
  const lines = sessions.filter(({ name, email }) => name || email).map(({ name, email, tenant_id: tenant }) =>
    [name, email, tenant && `tenant ${tenant}`].flatMap((text) => (text ? [legible(text)] : [])).join(' · '))
  return <>{[...new Set(lines)].map((line) => <p key={line} class="dim profile">{line}</p>)}</>
}

/** When a session was used last, and from where, if that is another address than at the login. */
export function LastUse({ of: { last_active_at, device: { ip, first_ip } } }: { of: Session }) {
  return <span><Ago at={last_active_at} />{ip && first_ip && ip !== first_ip && <span class="dim use-address"> from {ip}</span>}</span>
}

/** What is special about a session. */
function Flags({ of: session }: { of: Session }) {
  const { act, auth } = session
  if (!act && !hasSecondFactor(auth)) return null
  return (
    <span class="flags">
      {act && <Badge tone="warn">{act.sub} acts for {userName(session)}: {act.reason}</Badge>}
      {hasSecondFactor(auth) && <Badge tone="accent">Second factor</Badge>}
    </span>
  )
}
