// The archives of all nodes: how old the newest is, and how to make, check and restore one.
import { useEffect, useState } from 'preact/hooks'
import { health } from '../health'
import { messageOf, sentence } from '../http'
import { usePoll } from '../poll'
import { place, useKept, type PageProps } from '../router'
import { Badge, Mark } from '../ui/badge'
import { Button, MoreButton } from '../ui/button'
import { formatBytes, formatClock, formatDay, formatDuration, plural } from '../ui/format'
import { Empty, Freshness, Loaded, notify } from '../ui/notes'
import { Page, Section } from '../ui/page'
import { Table } from '../ui/table'
import { Ago, now } from '../ui/time'
import { archiveAddress, ArchivePage } from './backups-archive'
import { archiveFile, getArchives, saveArchive, type Archive, type ArchiveNode, type Archives } from './backups-api'
import { archiveKey, archivingNodes, beginSave, encryptedArchives, followSave, formatPlan, silent, troubleOf, type Save } from './backups-judgement'
import { Commands } from './parts'

export function Backups(_: PageProps) {
  const { query } = place.value
  const [node, name] = [query.get('node'), query.get('archive')]
  return node && name ? <ArchivePage key={`${node}/${name}`} node={node} name={name} /> : <ArchiveList />
}

function ArchiveList() {
  const polled = usePoll(getArchives, 10_000)
  const { save, start } = useSave(polled.data, polled.refresh)
  const possible = polled.data !== undefined && archivingNodes(polled.data).length > 0
  return (
    <Page
      title="Backups"
      lead="A backup holds sessions, items, Redis values, webhooks, events, the audit trail, and the hashes of API keys. It leaves out the cluster key and provider tokens."
      actions={possible && <Button kind="primary" busy={save !== undefined} onClick={start}>Save now</Button>}
    >
      <Freshness of={polled} />
      <Loaded from={polled}>
        {(data) => possible || data.archives.length > 0 ? (
          <>
            <Newest of={data} save={save} />
            <ArchiveTable of={data.archives} />
            <Nodes of={data.nodes} />
            <Elsewhere of={data} />
          </>
        ) : (
          <NoDirectory of={data} />
        )}
      </Loaded>
    </Page>
  )
}

/** Starts archives on demand, and follows them until they are complete. */
function useSave(data: Archives | undefined, refresh: () => void) {
  const [save, setSave] = useState<Save | 'asked'>()
  const running = typeof save === 'object' ? save : undefined

  useEffect(() => {
    if (!running) return undefined
    const timer = setInterval(refresh, 1_000)
    return () => clearInterval(timer)
  }, [running])

  useEffect(() => {
    if (!running || !data) return
    const progress = followSave(running, data, Date.now())
    if (progress.state === 'saving') return
    setSave(undefined)
    if (progress.state === 'saved') notify(`${running.node} saved a backup (${formatBytes(progress.archive.bytes)}).`)
    else notify(`${running.node} couldn’t save a backup: ${progress.why}`, 'fail')
  }, [running, data])

  const start = async () => {
    if (!data) return
    setSave('asked')
    try {
      const { node } = await saveArchive()
      setSave(beginSave(node, data, Date.now()))
      refresh()
    } catch (cause) {
      setSave(undefined)
      notify(messageOf(cause), 'fail')
    }
  }
  return { save, start }
}

function Newest({ of: data, save }: { of: Archives; save: Save | 'asked' | undefined }) {
  const finding = health.value.data?.findings.find(({ subject }) => subject === 'archives')
  const own = data.archives.filter(({ former }) => !former)
  const newest = own.find(({ damaged }) => !damaged)
  const skipped = own[0]?.damaged
  useEffect(() => health.value.refresh(), [data.newest])
  const writing = data.nodes.filter(({ running }) => running).map(({ node }) => node)
  return (
    <section class="newest" aria-label="Newest backup">
      <p class="newest-age">{data.newest ? <Ago at={data.newest} /> : silent(data).length > 0 ? 'Unknown' : skipped ? 'None usable' : 'None yet'}</p>
      {skipped && newest && <p class="newest-text">The newest backup without known damage is on {newest.node}.</p>}
      {/* A passed check repeats the age, as of another moment than the line above. */}
      {finding?.level === 'ok' ? newest && !skipped && <p class="newest-text"><Mark level="ok" /> The newest backup is on {newest.node}.</p>
        : finding && <p class="newest-text"><Mark level={finding.level} /> {sentence(finding.text)} {finding.remedy && sentence(finding.remedy)}</p>}
      <p class="newest-progress" role="status">
        {typeof save === 'object' ? (
          <><progress aria-label="Saving" /> {save.node} is writing a backup, for {formatDuration(Math.max(1_000, now.value - save.at))}.</>
        ) : save ? <><progress aria-label="Saving" /> Asking the cluster…</> : writing.length > 0 && (
          <><progress aria-label="Saving" /> {writing.join(', ')} {writing.length > 1 ? 'are' : 'is'} writing a backup.</>
        )}
      </p>
    </section>
  )
}

