// Events of sessions in words.
import { isMarked, type Device, type SessionEvent } from './sessions-api'

/**
 * One line of a history. Events that follow each other and read the same are one line, if they belong to the same session,
 * or if sessions have ended for the same reason.
 */
export interface Line {
  /** Id of the newest event. */
  id: string
  /** The sessions by their ids. A rejected login has none. */
  sessions: Map<string, Device | undefined>
  /** The device of the newest event. */
  device?: Device
  text: string
  /** `end` is the end of the session. */
  level: 'info' | 'warn' | 'end'
  count: number
  /** Time of the oldest event. */
  from: string
  /** Time of the newest event. */
  to: string
}

const ends: Record<string, string> = {
  logout: 'Logged out',
  revoked: 'Ended from another device, by a service or by staff',
  everywhere: 'Logged out everywhere, or on all other devices', // the event doesn't say whether a session was kept
  revoke_all: 'An operator logged everyone out',
  replaced: 'Replaced by a new login in the same browser',
  refresh_rejected: 'Ended, because the identity provider rejected its refresh token',
  token_reused: 'Ended, because an old token was used and may be stolen',
  client_changed: 'Ended, because the use was suspicious',
  provider: 'Logged out by the identity provider',
  impersonator: 'Ended with the session of the staff member',
}

const suspicions: Record<string, string> = {
  network_changed: 'Suspicious: used from another network',
  user_agent_changed: 'Suspicious: used by another program',
  token_reused: 'Suspicious: an old token was used',
}

/** Describes an event. */
export function describe(event: SessionEvent): Pick<Line, 'text' | 'level'> {
  const { type, reason, act, key, user_id: user } = event
  const because = reason ? `: ${reason}` : ''
  switch (type) {
    case 'created':
      if (reason === 'restored') return { level: 'info', text: 'Restored from a backup' }
      if (reason === 'adopted') return { level: 'info', text: 'An earlier login was linked to this session' }
      if (act) return { level: 'warn', text: `${act.sub} started impersonating ${user}` }
      return { level: 'info', text: 'Logged in' }
    case 'rotated':
      return { level: 'info', text: 'Logged in again in the same session' }
    case 'revoked':
      // With tenant keys, "log out everywhere" ends a person's sessions one by one, with the same reason as a single logout.
      if (key && reason === 'revoked' && isMarked(event)) return { level: 'end', text: `Logged out on one, several, or all devices with the key “${key}”` }
      if (key && reason === 'revoked') return { level: 'end', text: `Ended with the key “${key}”` }
      if (key && (reason === 'everywhere' || reason === 'revoke_all')) return { level: 'end', text: `${ends[reason]}, with the key “${key}”` }
      return { level: 'end', text: ends[reason ?? ''] ?? `Ended${because}` }
    case 'evicted':
      return { level: 'end', text: 'Ended, because the user had too many sessions' }
    case 'expired':
      return { level: 'end', text: 'Expired' }
    case 'refused':
      return { level: 'warn', text: `Login rejected${because}` }
    case 'suspicious':
      return { level: 'warn', text: suspicions[reason ?? ''] ?? `Suspicious${because}` }
    default:
      return { level: 'info', text: type + because } // an event of a later release
  }
}

/** Turns events into lines. Both begin with the newest. */
export function toLines(events: SessionEvent[]): Line[] {
  const lines: Line[] = []
  for (const event of events) {
    const { session_id: session, device, time } = event
    const described = describe(event)
    const last = lines.at(-1)
    if (last?.text === described.text && (described.level === 'end' || (session !== '' && last.sessions.has(session)))) {
      if (session !== '') last.sessions.set(session, device)
      last.count++
      last.from = time
    } else {
      lines.push({ id: event.id, sessions: new Map(session === '' ? [] : [[session, device]]), device, ...described, count: 1, from: time, to: time })
    }
  }
  return lines
}
