// What the tests of a file share: three real nodes, the company where staff log in, and Chromium.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect } from 'vitest'
import { startCluster, type Cluster, type Node } from '../../../../client/js/testing/cluster'
import { findChromium, launch, settled } from '../dev/browser.mjs'
import { Provider } from './provider'
import { Staff } from './staff'

/** PORT=24000 makes the nodes listen on the ports from 24000 on, so that their consoles can be opened, too. */
const port = Number(process.env.PORT ?? 0)

/** Describes tests in Chromium. `make test-console` sets HOLDFAST_TOOLS if Chromium is installed. Then it must be there. */
export const inChromium = describe.skipIf(!findChromium() && process.env.HOLDFAST_TOOLS !== 'required')

export let provider: Provider
export let cluster: Cluster
export let browser: Browser
export let first: Node

/** Starts all this before the tests of a file. Each test begins with three voters. */
export function useNodes(): void {
  const archives = mkdtempSync(join(tmpdir(), 'holdfast-archives-'))
  beforeAll(async () => {
    provider = await Provider.open({ 'ada@example.com': ['platform-team'], 'alice@example.com': ['help-desk'], 'bob@example.com': ['sales'] }, port && port + 20)
    const args = ({ id, console }: { id: string; console: string }) => [
      '--console-addr', console, ...provider.register(`http://${console}`), '--console-operators', 'platform-team', '--console-support', 'help-desk',
      '--writable-keys', 'n', '--snapshot-dir', join(archives, id), '--when-removed', 'rejoin', '--stable-time', '500ms', '--webhook-allow', '127.0.0.0/8',
      ...(id === 'n3' ? ['--snapshot-encrypt-to', 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'] : []),
    ]
    ;[cluster, browser] = await Promise.all([startCluster({ args, port }), launch()])
    first = cluster.nodes[0] as Node
  })
  beforeEach(allVote)
  // Tests close their browsers. After a failure, the folder screenshots shows what was left.
  afterEach(async ({ task }) => {
    const pages = browser.contexts().flatMap((context) => context.pages())
    await Promise.all(pages.map((page, i) => page.screenshot({ path: `screenshots/${task.name.replace(/\W+/g, '-')}-${i + 1}.png` })))
    await Promise.all(browser.contexts().map((context) => context.close()))
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.stop()
    provider?.close()
    rmSync(archives, { recursive: true, force: true })
  })
}

/** Sends a request with a key, as a backend or a script does. */
export async function ask<Answer>(node: Node, path: string, { key = cluster.operator, headers = {}, body }: { key?: string; headers?: object; body?: object } = {}): Promise<Answer> {
  const answer = await fetch(node.address + path, {
    method: body ? 'POST' : 'GET', headers: { Authorization: `Bearer ${key}`, 'Content-Type': 'application/json', ...headers }, body: body && JSON.stringify(body),
  })
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`)
  return answer.json() as Promise<Answer>
}

/** Starts the nodes that a failed test has left dead, and waits until all three serve and vote, with every feature. */
export async function allVote() {
  cluster.nodes.filter((node) => !node.running).forEach((node) => node.start())
  await Promise.all(cluster.nodes.map((node) => node.ready()))
  await expect.poll(async () => {
    type Status = { feature_level: number; members: { voter: boolean; state: string; feature_level: number }[] }
    const { members, feature_level: level } = await ask<Status>(first, '/cluster/status/')
    return members.filter(({ voter, state, feature_level: known }) => voter && state !== 'down' && known === level).length
  }).toBe(3)
}

/** Opens a page as somebody who has logged in with a key, and waits until it has its data. */
export async function arrive(path: string, { at = first, key = cluster.operator } = {}): Promise<Staff> {
  const staff = await Staff.arrive(browser, at.console)
  await staff.page.goto(`${at.console}/login?next=${encodeURIComponent(path)}`)
  await staff.loginWith(key)
  await staff.page.waitForURL(at.console + path)
  await settled(staff.page)
  return staff
}

/** Opens the console as a person who logs in at the company's provider. */
export async function arriveFromCompany(email: string): Promise<Staff> {
  const staff = await Staff.arrive(browser, first.console, [provider.issuer])
  await staff.page.goto(first.console)
  await staff.page.getByRole('link', { name: `Log in with ${new URL(provider.issuer).host}` }).click()
  await staff.page.getByRole('link', { name: email }).click()
  return staff
}

export const firefox = 'Mozilla/5.0 (X11; Linux x86_64; rv:150.0) Gecko/20100101 Firefox/150.0'
export const iPhone = 'Mozilla/5.0 (iPhone; CPU iPhone OS 20_1 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/20.1 Mobile/15E148 Safari/604.1'

/** Logs a user of the application in on a device. */
export async function logIn(user: string, agent: string, data = {}, address = '203.0.113.7') {
  const headers = { 'Holdfast-Client-User-Agent': agent, 'Holdfast-Client-IP': address }
  return ask<{ token: string; session: { id: string } }>(first, '/api/sessions/create/', {
    key: cluster.service, headers, body: { user_id: user, tenant_id: 'acme', data, auth: { method: 'password', amr: ['pwd'] } },
  })
}

/** Returns which nodes accept a session's token. */
export async function acceptedBy(token: string): Promise<string[]> {
  const accept = async (node: Node) => (await fetch(`${node.address}/api/sessions/current/`, { headers: { Authorization: `Session ${token}` } })).ok
  const accepted = await Promise.all(cluster.nodes.map(accept))
  return cluster.nodes.filter((_, i) => accepted[i]).map(({ id }) => id)
}
