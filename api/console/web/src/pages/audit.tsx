// The audit trail: who has changed what.
import { usePoll } from '../poll'
import { useKept } from '../router'
import { saveTable, type Format } from '../tables'
import { Mark } from '../ui/badge'
import { Button, MoreButton } from '../ui/button'
import { Choice } from '../ui/choice'
import { plural } from '../ui/format'
import { Empty, Freshness, Loaded } from '../ui/notes'
import { Page } from '../ui/page'
import { Table } from '../ui/table'
import { Ago } from '../ui/time'
import { actorOf, describeAction, describeDetails, matches, readTrail, sessionOf, userOf, type AuditEntry, type Trail } from './audit-entries'
import { legible } from './sessions-login'
import { searchAddress } from './sessions-search'

const day = 24 * 3_600_000
const ranges = { day, month: 30 * day, all: 400 * day }
type Range = keyof typeof ranges

export function Audit() {
  const [range, setRange] = useKept<Range>('range', 'month')
  const [filter, setFilter] = useKept('filter', '')
  const trail = usePoll((signal) => readTrail(Date.now() - ranges[range], signal), 0, [range])
  return (
    <Page
      title="Audit trail" lead="Who changed the cluster, its keys, and its sessions, and what was rejected."
      actions={<Choice label="Time" value={range} onChange={setRange} options={[['day', 'Day'], ['month', 'Month'], ['all', 'All']]} />}
    >
      <Freshness of={trail} />
      <input type="search" class="audit-filter" aria-label="Filter" placeholder="Person, key, node, user, address …" value={filter} onInput={(event) => setFilter(event.currentTarget.value)} />
      <Loaded from={trail}>{(data) => <Entries of={data} filter={filter.trim()} refresh={trail.refresh} />}</Loaded>
    </Page>
  )
}

const step = 100

function Entries({ of: { entries, more }, filter, refresh }: { of: Trail; filter: string; refresh: () => void }) {
  const [shown, setShown] = useKept('shown', step)
  const found = entries.filter((entry) => matches(entry, filter))
  if (found.length === 0) return <Empty title={entries.length === 0 ? 'No changes in this period.' : 'No entry matches the filter.'} />
  return (
    <>
      <div class="list-head">
        <p role="status">{plural(found.length, 'entry', 'entries')}{more && <> <Mark level="warn" /> There are too many entries, so the newest are missing. Choose a shorter period.</>}</p>
        <div class="actions">
          <Button onClick={refresh}>Refresh</Button>
          <Button title="As a workbook (.xlsx)" onClick={() => save('xlsx', found)}>Export</Button>
          <Button title="As CSV, for programs" onClick={() => save('csv', found)}>CSV</Button>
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
      <a href={user.address}>{legible(user.id)}</a>
      {sessionLink && <small class="audit-details">{sessionLink}</small>}
    </div>
  )
}

function What({ entry }: { entry: AuditEntry }) {
  const details = describeDetails(entry)
  return (
    <>
      {describeAction(entry.action)}
      {entry.failure && <span class="audit-failure"> <Mark level="warn" /> failed: {entry.failure}</span>}
      {details && <small class="audit-details">{legible(details)}</small>}
    </>
  )
}

const save = (format: Format, entries: AuditEntry[]) => saveTable(format, 'holdfast-audit', [
  ['time', 'action', 'target', 'person', 'key', 'role', 'address', 'failure', 'details'],
  ...entries.map((entry) => [entry.time, entry.action, entry.target, entry.actor.user_id, entry.actor.key, entry.actor.role, entry.ip, entry.failure, describeDetails(entry)]),
])
