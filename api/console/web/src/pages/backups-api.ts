// The calls of the API for the archives that the nodes have written.
import { call, path } from '../http'

export interface Archive {
  node: string
  name: string
  /** When it was written. */
  at: string
  bytes: number
  index: string
  /** It is from before a restore, or from another cluster. */
  former?: boolean
  encrypted?: boolean
  /** Its last verification has failed. */
  damaged?: boolean
}

/** What a node says about its archives. */
export interface ArchiveNode {
  node: string
  /** Missing if the node has no directory for archives, or does not respond. */
  dir?: string
  /** Time between two archives; 0: only on demand. */
  schedule_seconds: number
  /** How many archives the node keeps. */
  keep: number
  /** Attempts that failed since the last archive. */
  failures: number
  /** It is writing a backup now. */
  running: boolean
  /** Why the last attempt failed, or, without `dir`, why nothing is known about the node. */
  error?: string
}

export interface Archives {
  /** Time of the newest undamaged archive of this cluster. */
  newest?: string
  /** Newest first. */
  archives: Archive[]
  nodes: ArchiveNode[]
}

export const getArchives = (signal?: AbortSignal) => call<Archives>('GET', '/cluster/archives/', { signal })

/** The address from which a stored archive is downloaded. */
export const archiveFile = ({ node, name }: Pick<Archive, 'node' | 'name'>) => path`/cluster/archives/${node}/${name}/file/`

/** Begins an archive, on a node that the cluster chooses. */
export const saveArchive = () => call<{ node: string }>('POST', '/cluster/archives/', { body: {} })

/** What an archive contains. */
export interface Contents {
  /** It can be restored. */
  whole: boolean
  /** Why it cannot. The other members are then not reliable. */
  fault?: string
  /** Nodes can only tell whether an encrypted file is unchanged, so the counts are 0. */
  encrypted?: boolean
  index: number
  /** Time of the last write that it contains. */
  at: string
  sessions: number
  users: number
  anonymous_sessions: number
  items: number
  events: number
  audit_entries: number
}

/** Has the node read and check a whole archive, which takes some seconds for each gigabyte. */
export const getContents = (node: string, name: string, signal?: AbortSignal) =>
  call<Contents>('GET', path`/cluster/archives/${node}/${name}/`, { timeoutMS: 600_000, signal })
