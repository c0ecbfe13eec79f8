// What an operator can do with a node. Each action shows its dry run first.
import { changeMember, type ClusterStatus, type Effect, type Member, type MemberAction } from '../api'
import { Problem } from '../http'
import { Mark } from '../ui/badge'
import { confirm } from '../ui/confirm'
import { MoreIcon } from '../ui/icons'
import { Menu } from '../ui/menu'

interface Offer {
  action: MemberAction
  /** Names the action in the menu and on the button. */
  name: string
  text: string
  result: string
  danger?: boolean
  /** The action makes sense for the member now. */
  possible: boolean
}

/** Lists all actions, so that those of an open menu keep their places when the member changes. */
export function offers({ id, voter, role, state }: Member, leader: string): Offer[] {
  const up = state !== 'down'
  return [
    {
      possible: voter && up && id !== leader,
      action: 'transfer-leadership', name: `Make ${id} the leader`, result: `${id} is the leader.`,
      text: leader ? `${leader} transfers leadership to ${id}. Writes pause for a moment; no request fails.` : `${id} becomes the leader.`,
    },
    {
      possible: !voter && role === 'voter' && up,
      action: 'promote', name: `Promote ${id}`, result: `${id} is a voter.`, text: `${id} becomes a voter and counts toward the majority.`,
    },
    {
      possible: voter && up,
      action: 'demote', name: `Demote ${id}`, result: `${id} is a non-voter.`, text: `${id} loses its vote. It still receives all data and serves reads.`,
    },
    {
      possible: up,
      action: 'drain', name: `Drain ${id}`, result: `${id} is draining.`, danger: true,
      text: `${id} finishes its requests, and its process stops. It stays a member: start it again to bring it back.`,
    },
    {
      possible: true,
      action: 'remove', name: `Remove ${id}`, result: `${id} was removed.`, danger: true, text: `${id} leaves the cluster permanently${up ? ', and its process stops' : ''}.`,
    },
  ]
}

export function MemberActions({ member, status, refresh }: { member: Member; status: ClusterStatus; refresh: () => void }) {
  return (
    <Menu label={`Actions for ${member.id}`} face={<MoreIcon />}>
      {offers(member, status.leader).map((offer) => (
        <button key={offer.action} type="button" disabled={!offer.possible} class={offer.danger ? 'fault' : undefined} onClick={() => ask(offer, member.id, refresh)}>{offer.name}</button>
      ))}
    </Menu>
  )
}

function ask({ action, name, text, result, danger }: Offer, node: string, refresh: () => void) {
  confirm({
    title: `${name}?`, text, action: name, danger, done: refresh,
    preview: async () => <EffectView effect={await explained(action, node, true)} />,
    act: async () => {
      await explained(action, node, false)
      return result
    },
  })
}

/** Carries out a change, and explains a rejection that the command line can override. */
async function explained(action: MemberAction, node: string, dryRun: boolean): Promise<Effect> {
  try {
    return await changeMember(action, node, dryRun)
  } catch (cause) {
    if (!(cause instanceof Problem) || cause.code !== 'quorum_at_risk') throw cause
    throw new Problem(cause.code, cause.status, `This would stop all writes, because too few voters would be left. Repair or add a node first. To do it anyway, run: holdfast cluster ${action} ${node} --force`)
  }
}

/** "one node", "2 nodes", "no node" */
export const tolerated = (count: number): string => (count <= 0 ? 'no node' : count === 1 ? 'one node' : `${count} nodes`)

function EffectView({ effect }: { effect: Effect }) {
  const rows: [string, string, string][] = [
    ['Voters', String(effect.voters_before), String(effect.voters)],
    ['Failures tolerated', tolerated(effect.failure_tolerance_before), tolerated(effect.failure_tolerance)],
  ]
  return (
    <>
      <table class="effect">
        <thead><tr><td /><th scope="col">Now</th><th scope="col">Then</th></tr></thead>
        <tbody>
          {rows.map(([name, before, after]) => (
            <tr key={name}><th scope="row">{name}</th><td>{before}</td><td class={before === after ? undefined : 'changed'}>{after}</td></tr>
          ))}
        </tbody>
      </table>
      {effect.failure_tolerance <= 0 && <p class="effect-warning"><Mark level="warn" /> Losing one more voter would then stop all writes.</p>}
    </>
  )
}
