// A list of sessions: how many there are, what to do with several of them, and a filter.
import { useEffect, useRef, useState } from 'preact/hooks'
import { role } from '../api'
import { usePages, usePoll, type Pages } from '../poll'
import { go, useKept } from '../router'
import { saveTable, type Format } from '../tables'
import { Button, MoreButton } from '../ui/button'
import { compareNames, formatCount, plural } from '../ui/format'
import { Empty, Freshness, Loaded, notify, useAction } from '../ui/notes'
import { Section } from '../ui/page'
import { Ago } from '../ui/time'
import { endedHere, findAlike, listSessions, profileOf, type Session, type SessionPage } from './sessions-api'
import { askToEndAll, askToEndChosen } from './sessions-end'
import { History } from './sessions-events'
import { askToEndEveryone } from './sessions-everyone'
import { deviceName, lastUseTime, legible, loginTime, personName, programOf, userName } from './sessions-login'
import { auditAddress, listAddress, searchAddress, type Selection } from './sessions-search'
import { Profiles, SessionTable } from './sessions-table'

const orders = {
  began: ['Newest first', () => 0],
  used: ['Last used', (a, b) => b.last_active_at.localeCompare(a.last_active_at)],
  user: ['User', (a, b) => compareNames(userName(a), userName(b))],
  device: ['Device', (a, b) => compareNames(deviceName(a), deviceName(b))],
  address: ['Address', (a, b) => compareNames(a.device.ip ?? '', b.device.ip ?? '')],
} satisfies Record<string, [name: string, compare: (a: Session, b: Session) => number]>
type Order = keyof typeof orders

const pageLimit = 100

/** Most users have fewer sessions than this. Their list needs neither a filter nor an order. */
const shortList = 10

interface SessionListProps {
  of: Selection
  /** Called whenever the list is loaded again. */
  refreshed?: () => void
}

export function SessionList({ of, refreshed }: SessionListProps) {
  const pages = usePages(of.email || of.name || of.address || of.device || of.label ? undefined : 'sessions', (cursor, signal) => listSessions(of, { limit: pageLimit, cursor }, signal))
  const [order, setOrder] = useKept<Order>('order', 'began')
  const [chosen, setChosen] = useKept<ReadonlySet<string>>('chosen', new Set())
  const [changes, setChanges] = useState(0)
  const { user, tenant, ...filter } = of
  const isFiltered = Object.keys(filter).length > 0
  const { rows, ended, outdated, renew } = useRows(pages, order, isFiltered)
  const sessions = rows.filter(({ id }) => !ended.has(id))
  const selected = sessions.filter(({ id }) => chosen.has(id))
  // A search reads one page after the other until it finds a session. "Search further back" continues for as many as a list's page has.
  const [wanted, setWanted] = useState(1)
  const searching = rows.length < wanted && pages.more !== undefined
  useEffect(() => {
    if (searching) pages.more?.()
  }, [searching, pages.data])

  const reload = () => {
    pages.refresh()
    refreshed?.()
    setChanges((n) => n + 1)
  }
  const refresh = () => {
    renew()
    reload()
  }
  // A search through the sessions of all users takes too long to be repeated after each change.
  const changed = () => (user === undefined && pages.data?.at(-1)?.searched_to ? undefined : reload())
  const choose = (id: string) => setChosen(new Set(chosen.has(id) ? [...chosen].filter((other) => other !== id) : [...chosen, id]))
  // Only live sessions have a name, and the heading should keep it after the last one has ended.
  const known = useRef(rows)
  if (rows.length > 0) known.current = rows
  const profiles = [...known.current, profileOf(of)]
  const title = user === undefined ? legible(of.email ?? of.name ?? tenant ?? 'Newest logins') : personName(user, profiles)
  const isLong = user === undefined || isFiltered || rows.length > shortList || pages.more !== undefined
  return (
    <>
      <Freshness of={pages} note={outdated ? 'The list has changed. Press Refresh to see it.' : undefined} />
      <Section
        title={title}
        note={user !== undefined && role.value === 'operator' && <a href={auditAddress({ user, tenant })}>Audit trail</a>}
        actions={
          <>
            <Button kind="quiet" onClick={refresh}>Refresh</Button>
            {user !== undefined && rows.length > 0 && <Button kind="warning" onClick={() => askToEndAll({ user, tenant }, profiles, changed)}>Log out everywhere</Button>}
            {role.value === 'operator' && Object.keys(of).every((name) => name === 'tenant') && (
              <Button kind="warning" onClick={() => askToEndEveryone(tenant, refresh)}>Log everyone out</Button>
            )}
          </>
        }
      >
        {user !== undefined && <Profiles of={known.current} />}
        {isLong && <Filter of={of} />}
        <Loaded from={pages}>
          {(data) => (
            <>
              <div class="list-head">
                <p role="status"><Extent of={data} shown={liveIn(data).length} /></p>
                {rows.length > 0 && <Tools of={of} sessions={sessions} selected={selected} choose={setChosen} order={isLong ? order : undefined} setOrder={setOrder} changed={changed} />}
              </div>
              {rows.length > 0 && <SessionTable caption={`Sessions of ${title}`} withUsers={user === undefined} sessions={rows} ended={ended} chosen={chosen} choose={choose} changed={changed} />}
              {data[0]?.item_namespaces ? <OwnedItems tenant={tenant} namespaces={data[0].item_namespaces} doubtful={data[0].doubtful_namespaces} /> : rows.length === 0 && !pages.more && <Nothing of={of} />}
              {pages.more && (data.at(-1)?.searched_to
                ? <Button onClick={() => setWanted(searching ? 0 : rows.length + pageLimit)}>{searching ? 'Stop the search' : 'Search further back'}</Button>
                : <MoreButton onClick={pages.more}>Show older sessions</MoreButton>)}
            </>
          )}
        </Loaded>
      </Section>
      {user !== undefined && <History of={{ user, tenant }} changes={changes} live={new Set(liveIn(pages.data).map(({ id }) => id))} />}
    </>
  )
}

