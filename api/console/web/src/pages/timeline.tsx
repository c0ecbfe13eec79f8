// What happened to the cluster: elections, nodes, archives, and changes by people.
import { getTimeline, type Timeline as Answer, type TimelineEvent } from '../api'
import { usePoll } from '../poll'
import { useKept } from '../router'
import { Choice } from '../ui/choice'
import { formatDay, formatDuration, formatMoment, plural } from '../ui/format'
import { Empty, Freshness, Loaded } from '../ui/notes'
import { Page } from '../ui/page'
import { Event, eventKey } from './timeline-event'
import { TimelineStrip } from './timeline-strip'

const hour = 3_600_000
const ranges = { hour, day: 24 * hour, week: 7 * 24 * hour }
type Range = keyof typeof ranges

/** A new cluster has no day yet. Its strip begins with the first event, but is never shorter than this. */
const shortestStrip = hour / 6

const filters = {
  all: () => true,
  problems: (event: TimelineEvent) => event.level !== 'info',
  people: (event: TimelineEvent) => Boolean(event.by),
}
type Filter = keyof typeof filters

export function Timeline() {
  const [range, setRange] = useKept<Range>('range', 'day')
  const [filter, setFilter] = useKept<Filter>('filter', 'all')
  const timeline = usePoll((signal) => getTimeline(new Date(Date.now() - ranges[range]), signal), 5_000, [range])
  return (
    <Page
      title="Timeline"
      lead={timeline.data ? summarize(timeline.data) : ' '}
      actions={
        <>
          <Choice label="Events" value={filter} onChange={setFilter} options={[['all', 'All'], ['problems', 'Problems'], ['people', 'By people']]} />
          <Choice label="Time" value={range} onChange={setRange} options={[['hour', 'Hour'], ['day', 'Day'], ['week', 'Week']]} />
        </>
      }
    >
      <Freshness of={timeline} />
      <Loaded from={timeline}>
        {(data) => {
          const shown = data.events.filter(filters[filter])
          const from = Date.now() - ranges[range]
          return (
            <>
              <TimelineStrip events={shown} from={Math.max(from, Math.min(Date.parse(data.complete_since), Date.now() - shortestStrip))} to={Date.now()} />
              {shown.length === 0 ? <Nothing filter={filter} /> : <Days events={shown} />}
              {Date.parse(data.complete_since) > from && <p class="dim">Nothing is recorded from before {formatMoment(Date.parse(data.complete_since))}.</p>}
            </>
          )
        }}
      </Loaded>
    </Page>
  )
}

/** "3 elections. The longest write pause was 0.6 s." */
export function summarize({ events: [newest], elections, longest_pause_ms }: Answer): string {
  if (newest?.kind === 'down' && newest.level === 'fail' && !newest.node) return 'There is no leader now.' // the event says more
  if (elections === 0 && longest_pause_ms === 0) return 'No elections or write pauses were recorded.'
  return `${elections === 0 ? 'No elections' : plural(elections, 'election')}. The longest write pause was ${formatDuration(longest_pause_ms)}.`
}

function Nothing({ filter }: { filter: Filter }) {
  const titles = { all: 'Nothing was recorded in this period.', problems: 'No problems were recorded in this period.', people: 'No changes by people were recorded in this period.' }
  return <Empty title={titles[filter]}><p>Elections, nodes that come and go, restores, key rotations, and backups appear here.</p></Empty>
}

/** Groups events, newest first, by the day of the reader's time zone. */
export function groupByDay(events: TimelineEvent[], today: number): [day: string, events: TimelineEvent[]][] {
  const days = new Map<string, TimelineEvent[]>()
  for (const event of events) {
    const day = formatDay(Date.parse(event.at), today)
    days.set(day, [...(days.get(day) ?? []), event])
  }
  return [...days]
}

function Days({ events }: { events: TimelineEvent[] }) {
  return (
    <>
      {groupByDay(events, Date.now()).map(([day, ofDay]) => (
        <section key={day} class="day">
          <h2>{day}</h2>
          <ol>
            {ofDay.map((event) => <Event key={eventKey(event)} event={event} />)}
          </ol>
        </section>
      ))}
    </>
  )
}
