// Logs everyone out: the first dialog narrows the selection, and the second one shows what it covers.
import { createRef } from 'preact'
import { confirm, type Question } from '../ui/confirm'
import { formatMoment, plural } from '../ui/format'
import { notify } from '../ui/notes'
import { countEveryone, endEveryone, type EndedForEveryone, type Everyone } from './sessions-api'
import { legible } from './sessions-login'

const limits = [['created_after', 'after'], ['created_before', 'before']] as const

/** Asks, then ends the sessions of all users, or those of a tenant. */
export function askToEndEveryone(tenant: string | undefined, changed: () => void): void {
  const fields = limits.map(() => createRef<HTMLInputElement>())
  confirm({
    title: `Log out ${everyoneIn(tenant)}?`,
    text: (
      <>
        <p>To end only some sessions, enter when they were created, in your own time zone.</p>
        {limits.map(([name, word], i) => <p key={name}><label>Created {word} <input type="datetime-local" max="9999-12-31T23:59" ref={fields[i]} /></label></p>)}
      </>
    ),
    action: 'Count the sessions',
    done: () => {},
    act: async () => {
      const chosen: Everyone = { tenant_id: tenant, ...Object.fromEntries(limits.map(([name], i) => [name, timeIn(fields[i]?.current)])) }
      return lastQuestion(chosen, await countEveryone(chosen), changed)
    },
  })
}

const everyoneIn = (tenant: string | undefined) => (tenant === undefined ? 'everyone' : `everyone in ${legible(tenant)}`)

/** Returns undefined only for a blank field. A partly filled one has no value either, but it must not mean "no limit". */
function timeIn(field: HTMLInputElement | null | undefined): string | undefined {
  if (!field?.validity.valid) throw new Error('Enter both a date and a time, or clear the field.')
  return field.value ? new Date(field.value).toISOString() : undefined
}

const counted = ({ revoked, exact }: EndedForEveryone) => `${exact ? '' : 'at least '}${plural(revoked, 'session')}`

function lastQuestion(chosen: Everyone, found: EndedForEveryone, changed: () => void): Question {
  const namespaces = [...found.untouched.items, ...found.untouched.redis]
  const times = limits.flatMap(([name, word]) => (chosen[name] ? `${word} ${formatMoment(Date.parse(chosen[name]))}` : []))
  return {
    title: `End ${counted(found)}?`,
    text: (
      <>
        <p><strong>This logs out {everyoneIn(chosen.tenant_id)}{times.length > 0 ? ` whose session was created ${times.join(' and ')}` : ', whenever they logged in'}.</strong></p>
        <p>Earlier login JWTs can't create sessions afterward, whatever the times. Short-lived JWTs last until they expire.</p>
        {namespaces.length > 0 && (
          <p>
            <strong>Not covered:</strong> unlinked sessions that frameworks keep in {namespaces.join(', ')}. To empty a namespace, add{' '}
            <code>--empty-items</code> or <code>--empty-redis</code> to <code>holdfast sessions revoke-all</code>.
          </p>
        )}
      </>
    ),
    action: 'Log them out',
    danger: true,
    done: changed,
    act: async () => {
      const ended = await endEveryone(chosen)
      if (!ended.missing?.length) return `Ended ${counted(ended)}. Every node rejects them.`
      notify(`${ended.missing.join(', ')} did not confirm the logout, and may accept the sessions for a few more seconds.`, 'fail')
      return `Ended ${counted(ended)}.`
    },
  }
}
