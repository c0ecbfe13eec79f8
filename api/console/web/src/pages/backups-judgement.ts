// What the nodes say about their archives, and how a save on demand goes on. Pure functions.
import { formatDuration } from '../ui/format'
import type { Archive, ArchiveNode, Archives } from './backups-api'

const minuteMS = 60_000
const hourMS = 60 * minuteMS

/** Nodes that can write archives. */
export const archivingNodes = ({ nodes }: Archives): ArchiveNode[] => nodes.filter(({ dir }) => dir)

/** The encrypted archives of the nodes that still encrypt: those whose last archive is encrypted. Newest first. */
export const encryptedArchives = ({ archives }: Archives): Archive[] =>
  archives.filter((archive) => archive.encrypted && archives.find(({ node }) => node === archive.node)?.encrypted)

/** "one an hour", "one every 6 h" */
export function formatPlan(everyMS: number): string {
  const name = new Map([[minuteMS, 'a minute'], [hourMS, 'an hour'], [24 * hourMS, 'a day'], [7 * 24 * hourMS, 'a week']]).get(everyMS)
  return `one ${name ?? `every ${formatDuration(everyMS)}`}`
}

/** Nodes that do not respond. They may have archives. */
export const silent = ({ nodes }: Archives): string[] => nodes.filter(({ dir, error }) => !dir && error).map(({ node }) => node)

/** What is wrong with the archives of a node, if anything. */
export const troubleOf = ({ failures, error }: ArchiveNode): string | undefined => (failures > 0 && error ? `The last backup failed: ${error}` : error)

/** A save on demand: the node, and what was known before it began. */
export interface Save {
  node: string
  /** When the node accepted it. */
  at: number
  known: ReadonlySet<string>
  failures: number
}

/** Identifies an archive in the list of all nodes. */
export const archiveKey = ({ node, name }: Archive) => `${node}/${name}`

export const beginSave = (node: string, before: Archives, now: number): Save => ({
  node,
  at: now,
  known: new Set(before.archives.map(archiveKey)),
  failures: before.nodes.find((each) => each.node === node)?.failures ?? 0,
})

/** A node that neither writes nor has written an archive after this time has lost the request, for example in a restart. */
const lostMS = 15_000

export type Progress = { state: 'saving' } | { state: 'saved'; archive: Archive } | { state: 'failed'; why: string }

/** Tells from a newer response how a save goes on. */
export function followSave(save: Save, { archives, nodes }: Archives, now: number): Progress {
  const archive = archives.find((each) => each.node === save.node && !save.known.has(archiveKey(each)))
  if (archive) return { state: 'saved', archive }
  const node = nodes.find((each) => each.node === save.node)
  if (node?.running) return { state: 'saving' }
  if (node && node.failures > save.failures) return { state: 'failed', why: node.error ?? 'Its log has the reason.' }
  if (now - save.at < lostMS) return { state: 'saving' }
  return { state: 'failed', why: node?.error ?? 'It has stopped writing the backup. Its log has the reason.' }
}