const sessionsIn = (pages: SessionPage[] = []) => pages.flatMap((page) => page.sessions)
const liveIn = (pages?: SessionPage[]) => sessionsIn(pages).filter(({ id }) => !endedHere.value.has(id))

/**
 * Keeps the rows in their places when the list reloads, so that no other session's button moves under a finger. The rows are
 * replaced only if the reader has asked for more of them or for `renew`, or if the old or the new list is empty.
 */
function useRows({ data, problem, more }: Pages<SessionPage>, order: Order, isFiltered: boolean) {
  const { current: list } = useRef({ shown: [] as SessionPage[], data, problem, asked: false })
  const loaded = new Map(sessionsIn(data).map((session) => [session.id, session]))
  if (data && data !== list.data && (list.asked || data.length > list.shown.length || loaded.size === 0 || sessionsIn(list.shown).length === 0)) list.shown = data
  if (data !== list.data || problem !== list.problem) Object.assign(list, { data, problem, asked: false }) // a retry may succeed much later

  const rows = sessionsIn(list.shown).sort(orders[order][1]).map((session) => loaded.get(session.id) ?? session)
  const missingHaveEnded = !more && !isFiltered // a live session can move to a later page, or stop matching
  const ended = new Set(rows.map(({ id }) => id).filter((id) => endedHere.value.has(id) || (missingHaveEnded && !loaded.has(id))))
  const [live, current] = [rows.filter(({ id }) => !ended.has(id)), liveIn(data)]
  const outdated = live.length !== current.length || live.some(({ id }) => !loaded.has(id))
  return { rows, ended, outdated, renew: () => (list.asked = true) }
}

interface ToolsProps {
  of: Selection
  sessions: Session[]
  /** The chosen ones of the sessions. */
  selected: Session[]
  choose: (ids: ReadonlySet<string>) => void
  /** Undefined for a list that needs no order. */
  order?: Order
  setOrder: (order: Order) => void
  changed: () => void
}

/** What one can do with the sessions of a list. Ticking a row adds no button, because the rows would move. */
function Tools({ of, sessions, selected, choose, order, setOrder, changed }: ToolsProps) {
  const all = selected.length > 0 && selected.length === sessions.length
  return (
    <div class="actions session-tools">
      {order && (
        <select aria-label="Order" value={order} onChange={(event) => setOrder(event.currentTarget.value as Order)}>
          {Object.entries(orders).map(([key, [name]]) => <option key={key} value={key}>{name}</option>)}
        </select>
      )}
      <Button onClick={() => choose(new Set(all ? [] : sessions.map(({ id }) => id)))}>{all ? 'Select none' : 'Select all'}</Button>
      <Button kind="warning" aria-disabled={selected.length === 0} onClick={() => askToEndChosen(selected, changed)}>End {plural(selected.length, 'session')}</Button>
      <Export of={of} selected={all ? [] : selected} />
    </div>
  )
}

/** Says how many sessions there are, and how many of them were read. */
function Extent({ of: pages, shown }: { of: SessionPage[]; shown: number }) {
  const last = pages.at(-1)
  if (last?.searched_to) return last.next ? <Progress of={pages} found={plural(shown, 'live session')} /> : <>{plural(shown, 'live session')} found among all.</>
  const total = pages[0]?.total ?? (last?.next ? undefined : shown)
  if (total === undefined) return <>The newest {plural(shown, 'session')}</>
  return <>{plural(total, 'live session')}{last?.next && `, of which the newest ${formatCount(shown)} are shown`}</>
}

/** Says what an incomplete search has found, and how far it has come. */
export function Progress({ of: pages, found }: { of: SessionPage[]; found: string }) {
  const last = pages.at(-1)
  const percent = Math.min(99, Math.floor(100 * pages.reduce((sum, page) => sum + (page.searched_share ?? 0), 0)))
  return (
    <>
      The search isn’t complete: {found} so far{last?.searched_to && <>, in logins since <Ago at={last.searched_to} /></>}
      {Boolean(last?.searched_share) && ` (${percent}% of all sessions)`}.
    </>
  )
}

