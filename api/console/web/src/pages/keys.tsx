// Keys: who can use the cluster, and how to revoke a key on all nodes.
import { useRef, useState } from 'preact/hooks'
import { Problem } from '../http'
import { usePoll } from '../poll'
import { Button } from '../ui/button'
import { confirm, type Question } from '../ui/confirm'
import { Empty, Freshness, Loaded } from '../ui/notes'
import { Page, Section } from '../ui/page'
import { Table } from '../ui/table'
import { Ago, now } from '../ui/time'
import { quote } from './backups-restore'
import { describeLastUse, listKeys, revokeKey, type Key } from './keys-api'
import { Callout, Commands } from './parts'
import { legible } from './sessions-login'

const pollMS = 10_000

export function Keys() {
  const keys = usePoll(listKeys, pollMS)
  const [revoked, setRevoked] = useState<Key[]>([])
  const isInFiles = ({ nodes }: Key) => Boolean(nodes?.length)
  const leftInFiles = revoked.filter(isInFiles)
  const ask = (key: Key, list: Key[]) => {
    const same = list.filter(({ sha256 }) => sha256 === key.sha256)
    askToRevoke(key, same.filter(isInFiles), () => setRevoked((others) => [...others, ...same]), keys.refresh)
  }
  return (
    <Page title="Keys" lead="The keys of backends, operators, support staff, and Redis clients, and when each was last used.">
      <Freshness of={keys} />
      <Loaded from={keys}>
        {({ keys: list, missing_nodes: missing = [] }) => (
          <>
            {missing.length > 0 && <Callout level="warn">Keys that only the keys file of {missing.join(' or ')} has are missing here, because it does not respond.</Callout>}
            <KeyTable of={list} revoked={revoked} ask={(key) => ask(key, list)} />
          </>
        )}
      </Loaded>
      {leftInFiles.length > 0 && (
        <Section title="Revoked, but still in keys files">
          {leftInFiles.map((key) => <FilesToClean key={rowKey(key)} of={key} />)}
        </Section>
      )}
      <Section title="Create a key">
        <p>Run this as root on a node, or anywhere with an operator key. The command prints the new key once.</p>
        <Commands>{'holdfast keys create --role service --name shop'}</Commands>
      </Section>
    </Page>
  )
}

/** Two files can have one key under different names. */
const rowKey = ({ sha256, name }: Key) => `${sha256} ${name}`

/** Rows keep their places while the page is open, so no other key's button moves under a finger. New keys come last. */
function KeyTable({ of: keys, revoked, ask }: { of: Key[]; revoked: Key[]; ask: (key: Key) => void }) {
  const rows = useRef(new Map<string, Key>()).current
  for (const key of keys) rows.set(rowKey(key), key)
  if (rows.size === 0) return <Empty title="There are no keys." />
  const action = (key: Key) => {
    if (revoked.some(({ sha256 }) => sha256 === key.sha256)) return <Button kind="quiet" disabled>Revoked</Button>
    if (!keys.includes(key)) return <Button kind="quiet" disabled>Unlisted</Button> // someone else has revoked it, or its node is down
    return <Button kind="quiet" aria-label={`Revoke ${legible(key.name)}`} onClick={() => ask(key)}>Revoke</Button>
  }
  return (
    <Table
      caption="Keys" rows={[...rows.values()]} rowKey={rowKey}
      columns={[
        { title: 'Name', kind: 'name', cell: ({ name }) => legible(name) },
        { title: 'Role', kind: 'short', cell: ({ role }) => role },
        { title: 'Limited to', cell: (key) => describeLimits(key) || <span class="dim">–</span> },
        { title: 'Created', kind: 'short', cell: ({ created }) => (Date.parse(created) > 0 ? <Ago at={created} /> : <span class="dim">unknown</span>) },
        { title: 'Last used', kind: 'short', cell: (key) => <LastUse of={key} /> },
        { title: 'Stored in', cell: describePlace },
        { title: 'Actions', kind: 'actions', cell: action },
      ]}
    />
  )
}

const describeLimits = ({ tenant, no_tenant: noTenant, namespaces, no_flush: noFlush }: Key): string =>
  [tenant && `tenant ${legible(tenant)}`, noTenant && 'sessions without a tenant', namespaces?.length && `namespaces ${namespaces.join(', ')}`, noFlush && 'cannot flush'].filter(Boolean).join('; ')

function describePlace({ source, nodes = [] }: Key): string {
  const files = `keys file of ${nodes.join(', ')}`
  if (source === 'file') return files
  return nodes.length > 0 ? `cluster, and ${files}` : 'cluster'
}

const LastUse = ({ of }: { of: Key }) => (of.last_used ? <>{describeLastUse(of.last_used, of.created, now.value)}</> : <span class="dim">unknown</span>)

const whatStops: Record<Key['role'], string> = {
  service: 'All nodes reject the backends that use this key, and their event streams end. Users keep their sessions.',
  operator: 'Commands and tools that use this key stop working. Everyone who logged in to the console with it is logged out, and so are you if you did.',
  support: 'Tools that use this key stop working, and everyone who logged in to the console with it is logged out.',
  redis: 'Applications that use this key lose their connections to the Redis port, and cannot open new ones.',
  backup: 'Jobs that use this key can no longer save or download backups.',
}

/** Asks, then revokes a key. For the last operator key, it asks again. `inFiles` is the key under each name that it has in keys files. */
function askToRevoke(key: Key, inFiles: Key[], revoked: () => void, done: () => void): void {
  const name = legible(key.name)
  const revoke = async (force: boolean) => {
    try {
      await revokeKey(key.sha256, force)
    } catch (cause) {
      if (!(cause instanceof Problem && cause.passing)) throw cause
      throw new Error(`${cause.message} To try again, press the button, or run holdfast keys revoke ${key.sha256}.`) // the list may no longer have the key
    }
    revoked()
    return `${name} is revoked. No node accepts it.`
  }
  const last: Question = {
    title: 'Revoke the last operator key?', action: 'Revoke the last operator key', danger: true, done,
    text: (
      <>
        <p>{name} is the last operator key. Without one, operators can log in to the console only through your company’s provider. It is safer to cancel and create another key first.</p>
        <p>Afterwards, only root on the machine of a node can create an operator key:</p>
        <Commands>{'holdfast keys create --role operator --name ops'}</Commands>
      </>
    ),
    act: () => revoke(true),
  }
  confirm({
    title: `Revoke ${name}?`, action: 'Revoke the key', danger: true, done,
    text: (
      <>
        <p>{whatStops[key.role]} A revoked key never becomes valid again.</p>
        <p>Role: {[key.role, describeLimits(key)].filter(Boolean).join('; ')}. Stored in: {describePlace(key)}. Last used: <LastUse of={key} />.</p>
        {inFiles.map((each) => <FilesToClean key={rowKey(each)} of={each} />)}
      </>
    ),
    act: () => revoke(false).catch((cause: unknown) => {
      if (cause instanceof Problem && cause.code === 'change_refused') return last
      throw cause
    }),
  })
}

/** What to do about a revoked key that keys files still have. */
function FilesToClean({ of: { name, nodes = [] } }: { of: Key }) {
  return (
    <>
      <p>The keys file of {nodes.join(', ')} has {legible(name)}. This cluster still rejects the key, but a new cluster would accept it from an old file. After the revocation, remove it on each of these nodes:</p>
      <Commands>{`holdfast keys revoke --keys-file /etc/holdfast/keys.json --name ${quote(name)}`}</Commands>
    </>
  )
}
