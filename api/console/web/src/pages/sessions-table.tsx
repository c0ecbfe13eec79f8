// The table of sessions, whose rows can be chosen.
import { Badge } from '../ui/badge'
import { Button } from '../ui/button'
import { Table, type Column } from '../ui/table'
import { Ago } from '../ui/time'
import { isMarked, personOf, type Profile, type Session } from './sessions-api'
import { askToEnd } from './sessions-end'
import {
  chosenName, deviceName, hasSecondFactor, identity, lastUseTime, legible, loginTime, personName, programOf, tenantName,
  userName,
} from './sessions-login'
import { listAddress, searchAddress, type Person } from './sessions-search'

interface SessionTableProps {
  caption: string
  /** Adds a column with the users. */
  withUsers: boolean
  sessions: Session[]
  /** Ids of the sessions that have ended since they were listed. */
  ended: ReadonlySet<string>
  /** Ids of the chosen sessions. */
  chosen: ReadonlySet<string>
  choose: (id: string) => void
  /** Called after a session was ended. */
  changed: () => void
}

export function SessionTable({ caption, withUsers, sessions, ended, chosen, choose, changed }: SessionTableProps) {
  const device: Column<Session> = {
    title: 'Device',
    kind: 'name',
    cell: (session) => (
      <>
        <input
          type="checkbox" class="chosen" aria-label={`Choose ${deviceName(session)} of ${userName(session)}`}
          disabled={ended.has(session.id)} checked={chosen.has(session.id) && !ended.has(session.id)} onChange={() => choose(session.id)}
        />
        <a href={searchAddress({ kind: 'session', id: session.id })}>{deviceName(session)}</a>
        {session.device.label && <span class="dim profile">{programOf(session.device)}</span>}
        <Flags of={session} />
      </>
    ),
  }
  const user: Column<Session> = {
    title: 'User',
    cell: (session) => (session.user_id === null
      ? <span class="dim">anonymous{isMarked(session) && ` (${tenantName(session)})`}</span>
      : <PersonLink to={personOf(session.user_id, session)} sessions={[session]} />),
  }
  const tenant: Column<Session> = { title: 'Tenant', cell: ({ tenant_id: id }) => (id ? legible(id) : <span class="dim">none</span>) }
  const whose = withUsers ? [user] : sessions.some(isMarked) ? [tenant] : []
  const rest: Column<Session>[] = [
    { title: 'Logged in from', cell: ({ device: { first_ip, ip } }) => first_ip ?? ip ?? <span class="dim">unknown</span> },
    { title: 'Last used', cell: (session) => <LastUse of={session} /> },
    { title: 'Began', cell: (session) => <AgoIfKnown at={loginTime(session)} /> },
    { title: 'Ends', cell: ({ id, expires_at }) => (ended.has(id) ? '–' : <Ago at={expires_at} />) },
    {
      title: 'Actions',
      kind: 'actions',
      cell: (session) => (ended.has(session.id)
        ? <Button kind="quiet" aria-disabled>Ended</Button>
        : <Button kind="quiet" aria-label={`Log out ${userName(session)} on ${deviceName(session)}`} onClick={() => askToEnd(session, changed)}>Log out</Button>),
    },
  ]
  return (
    <div class={whose.length > 0 ? 'sessions sessions-users' : 'sessions'}>
      <Table caption={caption} rows={sessions} rowKey={(session) => session.id} columns={[device, ...whose, ...rest]} />
    </div>
  )
}

/** A link to a person, with what some of their sessions say about them. */
export function PersonLink({ to, sessions }: { to: Person; sessions: Profile[] }) {
  const name = chosenName(sessions)
  return (
    <div>
      <a href={listAddress(to)}>{name ?? personName(to.user, sessions)}</a>
      {name && <> <span class="dim profile">({identity(to.user, sessions)})</span></>}
      <Profiles of={sessions} />
    </div>
  )
}

/** The names and email addresses of a user's sessions, except for the one in the heading. If tenants differ, each has its tenant. */
export function Profiles({ of: sessions }: { of: Profile[] }) {
  const named = sessions.find(({ name, email }) => name || email)
  const mixed = sessions.some(({ tenant_id: tenant }) => tenant !== named?.tenant_id)
  const lines = sessions.flatMap((session) => [session.name, session.email].flatMap((text) => {
    if (!text) return []
    if (mixed) return `${legible(text)} · ${tenantName(session)}`
    return text === (named?.name || named?.email) ? [] : legible(text)
  }))
  return <>{[...new Set(lines)].map((line) => <p key={line} class="dim profile">{line}</p>)}</>
}

/** When a session was used last, and from where, if that is another address than at the login. */
export function LastUse({ of: session }: { of: Session }) {
  const { ip, first_ip } = session.device
  const from = ip && first_ip && ip !== first_ip && <span class="dim use-address"> from {ip}</span>
  return <span><AgoIfKnown at={lastUseTime(session)} />{from}</span>
}

export function AgoIfKnown({ at }: { at: string | undefined }) {
  return at ? <Ago at={at} /> : <span class="dim">Unknown</span>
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
