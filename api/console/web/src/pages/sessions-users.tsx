// The users whose ids begin with what was searched for.
import { useEffect } from 'preact/hooks'
import { usePages } from '../poll'
import { go } from '../router'
import { MoreButton } from '../ui/button'
import { formatCount } from '../ui/format'
import { Freshness, Loaded } from '../ui/notes'
import { Section } from '../ui/page'
import { Table } from '../ui/table'
import { Ago } from '../ui/time'
import { listUsers } from './sessions-api'
import { legible } from './sessions-login'
import { searchAddress } from './sessions-search'

export function Users({ prefix }: { prefix: string }) {
  const pages = usePages('users', (cursor, signal) => listUsers(prefix, { limit: 50, cursor }, signal))
  const users = pages.data?.flatMap((page) => page.users) ?? []
  // Only the whole id opens a user at once. Another one that begins with it may be somebody else.
  const exact = pages.data && !pages.more && users.every(({ user_id: id }) => id === prefix)
  const address = searchAddress({ kind: 'user', id: prefix })
  useEffect(() => {
    if (exact) go(address, { replace: true })
  }, [exact])
  return (
    <>
      <Freshness of={pages} />
      <Section title={`Users that begin with “${legible(prefix)}”`}>
        {users[0] && users[0].user_id !== prefix && (
          <p class="dim">They are logged in. To find others, enter their whole ID. <a href={address}>Show the history of “{legible(prefix)}”</a></p>
        )}
        <Loaded from={pages}>
          {() => (
            <Table
              caption="Users" rows={users} rowKey={({ user_id: id }) => id}
              columns={[
                { title: 'User', kind: 'name', cell: ({ user_id: id }) => <a href={searchAddress({ kind: 'user', id })}>{legible(id)}</a> },
                { title: 'Live sessions', kind: 'number', cell: ({ sessions }) => formatCount(sessions) },
                { title: 'Last login', kind: 'short', cell: ({ last_login: at }) => <Ago at={at} /> },
              ]}
            />
          )}
        </Loaded>
        {pages.more && <MoreButton onClick={pages.more}>Show more users</MoreButton>}
      </Section>
    </>
  )
}