const step = 12

function ArchiveTable({ of: archives }: { of: Archive[] }) {
  const [shown, setShown] = useKept('shown', step)
  if (archives.length === 0) return null
  return (
    <Section title="Stored backups" note={plural(archives.length, 'file')}>
      <div class="archives">
        <Table
          caption="Stored backups"
          rows={archives.slice(0, shown)}
          rowKey={archiveKey}
          columns={[
            { title: 'Age', kind: 'name', cell: ({ node, name, at }) => <a href={archiveAddress(node, name)}><Ago at={at} /></a> },
            { title: 'Written', kind: 'short', cell: ({ at }) => <>{formatDay(Date.parse(at), now.value)}, {formatClock(Date.parse(at))}</> },
            {
              title: 'Node',
              cell: ({ node, damaged, encrypted, former }) => (
                <>
                  {node}
                  {damaged && <> <Badge tone="fail">damaged</Badge></>}
                  {encrypted && <> <Badge>encrypted</Badge></>}
                  {former && <> <Badge>former cluster ID</Badge></>}
                </>
              ),
            },
            { title: 'Size', kind: 'number', cell: ({ bytes }) => formatBytes(bytes) },
          ]}
        />
      </div>
      {archives.length > shown && <MoreButton onClick={() => setShown(archives.length)}>Show all {archives.length}</MoreButton>}
    </Section>
  )
}

function Nodes({ of: nodes }: { of: ArchiveNode[] }) {
  return (
    <Section title="Nodes">
      <Table
        caption="Backup settings of the nodes"
        rows={nodes}
        rowKey={({ node }) => node}
        columns={[
          { title: 'Node', kind: 'name', cell: ({ node }) => node },
          { title: 'Plan', cell: ({ dir, schedule_seconds: seconds, error }) => (dir ? (seconds ? formatPlan(seconds * 1000) : 'only on demand') : error ? <span class="dim">unknown</span> : <span class="dim">no backups</span>) },
          { title: 'Keeps', cell: ({ dir, keep }) => (dir && keep ? plural(keep, 'backup') : <span class="dim">–</span>) },
          { title: 'Directory', cell: ({ dir }) => (dir ? <code>{dir}</code> : <span class="dim">–</span>) },
          {
            title: 'State',
            cell: (node) => {
              const trouble = troubleOf(node)
              if (trouble) return <span><Mark level="warn" /> {trouble}</span>
              return node.running ? <Badge tone="accent">writing</Badge> : node.dir ? 'idle' : <span class="dim">–</span>
            },
          },
        ]}
      />
    </Section>
  )
}

/** Offers a download. A new backup is never encrypted, so nodes that encrypt theirs, or may do so, offer a stored one. */
function Elsewhere({ of: data }: { of: Archives }) {
  const candidates = encryptedArchives(data)
  const encrypts = candidates.length > 0
  const encrypted = candidates.find(({ damaged }) => !damaged)
  return (
    <Section title="Keep a copy elsewhere">
      <p>
        {encrypted ? <><a href={archiveFile(encrypted)} download>Download the newest encrypted backup</a>, written <Ago at={encrypted.at} />.</>
          : data.archives.length > 0 && !encrypts ? <><Download />.</> : 'Save a backup, and then download it here.'}
        {' '}To download a new backup in a terminal, with a backup or operator key:
      </p>
      <Commands>{encrypts ? 'holdfast snapshot save --encrypt-to backup.pub holdfast.archive.age' : 'holdfast snapshot save holdfast.archive'}</Commands>
    </Section>
  )
}

/** A link to a new archive. The download begins once the node has written it. */
const Download = () => <a href="/cluster/snapshot/" download>Download a new, unencrypted backup</a>

/** What to do if no node has a directory for archives. */
function NoDirectory({ of: data }: { of: Archives }) {
  const missing = silent(data)
  return (
    <Empty title={missing.length > 0 ? 'No node that responds writes backups.' : 'No node writes backups.'}>
      {missing.length > 0 && <p><Mark level="warn" /> No response from {missing.join(', ')}, which may have some.</p>}
      <p>If all nodes are lost, so are all sessions, and everyone must log in again. Start at least one node, preferably two, with these flags:</p>
      <Commands>--snapshot-dir /var/backups/holdfast --snapshot-schedule 1h</Commands>
      <p>The directory should be on a different disk from the data. Until then: <Download />, or use this command with an operator key:</p>
      <Commands>holdfast snapshot save holdfast.archive</Commands>
    </Empty>
  )
}
