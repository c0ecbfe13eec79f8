// The audit trail: who has changed what.
import { usePoll } from '../poll'
import { place, useKept } from '../router'
import { saveTable, type Format } from '../tables'
import { Mark } from '../ui/badge'
import { Button, MoreButton } from '../ui/button'
import { Choice } from '../ui/choice'
import { formatCount, plural } from '../ui/format'
import { Empty, Freshness, Loaded } from '../ui/notes'
import { Page } from '../ui/page'
import { Table } from '../ui/table'
import { Ago } from '../ui/time'
import { actorOf, describeAction, describeDetails, isAbout, matches, readTrail, sessionOf, userOf, type AuditEntry, type Trail } from './audit-entries'
import { profileOf } from './sessions-api'
import { legible, personName } from './sessions-login'
import { listAddress, searchAddress, selectionOf, type Person } from './sessions-search'

const day = 24 * 3_600_000
const ranges = { day, month: 30 * day, all: 400 * day }
type Range = keyof typeof ranges

export function Audit() {
  const { query } = place.value
  const { user, tenant } = selectionOf(query)
  return <AuditOf key={String(query)} person={user === undefined ? undefined : { user, tenant }} />
}

function AuditOf({ person }: { person?: Person }) {
  const [range, setRange] = useKept<Range>('range', person ? 'all' : 'month')
  const [filter, setFilter] = useKept('filter', '')
  const trail = usePoll((signal) => readTrail(Date.now() - ranges[range], person?.user, signal), 0, [range])
  const name = person && personName(person.user, [profileOf(person)])
  return (
    <Page
      title="Audit trail" subject={name}
      lead={person ? <>Changes to the user <a href={listAddress(person)}>{name}</a>. <a href="/audit">Show all entries</a></> : 'Who changed the cluster, its keys, and its sessions, and what was rejected.'}
      actions={<Choice label="Time" value={range} onChange={setRange} options={[['day', 'Day'], ['month', 'Month'], ['all', 'All']]} />}
    >
      <Freshness of={trail} />
      <input type="search" class="audit-filter" aria-label="Filter" placeholder="Whole ID, key name, IP address, or word" value={filter} onInput={(event) => setFilter(event.currentTarget.value)} />
      <Loaded from={trail}>{(data) => <Entries of={data} person={person} filter={filter.trim()} refresh={trail.refresh} />}</Loaded>
    </Page>
  )
}

const step = 100

function Entries({ of: trail, person, filter, refresh }: { of: Trail; person?: Person; filter: string; refresh: () => void }) {
  const [shown, setShown] = useKept('shown', step)
  const entries = trail.entries.filter((entry) => !person || isAbout(entry, person))
  const found = entries.filter((entry) => matches(entry, filter))
  const shared = person?.tenant === undefined ? 0 : found.filter((entry) => userOf(entry)?.tenant === undefined).length
  const gap = trail.more
    ? 'There are too many entries, so the newest are missing. Choose a shorter period.'
    : person?.tenant === '' && trail.entries.some((entry) => !entry.keyed && userOf(entry)?.tenant) && 'The node didn’t say which tenants have keys, so entries with a tenant are missing.'
  const name = ['holdfast-audit', person?.user, person?.tenant, filter && `matching-${filter}`].filter(Boolean).join('-')
  const warning = gap && <p><Mark level="warn" /> {gap}</p>
  if (entries.length === 0) return <Empty title="No changes found in this period.">{warning}</Empty>
  if (found.length === 0) {
    return (
      <Empty title="No entry matches the filter.">
        {warning}
        <p>It finds only whole words and IDs. If you have a user’s name or email address, find them in <a href="/sessions">Sessions</a>, and choose “Audit trail” there.</p>
      </Empty>
    )
  }
  return (
    <>
      <div class="list-head">
        <div role="status">
          <p>{plural(found.length, 'entry', 'entries')}{shared > 0 && `, including ${formatCount(shared)} without a tenant, which may concern anybody with this ID`}</p>
          {warning}
        </div>
        <div class="actions">
          <Button onClick={refresh}>Refresh</Button>
          <Button title="As a workbook (.xlsx)" onClick={() => save('xlsx', name, found)}>Export</Button>
          <Button title="As CSV, for programs" onClick={() => save('csv', name, found)}>CSV</Button>
        </div>
      </div>
      <Table
        caption="Audit trail" rows={found.slice(0, shown)} rowKey={({ id }) => id}
        columns={[
          { title: 'What', kind: 'name', cell: (entry) => <What entry={entry} /> },
          { title: 'Who', cell: (entry) => <>{legible(actorOf(entry))}{entry.actor.role && <small class="dim"> {entry.actor.role}</small>}</> },
          { title: 'To', cell: (entry) => <Target of={entry} /> },
          { title: 'From', kind: 'short', cell: ({ ip }) => ip ?? <span class="dim">–</span> },
          { title: 'When', kind: 'short', cell: ({ time }) => <Ago at={time} /> },
        ]}
      />
      {found.length > shown && <MoreButton onClick={() => setShown(shown + 10 * step)}>Show earlier entries</MoreButton>}
    </>
  )
}

/** What was changed. */
function Target({ of: entry }: { of: AuditEntry }) {
  if (entry.target === null) return <span class="dim">–</span>
  const [user, session] = [userOf(entry), sessionOf(entry)]
  const sessionLink = session && <a href={searchAddress({ kind: 'session', id: encodeURIComponent(session) })}>{legible(session)}</a>
  if (!user) return sessionLink || <>{legible(entry.target)}</>
  return (
    <div>
      <a href={listAddress(user)}>{legible(user.user)}</a>
      {sessionLink && <small class="audit-details">{sessionLink}</small>}
    </div>
  )
}

function What({ entry }: { entry: AuditEntry }) {
  const details = describeDetails(entry)
  return (
    <>
      {describeAction(entry)}
      {entry.failure && <span class="audit-failure"> <Mark level="warn" /> failed: {entry.failure}</span>}
      {details && <small class="audit-details">{legible(details)}</small>}
    </>
  )
}

const save = (format: Format, name: string, entries: AuditEntry[]) => saveTable(format, name, [
  ['time', 'action', 'target', 'person', 'key', 'role', 'address', 'failure', 'details'],
  ...entries.map((entry) => [entry.time, entry.action, entry.target, entry.actor.user_id, entry.actor.key, entry.actor.role, entry.ip, entry.failure, describeDetails(entry)]),
])
