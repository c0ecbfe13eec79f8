// The history of a person or of one session.
import { useEffect } from 'preact/hooks'
import { usePages } from '../poll'
import { Badge, Mark } from '../ui/badge'
import { MoreButton } from '../ui/button'
import { formatCount, formatMoment, plural } from '../ui/format'
import { Loaded } from '../ui/notes'
import { Section } from '../ui/page'
import { When } from '../ui/time'
import { readHistory } from './sessions-api'
import { toLines, type Line } from './sessions-history'
import { nameOf, placeOf } from './sessions-login'
import type { Person } from './sessions-search'

interface HistoryProps {
  of: Person
  /** Shows the events of this session only. */
  session?: string
  /** The history is read anew when this changes. */
  changes: number
  /** Ids of live sessions, which are marked. */
  live?: ReadonlySet<string>
}

const pageLimit = 200

export function History({ of: person, session, changes, live }: HistoryProps) {
  const pages = usePages('history', (cursor, signal) => readHistory(person, session, { limit: pageLimit, cursor }, signal))
  useEffect(() => {
    if (changes === 0) return undefined
    pages.refresh()
    const timer = setTimeout(pages.refresh, 4_000) // the events of many sessions that end together are written later
    return () => clearTimeout(timer)
  }, [changes])
  return (
    <Section title="History" note="Logins, and how they ended">
      {/* The rest of the page says already that the node or the leader is away. */}
      {pages.problem && !pages.data ? <p class="dim">{pages.problem.message}</p> : <Loaded from={pages}>
        {(data) => {
          const lines = toLines(data.flatMap(({ events }) => events))
          return (
            <>
              {lines.length === 0 && session === undefined && (
                <p>No user with exactly this ID has logged in{person.tenant !== undefined && (person.tenant ? ' to this tenant' : ' outside the tenants with keys')}. Check its spelling and capitalization.</p>
              )}
              <ol class="history">{lines.map((line, i) => <Entry key={line.id} line={line} user={person.user} linked={session === undefined} live={live} open={pages.more !== undefined && i === lines.length - 1} />)}</ol>
              {pages.more
                ? <MoreButton onClick={pages.more}>Show earlier events</MoreButton>
                : <p class="dim history-end-note">Nothing is recorded from before {formatMoment(Date.parse(data.at(-1)?.complete_since ?? ''))}.</p>}
            </>
          )
        }}
      </Loaded>}
    </Section>
  )
}

interface EntryProps {
  line: Line
  user: string
  /** Links the session of the line. */
  linked: boolean
  live?: ReadonlySet<string>
  /** More events of this line may follow on the next page. */
  open: boolean
}

function Entry({ line: { text, level, sessions, device, count, from, to }, user, linked, live, open }: EntryProps) {
  const [id, ...more] = sessions.keys()
  const name = device ? nameOf(device) : 'Session'
  return (
    <li>
      <span class="history-time"><When at={to} /></span>
      <span class={`history-text history-${level}`}>
        {level === 'warn' && <><Mark level="warn" /> </>}{text}
        {count > 1 && sessions.size < 2 && <span class="dim">, {formatCount(count)} times since <When at={from} /></span>}
        {level !== 'end' && id && live?.has(id) && <> <Badge tone="accent">Live</Badge></>}
      </span>
      <span class="history-device">
        {more.length > 0 ? `${plural(more.length + 1, 'session')}${open ? ' or more' : ''}` : (
          <>
            {id && linked ? <a href={`/sessions/${id}?${new URLSearchParams({ user })}`}>{name}</a> : device && name}
            {device && placeOf(device) && <span class="dim">{placeOf(device)}</span>}
          </>
        )}
      </span>
    </li>
  )
}
