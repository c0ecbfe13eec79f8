// The people and tenants that match the text in the search field, or the user ID in an address.
import { useEffect, useState } from 'preact/hooks'
import { usePages, usePoll } from '../poll'
import { go } from '../router'
import { Button } from '../ui/button'
import { plural } from '../ui/format'
import { Empty, Freshness, Loaded } from '../ui/notes'
import { Section } from '../ui/page'
import { Table } from '../ui/table'
import { Ago } from '../ui/time'
import {
  findPeople, listPeople, listSessions, listTenants, listUsers, personOf, searchSessions, tenantOf, type Listed, type Profile,
} from './sessions-api'
import { Meant, Progress, SessionList } from './sessions-list'
import { legible, loginTime } from './sessions-login'
import { bareID, listAddress, searchAddress, type Person, type Selection } from './sessions-search'
import { PersonLink } from './sessions-table'

/** A person who was found. */
interface Match {
  person: Person
  profiles: Profile[]
  /** The last login that is still live. */
  at?: string
  /** The number of live sessions. It's undefined if there are some, but they weren't counted. */
  live?: number
}

const listedMatch = (user: string, listed: Listed): Match => ({ person: personOf(user, listed), profiles: [listed], live: listed.sessions })

function withoutTime(live: number | undefined): string {
  if (live === undefined) return 'Unknown'
  return live ? plural(live, 'live session') : 'no live session'
}

function People({ of: matches }: { of: Match[] }) {
  return (
    <Table
      caption="Users" rows={matches} rowKey={({ person }) => listAddress(person)}
      columns={[
        { title: 'User', kind: 'name', cell: ({ person, profiles }) => <PersonLink to={person} sessions={profiles} /> },
        {
          title: matches.some(({ at }) => at) || !matches.some(({ live }) => live) ? 'Last login' : 'Sessions',
          kind: 'short',
          cell: ({ at, live }) => (at ? <Ago at={at} /> : <span class="dim">{withoutTime(live)}</span>),
        },
      ]}
    />
  )
}

/** Shows the person whom an address names. If several people have its user ID, the reader chooses. */
export function UserPage({ of }: { of: Selection & Person }) {
  const found = usePoll((signal) => findPeople(of, signal), 0)
  return (
    <Loaded from={found}>
      {(people) => {
        const selection = { ...of, tenant: undefined, ...personOf(of.user, people[0] ?? {}) }
        return people.length === 1 ? <SessionList key={listAddress(selection)} of={selection} refreshed={found.refresh} /> : (
          <>
            <Freshness of={found} />
            <Section title={`${people.length} people have the user ID ${legible(of.user)}`} note="Choose one">
              <div class="matches"><People of={people.map((listed) => listedMatch(of.user, listed))} /></div>
            </Section>
          </>
        )
      }}
    </Loaded>
  )
}

/** Looks a text up in the indexes of IDs, which cover all users and tenants however many there are. */
async function lookUp(text: string, signal: AbortSignal) {
  const id = bareID(text) || text
  const [own, whole, begun, tenants, people] = await Promise.all([
    listSessions({ user: text }, { limit: 20 }, signal), listUsers(id, { whole: true, limit: 20 }, signal), listUsers(id, { limit: 50 }, signal), listTenants(id, signal),
    listPeople(text, signal),
  ])
  // If the user has sessions, they supply the match.
  const exact = own.sessions.length > 0 || own.item_namespaces ? [{ user_id: text, sessions: 0, last_login: undefined }] : []
  return { users: [...exact, ...whole.users, ...begun.users], sessions: own.sessions, tenants, people }
}

/** Only ASCII letters, because some others turn into those of a different address. */
const lower = (text?: string | null) => text?.replace(/[A-Z]/g, (letter) => letter.toLowerCase())

const LoggedOut = () => <p>A person who is logged out is found only by their whole user ID, which your app knows.</p>

