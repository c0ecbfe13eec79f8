// One archive: what it contains, and how to download and restore it.
import { useEffect, useRef } from 'preact/hooks'
import { getStatus } from '../api'
import { sentence } from '../http'
import { usePoll } from '../poll'
import { Mark } from '../ui/badge'
import { formatBytes, formatCount, formatMoment } from '../ui/format'
import { Trouble } from '../ui/notes'
import { Facts, Page, Section } from '../ui/page'
import { Ago } from '../ui/time'
import { archivePath, restoreCommands } from './backups-restore'
import { archiveFile, getArchives, getContents, type Contents } from './backups-api'
import { Callout, Commands } from './parts'

/** The address of an archive's page. */
export const archiveAddress = (node: string, name: string) => `/backups?${new URLSearchParams({ node, archive: name })}`

export function ArchivePage({ node, name }: { node: string; name: string }) {
  const contents = usePoll((signal) => getContents(node, name, signal), 0, [node, name])
  const archives = usePoll(getArchives, 5_000)
  const status = usePoll(getStatus, 0)
  const top = useRef<HTMLDivElement>(null)
  // The path is that of the list, so the shell does not move the focus.
  useEffect(() => top.current?.querySelector('h1')?.focus({ preventScroll: true }), [])

  const archive = archives.data?.archives.find((each) => each.node === node && each.name === name)
  // A download verifies the file again, and the list shows if that has failed.
  useEffect(() => {
    if (archive?.damaged && contents.data?.whole) contents.refresh()
  }, [archive?.damaged])
  const dir = archives.data?.nodes.find((each) => each.node === node)?.dir
  const addr = status.data?.members.find(({ id }) => id === node)?.http_addr
  return (
    <div ref={top}>
      <Page
        title={`Backup on ${node}`}
        lead={archive && <>{formatMoment(Date.parse(archive.at))}, <Ago at={archive.at} />, {formatBytes(archive.bytes)}</>}
        actions={<a href="/backups">All backups</a>}
      >
        <p><code>{dir ? archivePath(dir, name) : name}</code></p>
        <Section title="Contents">
          {contents.data ? <Counts of={contents.data} node={node} /> : contents.problem ? <Trouble problem={contents.problem} retry={contents.refresh} /> : <p role="status"><progress aria-label="Reading" /> Reading the backup…</p>}
        </Section>
        {/* Only for a verified file: an address that somebody has sent must not lead to commands for another one. */}
        {contents.data?.whole && (
          <Section title="Download or restore">
            <p>
              <a href={archiveFile({ node, name })} download>Download this {contents.data.encrypted ? 'encrypted' : 'unencrypted'} backup</a>,
              or restore it in a terminal on {node}, with an operator key:
            </p>
            <Commands>{restoreCommands(archivePath(dir ?? '', name), addr)}</Commands>
            <ul class="points">
              <li>The command verifies the backup, shows what it contains, and asks before it changes anything. The cluster keeps serving requests.</li>
              <li>Live sessions revert to their data in the backup. Revoked sessions stay revoked, and newer sessions don’t change.</li>
              <li>A new, empty cluster needs <code>--sessions all</code> or <code>--sessions none</code>: with <code>all</code>, people who have logged out since are logged in again.</li>
            </ul>
          </Section>
        )}
      </Page>
    </div>
  )
}

/** Replaces a fault that names the place of the damage, which the node has logged. */
const explain = (fault: string, node: string): string => fault.includes('the backup is damaged')
  ? `Its file is damaged. Choose another backup, and check the disk of ${node}.`
  : sentence(fault.replace(/^backup: /, ''))

function Counts({ of: found, node }: { of: Contents; node: string }) {
  if (!found.whole) return <Callout level="fail"><strong>This backup can’t be restored.</strong> {explain(found.fault ?? '', node)}</Callout>
  if (found.encrypted) return <p class="note"><Mark level="ok" /> Encrypted, and unchanged since it was written. Only a private key shows what it contains.</p>
  const counts: [string, number][] = [['Sessions', found.sessions], ['Users', found.users], ['Items', found.items], ['Events', found.events], ['Audit entries', found.audit_entries]]
  return (
    <>
      <div class="contents"><Facts of={counts.map(([name, count]) => [name, formatCount(count)])} /></div>
      <p class="note"><Mark level="ok" /> Complete and undamaged. Its last write is from {formatMoment(Date.parse(found.at))}.</p>
    </>
  )
}
