// A strip of key figures with their course over the last 15 minutes. Each leads to the page with more.
import type { ClusterStatus, Point } from '../api'
import { useFigures, type Measure } from '../figures'
import { usePoll } from '../poll'
import { valueAt } from '../ui/chart-values'
import { formatBytes, formatCount, formatDuration, formatFigure } from '../ui/format'
import { Sparkline } from '../ui/sparkline'
import { Ago } from '../ui/time'
import { getArchives, type Archive } from './backups-api'

/** The newest value of a measure, or null if it is not known. */
export function newest(points: Point[], measure: Measure): number | null {
  return valueAt(points.map((point) => point[measure]), null)
}

/** The newest archive that isn't marked as damaged. The status has only the newest of each member, and `stored` has older ones. */
function newestArchive({ members }: ClusterStatus, stored: Archive[]): Pick<Archive, 'node' | 'at' | 'bytes'> | undefined {
  const own = members.flatMap(({ id, archive }) => (archive?.at ? [{ ...archive, node: id, at: archive.at }] : []))
  const usable = [...own, ...stored.filter(({ former }) => !former)].filter(({ damaged }) => !damaged)
  return usable.sort((a, b) => Date.parse(a.at) - Date.parse(b.at)).at(-1)
}

/** Says when the first archive follows, or what is missing for it. */
export function adviseArchive({ members }: ClusterStatus): string {
  const schedules = members.flatMap(({ archive }) => archive?.schedule_seconds ?? [])
  if (members.some(({ archive }) => archive?.failing)) return 'The last attempt failed.'
  if (schedules.length === 0) return 'Set --snapshot-dir on the nodes.'
  const shortest = Math.min(...schedules.filter((seconds) => seconds > 0))
  return Number.isFinite(shortest) ? `The first one follows within ${formatDuration(shortest * 1000)}.` : 'Save one now.'
}

export function ClusterFigures({ status }: { status?: ClusterStatus }) {
  const { data: points = [], problem } = useFigures()
  const figure = (title: string, measure: Measure, href: string, format: (n: number) => string, unit = '') => {
    const value = problem ? null : newest(points, measure)
    return (
      <a href={href}>
        <span class="figure-title">{title}</span>
        <span class="figure-value">{value === null ? '–' : format(value)}{unit && <small> {unit}</small>}</span>
        <Sparkline values={points.map((point) => point[measure])} />
      </a>
    )
  }
  return (
    <div class="figures">
      {figure('Requests', 'requests', '/live', formatFigure, 'per s')}
      {figure('Writes', 'writes', '/live', formatFigure, 'per s')}
      {figure('Live sessions', 'sessions', '/sessions', formatCount)}
      <a href="/backups">
        <span class="figure-title">Last backup</span>
        {status ? <LastBackup status={status} /> : <span class="figure-value">–</span>}
      </a>
    </div>
  )
}

function LastBackup({ status }: { status: ClusterStatus }) {
  const damaged = status.members.some(({ archive }) => archive?.damaged)
  // The list would keep the backups' disks awake, and is unavailable during an outage.
  const stored = usePoll(async (signal) => (damaged ? (await getArchives(signal)).archives : []), 10_000, [damaged])
  const archive = newestArchive(status, stored.data ?? [])
  const down = status.members.filter(({ state }) => state === 'down').map(({ id }) => id)
  const [value, note] = archive ? [<Ago at={archive.at} />, `${archive.node}, ${formatBytes(archive.bytes)}`]
    : down.length > 0 ? ['Unknown', `No response from ${down.join(', ')}.`]
    : damaged ? [stored.data ? 'None usable' : 'Unknown', 'The newest is damaged.']
    : ['None', adviseArchive(status)]
  return <><span class="figure-value">{value}</span> <span class="figure-note">{note}</span></>
}
