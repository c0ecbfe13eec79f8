// Logs everyone out: the first dialog narrows the selection, and the second one shows what it covers.
import { confirm, type Question } from '../ui/confirm'
import { plural } from '../ui/format'
import { notify } from '../ui/notes'
import { countEveryone, endEveryone, type EndedForEveryone, type Everyone } from './sessions-api'
import { legible } from './sessions-login'

/** Asks, then ends the sessions of all users, or those of a tenant. */
export function askToEndEveryone(tenant: string | undefined, changed: () => void): void {
  const chosen: Everyone = tenant === undefined ? {} : { tenant_id: tenant }
  const who = tenant === undefined ? 'everyone' : `everyone in ${legible(tenant)}`
  const limit = (name: 'created_after' | 'created_before', label: string) => (
    <p>
      <label>
        {label}{' '}
        <input
          type="datetime-local"
          onInput={({ currentTarget: { value } }) => {
            if (value) chosen[name] = new Date(value).toISOString()
            else delete chosen[name]
          }}
        />
      </label>
    </p>
  )
  confirm({
    title: `Log out ${who}?`,
    text: (
      <>
        <p>To end only some sessions, enter when they were created, in your own time zone.</p>
        {limit('created_after', 'Created after')}
        {limit('created_before', 'Created before')}
      </>
    ),
    action: 'Count the sessions',
    done: () => {},
    act: async () => lastQuestion(chosen, await countEveryone(chosen), changed),
  })
}

const counted = ({ revoked, exact }: EndedForEveryone) => `${exact ? '' : 'at least '}${plural(revoked, 'session')}`

function lastQuestion(chosen: Everyone, found: EndedForEveryone, changed: () => void): Question {
  const namespaces = [...found.untouched.items, ...found.untouched.redis]
  return {
    title: `End ${counted(found)}?`,
    text: (
      <>
        <p>Earlier login JWTs can't create sessions afterward, whatever the times. Short-lived JWTs last until they expire.</p>
        {namespaces.length > 0 && (
          <p>
            <strong>Not covered:</strong> unlinked sessions that frameworks keep in {namespaces.join(', ')}. To empty these namespaces, run{' '}
            <code>holdfast sessions revoke-all</code>.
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
