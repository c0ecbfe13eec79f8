// The state of the cluster: one sentence, what needs attention, the figures, and the nodes.
import { useEffect } from 'preact/hooks'
import { getStatus } from '../api'
import { health, isOutdated } from '../health'
import { usePoll } from '../poll'
import { Mark } from '../ui/badge'
import { Freshness, Loaded } from '../ui/notes'
import { Page, Section } from '../ui/page'
import { Ago } from '../ui/time'
import { ClusterFigures } from './cluster-figures'
import { Attention, Passed } from './cluster-findings'
import { Members } from './cluster-members'
import { Recent } from './cluster-recent'

export function Cluster() {
  const status = usePoll(getStatus, 2_000)
  const findings = health.value

  // The sentence at the top never contradicts the table below it for long.
  const states = status.data?.members.map(({ id, state }) => `${id} ${state}`).join()
  useEffect(() => {
    if (findings.data) findings.refresh()
  }, [states])

  return (
    <Page title={<Summary />}>
      <Freshness of={status} />
      {findings.data && <Attention findings={findings.data.findings} />}
      <ClusterFigures status={status.data} />
      <Section title="Nodes">
        <Loaded from={status}>{(data) => <Members status={data} refresh={() => { status.refresh(); findings.refresh() }} />}</Loaded>
      </Section>
      <Recent />
      {findings.data && !isOutdated.value && <Passed findings={findings.data.findings} />}
    </Page>
  )
}

/** Splits "Healthy. The cluster tolerates one more node failure." after the first sentence. */
export function splitSummary(summary: string): [first: string, rest: string] {
  const end = summary.search(/[.!?]\s/)
  return end < 0 ? [summary, ''] : [summary.slice(0, end + 1), summary.slice(end + 1).trim()]
}

/** The state of the cluster as a heading. */
function Summary() {
  const { data, at = 0 } = health.value
  if (!data) return <>Cluster</>
  const [first, rest] = isOutdated.value ? ['No response from this node.', <>Last response: <Ago at={at} />.</>] : splitSummary(data.summary)
  return (
    <span class="summary" aria-live="polite">
      <Mark level={isOutdated.value ? 'fail' : data.level} />
      <span>{first} <span class="summary-rest">{rest}</span></span>
    </span>
  )
}
