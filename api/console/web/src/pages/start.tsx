// The first page of a development cluster: a newcomer logs in, kills the leader, and sees that the session stays alive.
import type { ComponentChildren } from 'preact'
import { killLeader } from '../api'
import { call } from '../http'
import { usePoll } from '../poll'
import { Badge, Mark } from '../ui/badge'
import { Button } from '../ui/button'
import { Freshness, Loaded, useAction } from '../ui/notes'
import { Page, Section } from '../ui/page'

export interface StartNode {
  id: string
  up: boolean
  leads: boolean
  /** The status with which the node responds to a request of the session: 200, 401 after its end, or 0 without a response. */
  session: number
}

export interface Experiment {
  user: string
  /** Empty until a session is created. */
  session_id: string
  nodes: StartNode[]
}

const readRefusal = (signal?: AbortSignal) => call<{ refusal: string }>('GET', '/dev/kill-leader', { signal })
const read = (signal?: AbortSignal) => call<Experiment>('GET', '/dev/session', { signal })
const logIn = () => call<Experiment>('POST', '/dev/session')

export function Start() {
  const experiment = usePoll(read, 500)
  return (
    <Page title="Kill the leader, and stay logged in" lead="These nodes run on your machine. Each one has the sessions of all users. One of them is the leader, which puts the changes in order.">
      <Freshness of={experiment} />
      <Loaded from={experiment}>{(data) => <Nodes of={data} refresh={experiment.refresh} />}</Loaded>
    </Page>
  )
}

/** Reports whether somebody is logged in: no node says that the session has ended. */
export const isAlive = ({ session_id: id, nodes }: Experiment): boolean => id !== '' && nodes.every(({ session }) => session !== 401)

function Nodes({ of: data, refresh }: { of: Experiment; refresh: () => void }) {
  const [busy, run] = useAction(refresh)
  const { user, nodes, session_id: id } = data
  const leader = nodes.find(({ leads }) => leads)
  const survives = nodes.length > 2
  return (
    <>
      <ul class="start-nodes" aria-label="Nodes">{nodes.map((node) => <Node key={node.id} node={node} user={user} asked={id !== ''} />)}</ul>
      <p class="start-result" role="status">{explain(data)}</p>
      {isAlive(data) ? (
        <KillLeader kind="danger" leader={leader?.id} possible={survives && leader !== undefined} done={refresh}>
          {survives ? 'This kills the node with kill -9, and it restarts after 5 seconds. The page asks every node for the session twice a second.'
            : 'A cluster survives the loss of a node only if it has three or more.'}
        </KillLeader>
      ) : (
        <>
          <Button kind="primary" busy={busy} onClick={() => run(logIn)}>Log {user} in</Button>
          <p class="note start-hint">This creates a session, as your application does after it has checked a password.</p>
        </>
      )}
      <Section title="Next steps">
        <ul class="points">
          <li>{id ? <a href={`/sessions/${id}`}>Log {user} out</a> : <a href="/sessions">Log someone out</a>}, as support staff do. Every node rejects the session at once.</li>
          <li><a href="/">Cluster</a> shows the state of the nodes, and <a href="/live">Live</a> how long writes paused.</li>
          <li>The terminal in which the nodes run has keys and commands for your own application.</li>
        </ul>
      </Section>
    </>
  )
}

interface KillLeaderProps {
  kind: 'danger' | 'warning'
  /** The id of the leader. */
  leader?: string
  possible?: boolean
  done?: () => void
  /** Explains the button while it works. */
  children?: ComponentChildren
}

/** The button that kills the leader. While that would stop all writes, it is disabled, and a sentence says why. */
export function KillLeader({ kind, leader, possible = true, done, children }: KillLeaderProps) {
  const state = usePoll(readRefusal, 500)
  const [busy, run] = useAction(done)
  const refusal = state.data?.refusal
  const kill = () => killLeader().finally(state.refresh)
  return (
    <>
      <Button kind={kind} busy={busy || !possible || refusal !== ''} aria-describedby="kill-leader" onClick={() => run(kill)}>Kill the leader{leader && `, ${leader}`}</Button>
      <p id="kill-leader" class="note start-hint">{refusal || children}</p>
    </>
  )
}

function Node({ node: { id, up, leads, session }, user, asked }: { node: StartNode; user: string; asked: boolean }) {
  return (
    <li class={leads ? 'start-node leads' : up ? 'start-node' : 'start-node dead'}>
      <strong>{id}</strong> {leads ? <Badge tone="accent">Leader</Badge> : !up && <Badge tone="fail">Dead</Badge>}
      <p>{session === 200 ? <><Mark level="ok" /> {user} is logged in</> : session === 401 ? <>{user} is logged out</> : <span class="dim">{!up ? 'No response' : asked ? 'Can’t tell yet' : 'No session'}</span>}</p>
    </li>
  )
}

const lists = new Intl.ListFormat('en-GB')

/** Says in one sentence what the nodes show. */
export function explain(data: Experiment): string {
  const { user, nodes, session_id: id } = data
  const names = (of: StartNode[]) => lists.format(of.map((node) => node.id))
  const leader = nodes.find(({ leads }) => leads)
  const dead = nodes.filter(({ up }) => !up)
  if (!id) return leader ? `${leader.id} is the leader. Nobody is logged in yet.` : 'The nodes are electing a leader.'
  if (!isAlive(data)) return `${user} is logged out on ${names(nodes.filter(({ session }) => session === 401))}.`
  const accepting = names(nodes.filter(({ session }) => session === 200))
  if (dead.length === 0) return accepting ? `${user} is logged in on ${accepting}.` : 'The nodes are electing a leader.'
  return `${names(dead)} is dead. ${leader ? `${leader.id} is the new leader.` : 'The others are electing a leader.'} ${accepting ? `${user} is still logged in on ${accepting}.` : ''}`.trim()
}
