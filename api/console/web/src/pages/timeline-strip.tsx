// The events of the chosen time as marks on one line, so that clusters of events stand out. The list below says the same
// in words, so screen readers skip this.
import type { TimelineEvent } from '../api'
import { formatMinute } from '../ui/format'
import { eventKey } from './timeline-event'

const minute = 60_000
const hour = 60 * minute

/** Round moments between two times, about six of them. There is none near the end, where its text would have no room. */
export function ticks(from: number, to: number): number[] {
  const step = [2 * minute, 10 * minute, 30 * minute, hour, 4 * hour, 24 * hour].find((each) => (to - from) / each <= 7) ?? 24 * hour
  const zone = new Date(to).getTimezoneOffset() * minute
  const found: number[] = []
  for (let at = Math.ceil((from - zone) / step) * step + zone; at < to - (to - from) / 20; at += step) found.push(at)
  // A day has 23 or 25 hours when the clocks change. Its tick must still be at midnight, or it would name the day before.
  return step === 24 * hour ? found.map((at) => new Date(at + 12 * hour).setHours(0, 0, 0, 0)) : found
}

const weekday = new Intl.DateTimeFormat('en-GB', { weekday: 'short' })

export function TimelineStrip({ events, from, to }: { events: TimelineEvent[]; from: number; to: number }) {
  const left = (at: number) => `${(Math.min(1, Math.max(0, (at - from) / (to - from))) * 100).toFixed(2)}%`
  const format = to - from > 2 * 24 * hour ? weekday.format : formatMinute
  return (
    <div class="strip" aria-hidden="true">
      {ticks(from, to).map((at) => <span key={at} class="strip-tick" style={{ left: left(at) }}>{format(at)}</span>)}
      {[...events].reverse().map((event) => {
        const [begin, end] = [Date.parse(event.since ?? event.at), Date.parse(event.until ?? event.at)]
        const lasts = event.level !== 'info' && end > begin
        return <span key={eventKey(event)} title={event.text} class={`strip-mark strip-${event.level}${lasts ? ' strip-lasts' : ''}`} style={{ left: `min(${left(begin)}, 100% - 3px)`, width: lasts ? `calc(${left(from + end - begin)} + 3px)` : undefined }} />
      })}
    </div>
  )
}
