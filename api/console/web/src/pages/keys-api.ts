// The calls of the API for keys.
import { call, path } from '../http'

export interface Key {
  name: string
  role: 'service' | 'operator' | 'support' | 'redis' | 'backup'
  /** Identifies the key. Keys files of different nodes can have different keys with one name. */
  sha256: string
  created: string
  /** The beginning of the hour in which the key was last used. */
  last_used?: string
  tenant?: string
  /** The key reaches only sessions without a tenant. */
  no_tenant?: boolean
  namespaces?: string[]
  no_flush?: boolean
  source: 'cluster' | 'file'
  /** Nodes that have the key in a keys file. */
  nodes?: string[]
}

export interface Keys {
  keys: Key[]
  /** Nodes that did not say what their keys files contain. */
  missing_nodes?: string[]
}

export const listKeys = (signal?: AbortSignal) => call<Keys>('GET', '/cluster/keys/', { signal })

/** Returns once no node accepts the key, which can take 15 seconds. The last operator key is rejected without force. */
export const revokeKey = (sha256: string, force: boolean) => call<unknown>('DELETE', path`/cluster/keys/${sha256}/`, { query: { force }, timeoutMS: 20_000 })

/** The cluster knows only the hour of a key's last use, and that hour may have begun before the key was created. */
export function describeLastUse(hour: string, created: string, now: number): string {
  const hours = Math.ceil((now - Math.max(Date.parse(hour), Date.parse(created) || 0)) / 3_600_000)
  if (hours <= 1) return 'in the last hour'
  return hours <= 48 ? `in the last ${hours} hours` : `${Math.floor(hours / 24)} days ago`
}