export function Matches({ text }: { text: string }) {
  const indexed = usePoll((signal) => lookUp(text, signal), 0)
  // Names and addresses have no index, so each page covers only some of the sessions.
  const pages = usePages(undefined, (cursor, signal) => searchSessions(bareID(text) || text, cursor, signal))
  const sessions = [...indexed.data?.sessions ?? [], ...pages.data?.flatMap((page) => page.sessions) ?? []]

  const byID = new Map(indexed.data?.users.map(({ user_id: user }) => [user, [] as Match[]]))
  const add = (match: Match) => {
    const known = byID.get(match.person.user) ?? []
    const same = known.find(({ person }) => person.tenant === match.person.tenant)
    if (same) same.profiles.push(...match.profiles)
    else byID.set(match.person.user, [...known, match])
  }
  for (const session of sessions) {
    const [user, at] = [session.user_id, loginTime(session)]
    if (user !== null) add({ person: personOf(user, session), profiles: [session], at })
  }
  for (const listed of indexed.data?.people ?? []) {
    if (!byID.get(text)?.some(({ person }) => person.tenant === tenantOf(listed))) add(listedMatch(text, listed))
  }
  for (const { user_id: user, last_login: at, sessions: live } of indexed.data?.users ?? []) {
    if (byID.get(user)?.length === 0) add({ person: { user }, profiles: [], at, live })
  }

  // Anybody can choose an address as their name.
  const typed = bareID(text) || text
  const isAddress = /^[^@\s]+@[^@\s]+\.[^@\s]+$/.test(typed)
  const isExact = ({ person, profiles }: Match) =>
    [text, typed].includes(person.user) || profiles.some(({ email, name }) => [text, typed].map(lower).includes(lower(isAddress ? email : name)))
  const users = [...byID.values()].flat().sort((a, b) => Number(isExact(b)) - Number(isExact(a)))
  const complete = pages.data !== undefined && !pages.more

  // The search runs until it finds a user, and "Search further back" until it finds another. An address needs an exact match.
  const [wanted, setWanted] = useState(1)
  const searching = !complete && wanted > 0 && (users.length < wanted || (isAddress && !users.some(isExact)))
  useEffect(() => {
    if (searching) pages.more?.()
  }, [searching, pages.data])

  // Only an exact ID that matches nothing else opens at once. Any other match may be somebody else.
  const only = complete && indexed.data?.tenants.length === 0 && users.length === 1 && byID.has(text)
  useEffect(() => {
    if (only) go(searchAddress({ kind: 'user', id: text }), { replace: true })
  }, [only])

  return (
    <>
      <Freshness of={pages} />
      <Section title={`Matches for “${legible(text)}”`}>
        <Loaded from={indexed}>
          {({ tenants }) => (
            <div class="matches">
              {tenants.map((id) => <p key={id}><a href={searchAddress({ kind: 'tenant', id })}>Sessions of the tenant {legible(id)}</a></p>)}
              {isAddress && users.length > 0 && !users.some(isExact) && (
                <Empty title={complete ? 'No live session has exactly this email address.' : 'No exact match so far.'}>
                  <p>The users below are only similar, so they may be other people.</p>
                  {complete && <LoggedOut />}
                </Empty>
              )}
              {users.length > 0 && <People of={users} />}
              <Loaded from={pages}>
                {(data) => complete ? users.length + tenants.length === 0 && (
                  <Empty title="No live session has this name, email address, or ID.">
                    <LoggedOut />
                    <Meant kind="user" id={text} />
                  </Empty>
                ) : (
                  <div class="list-head">
                    <p role="status"><Progress of={data} found={plural(users.length, 'user')} /></p>
                    <Button onClick={() => setWanted(searching ? 0 : users.length + 1)}>{searching ? 'Stop the search' : 'Search further back'}</Button>
                  </div>
                )}
              </Loaded>
              {/^(\d+\.){3}\d+$|^[\da-f]*:[\da-f:]+$/i.test(typed) && <p><a href={listAddress({ address: typed })}>Show the sessions from the address {typed}</a></p>}
            </div>
          )}
        </Loaded>
      </Section>
    </>
  )
}
