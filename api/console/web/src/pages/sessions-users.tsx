// The users and tenants that match the text in the search field.
import { useEffect, useState } from 'preact/hooks'
import { usePages, usePoll } from '../poll'
import { go } from '../router'
import { Button } from '../ui/button'
import { plural } from '../ui/format'
import { Empty, Freshness, Loaded } from '../ui/notes'
import { Section } from '../ui/page'
import { Table } from '../ui/table'
import { Ago } from '../ui/time'
import { listSessions, listTenants, listUsers, searchSessions, type Session } from './sessions-api'
import { Meant, Progress } from './sessions-list'
import { legible } from './sessions-login'
import { bareID, listAddress, searchAddress } from './sessions-search'
import { Person } from './sessions-table'

/** Looks a text up in the indexes of IDs, which cover all users and tenants however many there are. */
async function lookUp(text: string, signal: AbortSignal) {
  const id = bareID(text) || text
  const [own, whole, begun, tenants] = await Promise.all([
    listSessions({ user: text }, { limit: 20 }, signal), listUsers(id, { whole: true, limit: 20 }, signal), listUsers(id, { limit: 50 }, signal), listTenants(id, signal),
  ])
  const exact = own.sessions.length > 0 || own.item_namespaces ? [{ user_id: text, last_login: own.sessions[0]?.created_at }] : []
  return { users: [...exact, ...whole.users, ...begun.users], sessions: own.sessions, tenants }
}

export function Matches({ text }: { text: string }) {
  const indexed = usePoll((signal) => lookUp(text, signal), 0)
  // Names and addresses have no index, so each page covers only some of the sessions.
  const pages = usePages(undefined, (cursor, signal) => searchSessions(bareID(text) || text, cursor, signal))
  const users = new Map(indexed.data?.users.map(({ user_id: id, last_login: at }) => [id, { id, at, sessions: [] as Session[] }]))
  for (const session of [...indexed.data?.sessions ?? [], ...pages.data?.flatMap((page) => page.sessions) ?? []]) {
    const { user_id: id, created_at: at } = session
    if (id !== null && !users.has(id)) users.set(id, { id, at, sessions: [] })
    if (id !== null) users.get(id)?.sessions.push(session)
  }
  const complete = pages.data !== undefined && !pages.more

  // The search runs until it finds a user, and "Search further back" until it finds another.
  const [wanted, setWanted] = useState(1)
  const searching = users.size < wanted && !complete
  useEffect(() => {
    if (searching) pages.more?.()
  }, [searching, pages.data])

  // Only an exact ID that matches nothing else opens at once. Any other match may be somebody else.
  const only = complete && indexed.data?.tenants.length === 0 && users.size === 1 && users.has(text)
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
              {users.size > 0 && (
                <Table
                  caption="Users" rows={[...users.values()]} rowKey={({ id }) => id}
                  columns={[
                    { title: 'User', kind: 'name', cell: ({ id, sessions }) => <Person id={id} sessions={sessions} /> },
                    { title: 'Last login', kind: 'short', cell: ({ at }) => (at ? <Ago at={at} /> : <span class="dim">no live session</span>) },
                  ]}
                />
              )}
              <Loaded from={pages}>
                {(data) => complete ? users.size + tenants.length === 0 && (
                  <Empty title="No live session has this name, email address, or ID.">
                    <p>People who are logged out can be found only by their whole user ID.</p>
                    <Meant kind="user" id={text} />
                  </Empty>
                ) : (
                  <div class="list-head">
                    <p role="status"><Progress of={data} found={plural(users.size, 'user')} /></p>
                    <Button onClick={() => setWanted(searching ? 0 : users.size + 1)}>{searching ? 'Stop the search' : 'Search further back'}</Button>
                  </div>
                )}
              </Loaded>
              {/^(\d+\.){3}\d+$|^[\da-f]*:[\da-f:]+$/i.test(text) && <p><a href={listAddress({ address: text })}>Show the sessions from the address {text}</a></p>}
            </div>
          )}
        </Loaded>
      </Section>
    </>
  )
}
