// The pages of the console, in the order of the navigation.
import type { ComponentType } from 'preact'
import type { Role } from './api'
import { isDevelopment } from './http'
import { Audit } from './pages/audit'
import { Backups } from './pages/backups'
import { Cluster } from './pages/cluster'
import { Keys } from './pages/keys'
import { Live } from './pages/live'
import { Sessions } from './pages/sessions'
import { Start } from './pages/start'
import { Timeline } from './pages/timeline'
import { Webhooks } from './pages/webhooks'
import type { PageProps } from './router'
import { AuditIcon, BackupsIcon, ClusterIcon, KeysIcon, LiveIcon, SessionsIcon, StartIcon, TimelineIcon, WebhooksIcon, type IconView } from './ui/icons'

export interface PageEntry {
  path: string
  title: string
  icon: IconView
  /** Who may open the page. */
  roles: Role[]
  view: ComponentType<PageProps>
  /** Only development clusters have the page. */
  development?: true
}

export const pages: PageEntry[] = [
  { path: '/start', title: 'Start', icon: StartIcon, roles: ['operator'], view: Start, development: true },
  { path: '/', title: 'Cluster', icon: ClusterIcon, roles: ['operator'], view: Cluster },
  { path: '/timeline', title: 'Timeline', icon: TimelineIcon, roles: ['operator'], view: Timeline },
  { path: '/live', title: 'Live', icon: LiveIcon, roles: ['operator'], view: Live },
  { path: '/sessions', title: 'Sessions', icon: SessionsIcon, roles: ['operator', 'support'], view: Sessions },
  { path: '/backups', title: 'Backups', icon: BackupsIcon, roles: ['operator'], view: Backups },
  { path: '/audit', title: 'Audit trail', icon: AuditIcon, roles: ['operator'], view: Audit },
  { path: '/webhooks', title: 'Webhooks', icon: WebhooksIcon, roles: ['operator'], view: Webhooks },
  { path: '/keys', title: 'Keys', icon: KeysIcon, roles: ['operator'], view: Keys },
]

/** The pages that the navigation offers to a role. */
export const offeredTo = (role: Role): PageEntry[] => pages.filter((page) => page.roles.includes(role) && (!page.development || isDevelopment.value))

/** Returns the page of a path, and the rest of the path. */
export function findPage(path: string): { page: PageEntry; rest: string } | undefined {
  const clean = path.length > 1 ? path.replace(/\/$/, '') : path
  for (const page of pages) {
    if (clean === page.path) return { page, rest: '' }
    if (page.path !== '/' && clean.startsWith(`${page.path}/`)) return { page, rest: decoded(clean.slice(page.path.length + 1)) }
  }
  return undefined
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part // a lone % in an address that somebody has typed
  }
}
