// The nodes of the cluster. A marker beside the table moves to the node that leads.
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { ClusterStatus, Member } from '../api'
import { Badge } from '../ui/badge'
import { compareNames, formatBytes, formatDuration, plural } from '../ui/format'
import { Meter } from '../ui/meter'
import { Table, type Column } from '../ui/table'
import { Since } from '../ui/time'
import { MemberActions } from './cluster-actions'

export function Members({ status, refresh }: { status: ClusterStatus; refresh: () => void }) {
  const frame = useRef<HTMLDivElement>(null)
  const marker = useRef<HTMLSpanElement>(null)
  const members = [...status.members].sort((a, b) => compareNames(a.id, b.id))

  useLayoutEffect(() => {
    const place = () => {
      const row = frame.current?.querySelector<HTMLElement>('tr.leads')
      if (!marker.current) return
      marker.current.style.opacity = row ? '1' : '0'
      if (row) marker.current.style.transform = `translateY(${row.offsetTop}px)`
      if (row) marker.current.style.height = `${row.offsetHeight}px`
    }
    place()
    const observer = new ResizeObserver(place)
    if (frame.current) observer.observe(frame.current)
    return () => observer.disconnect()
  })

  return (
    <div class="members" ref={frame}>
      <span class="leader-marker" ref={marker} />
      <Table caption="Nodes" columns={columns(status, refresh)} rows={members} rowKey={(member) => member.id} rowClass={(member) => (member.id === status.leader ? 'leads' : undefined)} />
    </div>
  )
}

function columns(status: ClusterStatus, refresh: () => void): Column<Member>[] {
  const unlessDown = (show: Column<Member>['cell']): Column<Member>['cell'] => (member) => (member.state === 'down' ? <span class="dim">–</span> : show(member))
  return [
    { title: 'Node', kind: 'name', cell: (member) => <Name member={member} leads={member.id === status.leader} /> },
    { title: 'Vote', kind: 'short', cell: (member) => describeVote(member) },
    { title: 'Data', kind: 'short', cell: unlessDown((member) => <Behind member={member} />) },
    { title: 'Last contact', kind: 'short', cell: unlessDown((member) => describeContact(member.last_contact_ms)) },
    { title: 'Disk', kind: 'short', cell: unlessDown((member) => <Disk member={member} />) },
    { title: 'Release', cell: unlessDown((member) => member.version) },
    { title: 'Running for', kind: 'short', cell: unlessDown((member) => (member.started ? <Since at={member.started} /> : '–')) },
    { title: 'Actions', kind: 'actions', cell: (member) => <MemberActions member={member} status={status} refresh={refresh} /> },
  ]
}

function Name({ member, leads }: { member: Member; leads: boolean }) {
  const state = { leader: '', follower: '', candidate: 'Candidate', down: 'Down', joining: 'Joining', draining: 'Draining' }[member.state]
  return (
    <>
      <span class="member-name">{member.id}</span> {leads && <Badge tone="accent">Leader</Badge>}
      {state && <Badge tone={member.state === 'down' ? 'fail' : 'warn'}>{state}</Badge>}
      {member.slow && <Badge tone="warn">Slow {member.slow}</Badge>}
      {member.zone && <small class="member-zone">{member.zone}</small>}
    </>
  )
}

/** Says whether a member votes, and why not. */
export function describeVote({ voter, role, demoted }: Pick<Member, 'voter' | 'role' | 'demoted'>): string {
  if (voter) return 'Voter'
  if (role === 'reader') return 'Reader'
  return demoted ? 'Demoted' : 'Not yet'
}

/** Says how far a member is behind. The few entries that are always on their way do not count. */
export function describeLag({ lag, lag_ms, healthy, last_contact_ms: contact }: Member): string {
  // The lag is measured against the members that respond. Only a leader knows whether those have everything.
  if (lag < 100 && lag_ms < 1_000) return healthy || (contact >= 0 && contact < 1_000) ? 'Up to date' : 'Unknown'
  return `${plural(lag, 'entry', 'entries')} behind${lag_ms >= 1_000 ? `, ${formatDuration(lag_ms)}` : ''}`
}

function Behind({ member }: { member: Member }) {
  const text = describeLag(member)
  return member.healthy || (member.slow && member.lag === 0) ? <>{text}</> : <strong class="warn">{text}</strong>
}

/** Says when a member last proved that it is up to date. */
export function describeContact(ms: number): string {
  if (ms < 0) return 'Never'
  return ms < 1_000 ? 'Just now' : `${formatDuration(ms)} ago`
}

function Disk({ member: { disk_free_bytes: free, disk_size_bytes: size, disk_low, storage_lost } }: { member: Member }) {
  if (storage_lost) return <strong class="fault">Storage lost</strong>
  if (size === 0) return <span class="dim">Unknown</span>
  return <span class="disk"><Meter share={1 - free / size} full={disk_low} /> {disk_low ? <strong class="fault">{formatBytes(free)} free</strong> : `${formatBytes(free)} free`}</span>
}
