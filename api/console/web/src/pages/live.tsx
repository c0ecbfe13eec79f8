// Small charts of the last minutes. They go on while a leader dies, and mark each election.
import { useMemo, useState } from 'preact/hooks'
import type { Point } from '../api'
import { condense, findElections, findLeaderless, historyMS, nodeTime, useFigures, type Measure } from '../figures'
import { useKept } from '../router'
import { Chart, type ChartProps, type Line } from '../ui/chart'
import { Choice } from '../ui/choice'
import { formatCount, formatDuration, formatFigure } from '../ui/format'
import { Freshness, Loaded } from '../ui/notes'
import { Page } from '../ui/page'
import { Clock } from '../ui/time'

const spans = { two: 2 * 60_000, five: 5 * 60_000, all: historyMS }
type Span = keyof typeof spans

/** The latencies have tenfold steps, so that a pause of writes does not flatten everything else. */
interface Plot extends Pick<ChartProps, 'title' | 'unit' | 'format' | 'tenfold'> {
  lines: (Omit<Line, 'values'> & { measure: Measure })[]
}

const plots: Plot[] = [
  { title: 'Requests', unit: 'per second', format: formatFigure, lines: [{ name: 'All', measure: 'requests', look: 'area' }, { name: 'Errors', measure: 'errors', look: 'fail' }] },
  { title: 'Writes', unit: 'per second', format: formatFigure, lines: [{ name: 'Succeeded', measure: 'writes', look: 'area' }] },
  { title: 'Live sessions', unit: '', format: formatCount, lines: [{ name: 'Sessions', measure: 'sessions', look: 'area' }] },
  { title: 'Read latency', unit: '', tenfold: true, format: formatDuration, lines: [{ name: 'Median', measure: 'read_p50_ms', look: 'main' }, { name: '99 %', measure: 'read_p99_ms', look: 'second' }] },
  { title: 'Write latency', unit: '', tenfold: true, format: formatDuration, lines: [{ name: 'Median', measure: 'write_p50_ms', look: 'main' }, { name: '99 %', measure: 'write_p99_ms', look: 'second' }] },
  { title: 'Sessions', unit: 'per second', format: formatFigure, lines: [{ name: 'Created', measure: 'created', look: 'main' }, { name: 'Ended', measure: 'ended', look: 'second' }, { name: 'Expired', measure: 'expired', look: 'third' }] },
]

export function Live() {
  const [span, setSpan] = useKept<Span>('span', 'all')
  const figures = useFigures()
  return (
    <Page title="Live" lead={figures.data ? <Leader points={figures.data} /> : ' '} actions={
      <Choice label="Time" value={span} onChange={setSpan} options={[['two', '2 min'], ['five', '5 min'], ['all', '15 min']]} />
    }>
      <Freshness of={figures} />
      <Loaded from={figures}>{(points) => <Charts points={points} spanMS={spans[span]} />}</Loaded>
    </Page>
  )
}

/** Says who leads, and since when if that is known. */
function Leader({ points }: { points: Point[] }) {
  const last = points.findLast((point) => point.leader !== null)
  if (!last) return <>No data yet.</>
  if (!last.leader) return <><strong class="fault">No leader.</strong> Requests wait or fail until there is one.</>
  const election = findElections(points).at(-1)
  return <>The leader is {last.leader}{election && <>, elected at <Clock at={election.at} /></>}.</>
}

const stepMS = 2_000

/** More points than this in one chart are condensed. */
const pointsInChart = 150

/** The time between two points in a chart: a multiple of the time between two figures. */
export function stepFor(points: Point[], spanMS: number): number {
  const known = (points.at(-1)?.at ?? 0) - (points[0]?.at ?? 0)
  return Math.max(1, Math.ceil(Math.min(spanMS, known) / pointsInChart / stepMS)) * stepMS
}

function Charts({ points: all, spanMS }: { points: Point[]; spanMS: number }) {
  const [hovered, setHovered] = useState<number | null>(null)
  const points = useMemo(() => condense(all, stepFor(all, spanMS)), [all, spanMS])
  const data = useMemo(() => ({
    times: points.map((point) => point.at),
    marks: findElections(all).map(({ at, leader }) => ({ at, text: leader })),
    shades: findLeaderless(all),
  }), [points])
  // The charts move on with each request. The newest point is on its way.
  const to = nodeTime(Date.now()) - stepMS
  const from = Math.max(to - spanMS, Math.min(points[0]?.at ?? 0, to - spans.two / 2)) // a new cluster has no history yet
  return (
    <div class="charts">
      {plots.map(({ lines, ...plot }) => (
        <Chart key={plot.title} {...plot} {...data} from={from} to={to} hovered={hovered} onHover={setHovered}
          lines={lines.map(({ measure, ...line }) => ({ ...line, values: points.map((point) => point[measure]) }))} />
      ))}
    </div>
  )
}