/** Frameworks such as express-session keep logins in items, which this page can neither list nor end. */
function OwnedItems({ tenant, namespaces, doubtful }: { tenant?: string; namespaces: string[]; doubtful?: string[] }) {
  const person = tenant === undefined ? '' : tenant === '' ? ' --no-tenant-key' : ' --tenant-id TENANT'
  return (
    <Empty title="This user may have logins that aren’t listed here.">
      <p>{tenant === undefined ? 'They own' : 'Their user ID owns'} items in {namespaces.join(', ')}. If an app keeps its logins there, “Log out everywhere” doesn’t end them.</p>
      {doubtful && <p><strong>The items in {doubtful.join(', ')} may be somebody else’s, who has the same ID in another app.</strong></p>}
      {tenant !== undefined && <p>Items have no tenant, so name only the namespaces of this person’s app.</p>}
      <p>An operator can run <code>holdfast sessions revoke-user USER{person} --namespaces NAMESPACE</code>.{tenant === undefined && ' That covers this ID in every app.'}</p>
    </Empty>
  )
}

function Nothing({ of: { user, tenant, ...filter } }: { of: Selection }) {
  if (Object.keys(filter).length > 0) return <Empty title="No session matches the filter." />
  const id = user ?? tenant
  return (
    <Empty title={user === undefined ? 'Nobody is logged in.' : `This ${tenant === undefined ? 'user ID' : 'person'} has no live session.`}>
      {id !== undefined && <Meant kind={user === undefined ? 'tenant' : 'user'} id={id} />}
      {user !== undefined && <p><a href={searchAddress({ kind: 'q', id: user })}>Search names and email addresses, too</a></p>}
    </Empty>
  )
}

/** Ids are compared exactly, and people type what they see. */
export function Meant({ kind, id }: { kind: 'user' | 'tenant'; id: string }) {
  const alike = usePoll((signal) => findAlike(kind, id, signal), 0).data ?? []
  return <>{alike.map((other) => <p key={other}>Did you mean <a href={searchAddress({ kind, id: other })}>{legible(other)}</a>?</p>)}</>
}

const filters = { address: 'IP address', device: 'Device', label: 'Label' } as const

/** Shows only the sessions on some devices. */
function Filter({ of }: { of: Selection }) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const values = new FormData(event.currentTarget as HTMLFormElement)
    go(listAddress({ ...of, ...Object.fromEntries(Object.keys(filters).map((name) => [name, String(values.get(name)).trim()])) }), { replace: true })
  }
  return (
    <details class="session-filter" open={Boolean(of.address || of.device || of.label)}>
      <summary>Filter by IP address or device</summary>
      <form aria-label="Filter" onSubmit={submit}>
        {Object.entries(filters).map(([name, title]) => (
          <input key={name} name={name} type="text" aria-label={title} placeholder={title} defaultValue={of[name as keyof typeof filters]} autoComplete="off" autoCapitalize="none" spellcheck={false} />
        ))}
        <Button type="submit">Filter</Button>
      </form>
    </details>
  )
}

/** How many sessions a file can have. */
const maxExported = 10_000

/** Saves the chosen sessions, or all of the list. */
function Export({ of, selected }: { of: Selection; selected: Session[] }) {
  const [busy, run] = useAction()
  const write = (format: Format) => run(async () => {
    const sessions = selected.length > 0 ? selected : await readAll(of)
    await save(format, exportName(of, selected.length > 0), sessions)
    return `Exported ${plural(sessions.length, 'session')}.`
  })
  return (
    <>
      <Button busy={busy} title="As a workbook (.xlsx)" onClick={() => write('xlsx')}>Export {selected.length > 0 ? plural(selected.length, 'session') : 'all'}</Button>
      <Button busy={busy} title="As CSV, for programs" onClick={() => write('csv')}>CSV</Button>
    </>
  )
}

async function readAll(of: Selection): Promise<Session[]> {
  const sessions: Session[] = []
  let cursor: string | undefined
  do {
    const page: SessionPage = await listSessions(of, { limit: 200, cursor })
    sessions.push(...page.sessions)
    cursor = page.next
  } while (cursor && sessions.length < maxExported)
  if (cursor) notify(`The file has only the newest ${formatCount(sessions.length)} sessions.`, 'fail')
  return sessions
}

/** Says which sessions a file has: "sessions-ada-device-Safari". */
const exportName = ({ user, tenant, ...filter }: Selection, selected: boolean): string =>
  `sessions-${[user, tenant, ...Object.entries(filter).flat(), selected && 'selected'].filter(Boolean).join('-') || 'newest'}`

const save = (format: Format, name: string, sessions: Session[]) => saveTable(format, name, [
  ['user', 'tenant', 'device', 'label', 'address', 'address at login', 'logged in', 'last used', 'ends', 'session', 'browser', 'name', 'email'],
  ...sessions.map((session) => {
    const { user_id, tenant_id, device, expires_at, id, name, email } = session
    return [
      user_id, tenant_id, programOf(device), device.label, device.ip, device.first_ip,
      loginTime(session), lastUseTime(session), expires_at, id, device.user_agent, name, email,
    ]
  }),
])
