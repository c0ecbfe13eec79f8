// What the pages about backups and the audit trail say after something has happened.
import { readFileSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Archive, Archives } from '../src/pages/backups-api'
import { arrive, ask, cluster, firefox, first, inChromium, logIn, useNodes } from './nodes'

/** Has a node write a backup, and returns the backup with its file and its page. */
async function saveOn(node: string): Promise<Archive & { file: string; page: string }> {
  const list = () => ask<Archives>(first, '/cluster/archives/')
  await ask(first, '/cluster/archives/', { body: { node } })
  await expect.poll(async () => (await list()).nodes.some(({ running }) => running)).toBe(false)
  const { archives, nodes } = await list()
  const archive = archives.find((each) => each.node === node) as Archive
  const file = join(nodes.find((each) => each.node === node)?.dir ?? '', archive.name)
  return { ...archive, file, page: `/backups?node=${node}&archive=${archive.name}` }
}

inChromium('on three real nodes', () => {
  useNodes()

  test.each([['n2', 'unencrypted'], ['n3', 'encrypted']])('a backup on %s is offered, as %s, once it is verified', async (node, kind) => {
    const archive = await saveOn(node)
    const staff = await arrive('/backups')
    const { page } = staff
    let verify = () => {}
    const allowed = new Promise<void>((resolve) => (verify = resolve))
    await page.route(`**/${archive.name}/`, (route) => allowed.then(() => route.continue()))
    await page.goto(staff.home + archive.page)
    await page.getByText(archive.file).first().waitFor()
    expect(await page.getByText(/snapshot restore|Download this/).count()).toBe(0)
    verify()
    const link = page.getByRole('link', { name: `Download this ${kind} backup` })
    const [download] = await Promise.all([page.waitForEvent('download'), link.click()])
    expect(readFileSync(await download.path())).toEqual(readFileSync(archive.file))
    await staff.inspect()
    await staff.leave()
  })

  test('the page says nothing about the backups of a node that is down', async () => {
    const staff = await arrive('/')
    const nodes = [{ node: 'n1' }, { node: 'n2', error: 'does not respond' }]
    await staff.page.route('**/cluster/archives/', (route) => route.fulfill({ json: { archives: [], nodes } }))
    await staff.open('/backups')
    await staff.page.getByText('No node that responds writes backups.').waitFor()
    await staff.leave()
  })

  test('a damaged backup is a warning, and no download, until a newer one exists', async () => {
    const older = await saveOn('n3')
    let archive = older
    await expect.poll(async () => (archive = await saveOn('n3')).at > older.at, { interval: 1_000 }).toBe(true)
    truncateSync(archive.file, 100)
    const staff = await arrive('/backups')
    const { page } = staff
    await staff.open(archive.page)
    await page.getByText('This backup can’t be restored. Its file is damaged. Choose another backup, and check the disk of n3.').waitFor()
    expect(await page.getByText(/snapshot restore|Download this/).count()).toBe(0)
    await page.getByRole('link', { name: 'All backups' }).click()
    const newest = page.getByRole('region', { name: 'Newest backup' })
    await newest.getByText('The newest backup, on n3, is damaged.').waitFor()
    expect(await page.getByRole('row', { name: /damaged/ }).count()).toBe(1)
    expect(await page.locator(`a[download][href*="${archive.name}"]`).count()).toBe(0)
    await staff.inspect()
    await staff.open('/')
    const { archives } = await ask<Archives>(first, '/cluster/archives/')
    const usable = archives.find(({ damaged }) => !damaged) as Archive
    await page.getByRole('link', { name: /^Last backup/ }).locator(`time[datetime^="${usable.at.slice(0, -1)}"]`).waitFor()
    await staff.open('/backups')
    // Names have the time in seconds, and a backup of the same second isn't newer.
    await expect.poll(async () => (await saveOn('n1')).at > archive.at).toBe(true)
    await newest.getByText('The newest backup is on n1.').waitFor()
    await staff.leave()
  })

  test.each(['n2', 'n3'])('a backup on %s that is damaged after its verification fails to download, and is marked', async (node) => {
    const archive = await saveOn(node)
    const staff = await arrive('/backups')
    const { page } = staff
    await staff.open(archive.page)
    const link = page.getByRole('link', { name: 'Download this' })
    await link.waitFor()
    truncateSync(archive.file, 100)
    const [download] = await Promise.all([page.waitForEvent('download'), link.click()])
    expect(await download.failure()).not.toBeNull()
    const { archives } = await ask<Archives>(first, '/cluster/archives/')
    expect(archives.find((each) => each.node === node && each.name === archive.name)?.damaged).toBe(true)
    await page.getByText('This backup can’t be restored. Its file is damaged.').waitFor()
    await staff.leave()
  })

  test('the audit trail finds the logout of a device by its user', async () => {
    const { session } = await logIn('grace', firefox)
    const staff = await arrive(`/sessions/${session.id}`)
    const { page } = staff
    await staff.press('Log out this device')
    await page.getByRole('dialog').getByRole('button', { name: 'Log out this device' }).click()
    await staff.told(/is logged out/)
    await staff.open('/audit')
    await page.getByLabel('Filter').fill('grace')
    const row = page.getByRole('row', { name: /Ended a session/ })
    expect(await row.getByRole('link', { name: 'grace' }).getAttribute('href')).toBe('/sessions?user=grace&tenant=acme')
    await staff.inspect()
    await staff.leave(/status of 404/)
    const printed = cluster.run(['audit', '--target', 'grace', '--addr', first.address], { HOLDFAST_KEY: cluster.operator })
    expect(printed).toContain(session.id)
  })
})
