// What operators do. The tests share three nodes.
import { readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import type { Node } from '../../../../client/js/testing/cluster'
import type { Timeline } from '../src/api'
import { arrive, ask, cluster, firefox, first, inChromium, logIn, useNodes } from './nodes'
import type { Staff } from './staff'

inChromium('on three real nodes', () => {
  useNodes()

  test('an archive is saved on a node, shows what it contains, and can be downloaded', async () => {
    await logIn('ada', firefox)
    const staff = await arrive('/backups')
    const { page } = staff
    await page.getByText('None yet').waitFor()
    expect(await page.getByRole('link', { name: 'Download' }).count()).toBe(0) // the nodes may encrypt
    await staff.press('Save now')
    await staff.told(/^n\d saved a backup \(/)
    await staff.inspect()
    const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'Download a new, unencrypted backup' }).click()])
    expect(cluster.run(['snapshot', 'inspect', await download.path()])).toMatch(/sessions/)
    await page.getByRole('table', { name: 'Stored backups' }).getByRole('rowheader').getByRole('link').first().click()
    await page.getByText('Complete and undamaged.').waitFor()
    await page.getByText(/holdfast snapshot restore/).waitFor()
    await staff.inspect()
    await staff.open('/backups?node=n1&archive=../other.archive')
    await page.getByRole('alert').waitFor()
    expect(await page.getByText('holdfast snapshot restore').count()).toBe(0)
    await staff.leave(/status of 404/)
  })

  test('a node that encrypts its backups offers only an encrypted download', async () => {
    await ask(first, '/cluster/archives/', { body: { node: 'n3' } })
    await expect.poll(async () => JSON.stringify(await ask(first, '/cluster/archives/'))).toContain('"encrypted":true')
    const staff = await arrive('/backups')
    const [download] = await Promise.all([staff.page.waitForEvent('download'), staff.page.getByRole('link', { name: 'Download' }).click()])
    expect(readFileSync(await download.path(), 'latin1')).toMatch(/^age-encryption\.org/)
    await staff.leave()
  })

  test('links keep the page and move the focus, and a chosen theme stays', async () => {
    const staff = await arrive('/')
    const { page } = staff
    await page.evaluate(() => Object.assign(window, { same: true }))
    for (const title of ['Timeline', 'Audit trail']) {
      await page.getByRole('navigation').getByRole('link', { name: title }).click()
      await staff.sees(title)
      const state = () => page.evaluate(() => [document.activeElement?.textContent, 'same' in window, document.title])
      await expect.poll(state).toEqual([title, true, `${title} · Holdfast`])
    }
    await page.getByRole('row', { name: /ada@example.com|operator/ }).first().waitFor()
    await staff.inspect()
    await page.goBack()
    await staff.sees('Timeline')
    await staff.open('/nowhere')
    await staff.inspect()
    await staff.press(/^Account/)
    await page.getByRole('radio', { name: 'Dark' }).check({ force: true })
    await page.reload()
    expect(await page.evaluate(() => getComputedStyle(document.documentElement).colorScheme)).toBe('dark')
    await staff.leave(/status of 404/)
  })

  test('long names fit in windows of every width', async () => {
    const staff = await arrive('/')
    await staff.page.route(/\/(api|cluster)\//, async (route) => {
      const response = await route.fetch()
      await route.fulfill({ response, body: (await response.text()).replace(/\bn([123])\b/g, 'holdfast-sessions-production-eu-central-1-$1.internal.example.com') })
    })
    await logIn(`a-long-user-id|${'8f14e45fceea167a'.repeat(4)}`, firefox)
    for (const path of ['/', '/backups', '/sessions?tenant=acme']) {
      await staff.open(path)
      for (const width of [300, 768, 960, 1920]) {
        await staff.page.setViewportSize({ width, height: 800 })
        const wider = await staff.page.evaluate(() => Math.max(document.documentElement.scrollWidth - innerWidth, ...[...document.querySelectorAll('table')].map((table) => table.offsetWidth - table.parentElement!.clientWidth)))
        expect([path, width, Math.max(wider, 0)]).toEqual([path, width, 0])
      }
    }
    await staff.page.unrouteAll({ behavior: 'ignoreErrors' }) // requests that still run
    await staff.leave()
  })

  test('an open page stays logged in in the background, and says when it gets no news', async () => {
    const staff = await arrive('/')
    const { page } = staff
    const heading = page.getByRole('heading', { level: 1 })
    await page.clock.install()
    await page.reload()
    await heading.getByText('Healthy.').waitFor()
    await page.evaluate(() => Object.defineProperty(document, 'hidden', { value: true, configurable: true }))
    let renewed = 0
    page.on('response', (response) => void (renewed += Number(response.url().endsWith('/console/me/'))))
    await expect.poll(() => page.clock.runFor(20_000).then(() => renewed)).toBeGreaterThan(3)

    await page.evaluate(() => {
      Reflect.deleteProperty(document, 'hidden')
      document.dispatchEvent(new Event('visibilitychange'))
    })
    await heading.evaluate((h1) => { // as translators do
      const texts = document.createTreeWalker(h1, NodeFilter.SHOW_TEXT)
      const found: Text[] = []
      while (texts.nextNode()) found.push(texts.currentNode as Text)
      for (const text of found) text.replaceWith(Object.assign(document.createElement('font'), { textContent: text.data }))
    })
    await staff.routeForNow('**/cluster/**', () => {}) // no response, and no error
    await page.clock.fastForward('03:00:00') // the laptop sleeps
    await heading.getByText('No response from this node. Last response: 3 h ago.').waitFor()
    expect(await page.getByRole('main').innerText()).not.toMatch(/Healthy|checks passed/)
    await page.unroute('**/cluster/**')
    await heading.getByText('Healthy.').waitFor()
    await staff.leave()
  })

  const row = (page: Page, node: string, text: string) => page.getByRole('table', { name: 'Nodes' }).getByRole('row', { name: new RegExp(`^${node} .*${text}`) }).waitFor()

  /** Changes a session again and again until `done` returns. */
  async function whileWriting(node: Node, token: string, done: () => Promise<unknown>) {
    const end = new AbortController()
    const headers = { Authorization: `Session ${token}`, 'Content-Type': 'application/json', 'User-Agent': firefox }
    const writing = (async () => {
      for (let n = 0; !end.signal.aborted; n++) {
        await fetch(`${node.address}/api/sessions/current/`, { method: 'PATCH', headers, body: JSON.stringify({ n }) })
        await pause(20)
      }
    })()
    await done().finally(() => end.abort())
    await writing
  }

  /** Chooses an action of a node, and confirms it after its effect on the number of voters has been shown. */
  async function change(staff: Staff, node: string, action: string, voters: `Voters ${number} ${number}`) {
    await staff.press(`Actions for ${node}`)
    await staff.press(action)
    const dialog = staff.page.getByRole('dialog', { name: `${action}?` })
    await dialog.getByRole('row', { name: voters }).waitFor()
    if (action.startsWith('Drain')) await staff.inspect()
    const real = staff.sent.filter((request) => /^(POST|DELETE) \S+\/cluster\/(?!\S*dry_run)/.test(request)).length
    await dialog.getByRole('button', { name: action }).click()
    await dialog.waitFor({ state: 'detached' })
    expect(staff.sent.filter((request) => /^(POST|DELETE) \S+\/cluster\/(?!\S*dry_run)/.test(request)).length).toBe(real + 1)
  }

  test('the cluster changes after each dry run: transfer, demote, promote, drain and remove', async () => {
    const staff = await arrive('/')
    const { page } = staff
    await staff.inspect()
    const leader = await cluster.leader()
    const next = cluster.nodes.find((node) => node !== leader && node !== first) as Node
    await change(staff, next.id, `Make ${next.id} the leader`, 'Voters 3 3')
    await row(page, next.id, 'Leader')
    await page.getByRole('listitem').filter({ hasText: `${leader.id} transferred leadership to ${next.id}.` }).first().waitFor()

    const other = cluster.nodes.find((node) => node !== next && node !== first) as Node
    await change(staff, other.id, `Demote ${other.id}`, 'Voters 3 2')
    await row(page, other.id, 'Demoted')
    await change(staff, other.id, `Promote ${other.id}`, 'Voters 2 3')
    await row(page, other.id, 'Voter')

    await change(staff, next.id, `Drain ${next.id}`, 'Voters 3 3')
    await next.ended()
    await row(page, next.id, 'Down')
    await page.getByRole('heading', { name: /was drained or stopped\.$/ }).waitFor()
    expect(await page.getByRole('main').innerText()).not.toMatch(/firewall|n\d at .*refused/)
    next.start()
    await row(page, next.id, 'Voter')

    await change(staff, other.id, `Remove ${other.id}`, 'Voters 3 2')
    await other.ended()
    await page.getByRole('row', { name: new RegExp(`^${other.id} `) }).waitFor({ state: 'detached' })
    await staff.sees(/Losing one more node would stop all writes/)
    other.start()
    await row(page, other.id, 'Voter')
    await staff.sees(/Healthy\. The cluster tolerates one more node failure/)
    await staff.leave()
  })

  test('the timeline has the whole pause after a majority was frozen, even if no election follows', async () => {
    const leader = await cluster.leader()
    const [follower, awake] = cluster.nodes.filter((node) => node !== leader) as [Node, Node]
    const staff = await arrive('/timeline', { at: awake })
    const { token } = await logIn('ada', firefox)
    // Otherwise, chance decides whether the leader stays.
    const changeVotes = (verb: string, ...flags: string[]) => [follower, awake].forEach(({ id }) =>
      cluster.run(['cluster', verb, id, ...flags], { HOLDFAST_ADDR: leader.address, HOLDFAST_KEY: cluster.operator }))
    changeVotes('demote', '--force')
    onTestFinished(() => changeVotes('promote'))
    await whileWriting(awake, token, async () => {
      await Promise.all([leader.freeze(), follower.freeze()])
      await pause(12_000)
      await Promise.all([leader.thaw(), follower.thaw()])
    })
    const event = staff.page.getByRole('listitem').filter({ hasText: /stalled\. Writes paused for [1-5]\d s\./ })
    await event.getByRole('img', { name: 'Failure' }).waitFor()
    await staff.page.getByText(/The longest write pause was [1-5]\d s\.$/).waitFor()
    await staff.inspect()
    expect(staff.sent.filter((request) => /\/cluster\/timeline\/(?!\S*limit=1000)/.test(request))).toEqual([]) // or its filters would miss events
    await staff.leave()
  })

  test('the actions of a node keep their places while it fails', async () => {
    const staff = await arrive('/')
    const { page } = staff
    const other = cluster.nodes[2] as Node
    await staff.press(`Actions for ${other.id}`)
    const remove = page.getByRole('button', { name: `Remove ${other.id}` })
    const before = await remove.boundingBox()
    await other.kill()
    await page.getByText('Down', { exact: true }).waitFor()
    expect(await remove.boundingBox()).toEqual(before)
    await staff.leave(/status of 503/)
  })

  test('the cluster has lost its majority: the console opens, says so, and goes on', async () => {
    const [survivor, ...others] = cluster.nodes as [Node, Node, Node]
    const before = await arrive('/', { at: survivor })
    await before.sees(/Healthy/)
    await Promise.all(others.map((node) => node.kill()))
    await before.sees('No leader. Writes fail; 2 of 3 voters are down: n2, n3.')
    const staff = await arrive('/', { at: survivor })
    await staff.sees('No leader. Writes fail; 2 of 3 voters are down: n2, n3.')
    await row(staff.page, survivor.id, 'Voter Unknown') // it has nobody to compare its data with
    await staff.page.getByText(/checks? passed/).click()
    expect(await staff.page.getByRole('main').innerText()).not.toMatch(/states of|clocks differ/)
    await staff.inspect()
    await staff.open('/timeline')
    await staff.page.getByText("This node can't find a leader, so writes through it fail.").waitFor()
    await staff.page.getByText('There is no leader now.').waitFor()
    await staff.open('/')
    others.forEach((node) => node.start())
    await Promise.all([staff.sees(/Healthy/), before.sees(/Healthy/)])
    await Promise.all([staff, before].map((each) => each.leave(/status of 503/)))
  })

  test('the cluster loses its leader by kill -9 while pages are open, and refuses to lose one more node', async () => {
    const leader = await cluster.leader()
    const survivor = cluster.nodes.find((node) => node !== leader) as Node
    const [overview, live, timeline, onLeader] = await Promise.all([
      arrive('/', { at: survivor }), arrive('/live', { at: survivor }), arrive('/timeline', { at: survivor }), arrive('/', { at: leader }),
    ])
    await Promise.all([row(overview.page, leader.id, 'Leader'), row(onLeader.page, leader.id, 'Leader'), live.sees('Live'), timeline.sees('Timeline')])
    await live.page.getByText(`The leader is ${leader.id}`).waitFor()
    const { token } = await logIn('ada', firefox)

    await leader.kill()
    await onLeader.told(/Not up to date: The node does not respond/)
    await row(overview.page, leader.id, 'Down')
    const next = await cluster.leader()
    await row(overview.page, next.id, 'Leader')
    await overview.sees(`${leader.id} is down. Losing one more node would stop all writes.`)
    await overview.page.getByRole('listitem').filter({ hasText: `${leader.id} is down.` }).getByText('Start it with its data').waitFor()
    await overview.press(`Actions for ${survivor.id}`)
    await overview.press(`Drain ${survivor.id}`)
    await overview.page.getByText(`holdfast cluster drain ${survivor.id} --force`).waitFor()
    expect(await overview.page.getByRole('dialog').getByRole('button').allTextContents()).toEqual(['Close'])
    await overview.press('Close')
    const election = new RegExp(`${next.id} took over from ${leader.id}, which stopped responding\\. Writes paused for [\\d.]+ m?s\\.`)
    await Promise.all([overview, timeline].map(({ page }) => page.getByRole('listitem').filter({ hasText: election }).getByText(/^[\d.]+ m?s pause$/).waitFor()))
    await live.page.getByText(new RegExp(`^The leader is ${next.id}, elected at `)).waitFor()
    await whileWriting(survivor, token, () => expect.poll(() => live.page.getByRole('figure', { name: 'Writes' }).getByRole('definition').innerText()).toMatch(/[1-9]/))
    await Promise.all([live.inspect(), timeline.inspect()])

    // The open page works: it ends a session.
    await overview.page.getByRole('link', { name: 'Sessions', exact: true }).click()
    await overview.page.getByRole('searchbox').fill(token)
    await overview.sees('Firefox on Linux')
    await overview.press('Log out this device')
    await overview.page.getByRole('dialog').getByRole('button', { name: 'Log out this device' }).click()
    await overview.told('ada is logged out on Firefox on Linux.')

    leader.start()
    await row(onLeader.page, next.id, 'Leader') // the page of the node that was dead goes on by itself
    await onLeader.page.getByText('Not up to date').waitFor({ state: 'detached' })
    await Promise.all([overview, live, timeline, onLeader].map((staff) => staff.leave(/ERR_CONNECTION_REFUSED|ERR_CONNECTION_RESET|ERR_EMPTY_RESPONSE|status of (404|409|503)/)))
  })

  test('while both followers are frozen, Live shows no writes, and the timeline names them', async () => {
    const leader = await cluster.leader()
    const followers = cluster.nodes.filter((node) => node !== leader)
    const [live, timeline] = await Promise.all([arrive('/live', { at: leader }), arrive('/timeline', { at: leader })])
    const { token } = await logIn('ada', firefox)
    const { now: before } = await ask<{ now: number }>(leader, '/cluster/figures/')
    const thaw = async () => void (await Promise.all(followers.map((node) => node.thaw())))
    onTestFinished(thaw)
    await Promise.all(followers.map((node) => node.freeze()))
    await expect.poll(() => leader.answers('/readyz')).toBe(false)
    await timeline.page.getByText(`It gets no response from ${followers.map(({ id }) => id).join(', ')}.`).waitFor()

    // Each value is that of the newest point, so the same one must have errors and no writes.
    const failsWithoutWrites = () => live.page.getByRole('figure').evaluateAll((charts) => {
      const [requests, writes] = charts.map((chart) => [...chart.querySelectorAll('dd')].map(({ textContent }) => parseFloat(textContent)))
      return requests![1]! > 0 && writes![0] === 0
    })
    await whileWriting(leader, token, () => expect.poll(failsWithoutWrites).toBe(true))

    await thaw()
    for (const { id } of followers) {
      const named = async () => (await ask<Timeline>(leader, `/cluster/timeline/?since=${new Date(before).toISOString()}`)).events
        .find(({ node, text }) => node === id && /did not respond|was down \d+ times/.test(text))?.text
      await expect.poll(named).toBeDefined()
      await timeline.page.getByText((await named())!).first().waitFor()
    }
    await Promise.all([live, timeline].map((staff) => staff.leave(/status of 503/)))
  })

  // This test is the last one: after a revocation, nodes without a majority reject all keys.
  test('a key is revoked on all nodes, and the last operator key only after a second confirmation', async () => {
    const key = cluster.createKey('operator', 'leaked')
    await cluster.reload()
    const staff = await arrive('/keys')
    const dialog = staff.page.getByRole('dialog')
    await staff.page.getByRole('row', { name: /^leaked operator .*keys file of n1, n2, n3/ }).waitFor()
    await staff.inspect()
    const places = () => staff.page.getByRole('row').evaluateAll((rows) => rows.map((each) => each.getBoundingClientRect().top + scrollY))
    const before = await places()
    await staff.press('Revoke leaked')
    const revoke = dialog.getByRole('button', { name: 'Revoke the key' })
    await staff.page.route('**/cluster/keys/*/', (route) => route.fulfill({ status: 503, contentType: 'application/problem+json', body: '{"code":"outcome_unknown","detail":"The key is revoked, but n3 may accept it."}' }), { times: 1 })
    await revoke.click()
    await dialog.getByText(/n3 may accept it\. To try again, press the button, or run holdfast keys revoke [0-9a-f]{64}\.$/).waitFor()
    await revoke.click()
    await staff.told('leaked is revoked. No node accepts it.')
    await staff.page.getByText(/--keys-file \S+ --name leaked$/).waitFor() // the files still have it
    const statuses = cluster.nodes.map(async ({ address }) => (await fetch(`${address}/cluster/status/`, { headers: { Authorization: `Bearer ${key}` } })).status)
    expect(await Promise.all(statuses)).toEqual([401, 401, 401])
    await staff.page.getByRole('row', { name: /^leaked .* Revoked$/ }).waitFor()
    expect(await places()).toEqual(before)

    await staff.press('Revoke operator')
    await revoke.click()
    await staff.page.getByRole('dialog', { name: 'Revoke the last operator key?' }).getByRole('button', { name: 'Revoke the last operator key' }).click()
    await staff.sees('Log in') // it was the key of this login
    await staff.leave(/status of (401|409|503)/)
  })
})
