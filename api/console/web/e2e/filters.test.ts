// A filter returns what it names, an export says what it has, and nothing moves under a finger.
import type { Locator } from 'playwright-core'
import { beforeAll, expect, test } from 'vitest'
import { acceptedBy, arrive, ask, cluster, firefox, first, inChromium, iPhone, logIn, useNodes } from './nodes'
import type { Staff } from './staff'

const chrome = 'Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/150.0.0.0 Safari/537.36'

const run = (...line: string[]): string => cluster.run(line, { HOLDFAST_ADDR: first.address, HOLDFAST_KEY: cluster.operator }).trim()

/** Returns a column of the exported file. The columns before it must have no commas. */
const exportedColumn = async (staff: Staff, column: number) => (await staff.exported()).slice(1).map((line) => line.split(',')[column])

async function middleOf(element: Locator): Promise<[x: number, y: number]> {
  const box = await element.boundingBox()
  if (!box) throw new Error('the element is hidden')
  return [box.x + box.width / 2, box.y + box.height / 2]
}

inChromium('filters on three real nodes', () => {
  useNodes()

  beforeAll(() => {
    run('keys', 'create', '--name', 'shop', '--role', 'service', '--tenant', 'shop', '--namespaces', 'shop', '--same-app-as', 'service')
  })

  test('the audit trail shows and exports one ID, or one person', async () => {
    // The operator's key records each login. Only the tenant shop has a key.
    for (const [user, tenant] of [['4', 'shop'], ['4', 'acme'], ['44', 'shop'], ['14', 'acme']]) {
      const { token, session } = await ask<{ token: string; session: { id: string } }>(first, '/api/sessions/create/', { body: { user_id: user, tenant_id: tenant } })
      await expect.poll(() => acceptedBy(token)).toHaveLength(3) // or the entry may lack the user
      run('sessions', 'revoke', session.id)
    }
    await ask(first, '/api/sessions/invalidate-all/', { body: { user_id: '4', tenant_has_key: false } })
    await ask(first, '/api/sessions/invalidate-all/', { body: { user_id: '4' } })
    await ask(first, '/cluster/sessions/revoke-all/', { body: { tenant_id: '4' } })
    const staff = await arrive('/audit')
    const { page } = staff
    for (const [filter, count] of [['4', 7], ['user: 4', 6], ['user: 4 tenant: shop', 2], ['44,', 2]] as const) {
      await page.getByLabel('Filter').fill(filter)
      expect(await staff.exported(), filter).toHaveLength(1 + count)
    }

    await staff.open('/sessions?user=4&tenant=shop')
    await page.getByRole('main').getByRole('link', { name: 'Audit trail' }).click()
    await page.getByText('including 1 without a tenant').waitFor()
    expect(await exportedColumn(staff, 1)).toEqual(['user.logout', 'session.end', 'session.create'])
    expect(await page.getByRole('table').innerText()).not.toContain('acme')
    await staff.inspect()

    await staff.open('/sessions?user=4&tenant=acme')
    await page.getByRole('main').getByRole('link', { name: 'Audit trail' }).click()
    expect(await exportedColumn(staff, 1)).toEqual(['user.logout', 'user.logout', 'session.end', 'session.create'])
    expect(await page.getByRole('table').innerText()).not.toContain('shop')

    // An older node doesn't say which tenants have keys.
    const { entries } = await ask<{ entries: object[] }>(first, '/api/audit/?target=4')
    await staff.routeForNow('**/api/audit/*', (route) => route.fulfill({ json: { entries } }), { times: 1 })
    await staff.press('Refresh')
    await page.getByText('didn’t say which tenants have keys').waitFor()
    expect(await exportedColumn(staff, 1)).toEqual(['user.logout', 'user.logout'])

    await page.getByRole('link', { name: 'Show all entries' }).click()
    await page.getByRole('link', { name: '44', exact: true }).first().waitFor()
    await staff.leave()
  })

  test('the audit trail says which users an erasure has skipped', async () => {
    for (const user_id of ['kim', 'lee']) {
      for (const tenant_id of ['shop', 'acme']) await ask(first, '/api/sessions/create/', { body: { user_id, tenant_id } })
    }
    await ask(first, '/cluster/users/erase/', { body: { user_ids: ['kim', 'lee', 'max'] } })
    const staff = await arrive('/audit')
    await staff.page.getByLabel('Filter').fill('user.erase')
    const rows = (await staff.exported()).slice(1).map((line) => line.split(','))
    expect(rows).toHaveLength(3)
    expect(rows.filter((row) => row[7]).map((row) => row[2]).sort()).toEqual(['kim', 'lee'])
    await staff.leave()
  })

  test('a device has one name in the list, the filter, the export, and the command', async () => {
    for (const agent of [iPhone, chrome, `${chrome} Edg/150.0.0.0`, 'curl/8.5.0', '']) await logIn('dana', agent)
    const staff = await arrive('/sessions')
    for (const [device, name] of [['Safari', 'Safari on iPhone'], ['Chrome', 'Chrome on Windows'], ['curl/8', 'curl'], ['unknown', 'Unknown device']] as const) {
      await staff.open(`/sessions?user=dana&device=${device}`)
      await staff.page.getByRole('table').waitFor()
      expect(await staff.page.getByRole('rowheader').allInnerTexts()).toEqual([name])
      expect(await exportedColumn(staff, 2)).toEqual([name])
    }
    expect(await staff.exportedName()).toBe('sessions-dana-device-unknown')
    expect(run('sessions', 'list', 'dana', '--device', 'Safari').split('\n').slice(1)).toEqual([expect.stringContaining('Safari on iPhone')])
    await staff.leave()
  })

  test('an export says which sessions it has', async () => {
    await Promise.all([1, 2, 3].map(() => logIn('eve', firefox)))
    const staff = await arrive('/sessions?user=eve')
    await staff.page.getByRole('checkbox').first().check()
    expect(await staff.page.getByRole('button', { name: /^Export/ }).innerText()).toBe('Export 1 session')
    expect(await staff.exported()).toHaveLength(2)
    await staff.told('Exported 1 session.')
    expect(await staff.exportedName()).toBe('sessions-eve-selected')
    await staff.leave()
  })

  test('an address from a sentence or a list finds its owner first', async () => {
    for (const name of ['ann', 'joann']) await ask(first, '/api/sessions/create/', { key: cluster.service, body: { user_id: `id-${name}`, email: `${name}@example.com` } })
    const staff = await arrive('/sessions')
    for (const text of ['ann@example.com,', 'ann@example.com.', 'Ann <ann@example.com>;']) {
      await staff.open(`/sessions?q=${encodeURIComponent(text)}`)
      await staff.page.locator('.matches').waitFor()
      await staff.page.locator('.loading').waitFor({ state: 'detached' })
      expect(await staff.page.getByRole('rowheader').getByRole('link').allInnerTexts(), text).toEqual(['ann@example.com', 'joann@example.com'])
    }
    await staff.leave()
  })

  test.each([{ width: 360, height: 640 }, { width: 1024, height: 768 }])('buttons keep their places in a list that is $width pixels wide', async (size) => {
    const user = `finn-${size.width}`
    const oldest = await logIn(user, iPhone)
    for (const agent of [chrome, firefox, firefox]) await logIn(user, agent)
    const staff = await arrive('/sessions')
    const { page } = staff
    await page.clock.install()
    await page.setViewportSize(size)
    await staff.open(`/sessions?user=${user}`)
    await page.getByRole('table').waitFor()
    const places = () => page.locator('.section-head .button, .list-head .button, tbody tr').evaluateAll((all) =>
      all.map((element) => element.getBoundingClientRect()).map(({ x, y }) => [Math.round(x), Math.round(y)]))
    const before = await places()
    const row = (name: string) => page.getByRole('table').getByRole('row', { name }).first()

    await row('Firefox').getByRole('checkbox').check()
    expect(await places(), 'one is ticked').toEqual(before)
    await staff.press('Select all')
    expect(await places(), 'all are ticked').toEqual(before)

    await row('Firefox').getByRole('button').click()
    await page.getByRole('dialog').getByRole('button', { name: 'Log out this device' }).click()
    await page.getByRole('listitem').getByText('with the key').waitFor()
    await page.getByText('3 live sessions').waitFor()
    expect(await places(), 'one has ended').toEqual(before)
    await row('Firefox').getByText('Ended').waitFor()
    await page.getByRole('button', { name: 'End 3 sessions' }).waitFor()

    // The console takes a jump of the clock for a return to the tab, but this reader has stayed.
    await page.evaluate(() => addEventListener('visibilitychange', (event) => event.stopPropagation(), { capture: true, once: true }))
    await page.clock.fastForward('06:00')
    await page.getByText('May be out of date.').waitFor()
    expect(await places(), 'the list is old').toEqual(before)

    await logIn(user, 'curl/8.5.0')
    run('sessions', 'revoke', oldest.session.id)
    await expect.poll(() => acceptedBy(oldest.token)).toEqual([])
    await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')))
    await page.getByText('The list has changed.').waitFor()
    await row('iPhone').getByText('Ended').waitFor()
    expect(await places(), 'the reader is back').toEqual(before)
    await staff.inspect()

    await staff.press('Refresh')
    await expect.poll(() => page.getByRole('rowheader').allInnerTexts()).toEqual(['curl', 'Firefox on Linux', 'Chrome on Windows'])
    await staff.leave()
  })

  test('a session that new logins push off the page isn’t called ended', async () => {
    await Promise.all(Array.from({ length: 100 }, () => logIn('hal', firefox)))
    const staff = await arrive('/sessions?user=hal')
    const { page } = staff
    await page.getByRole('table').getByRole('button').first().click()
    await Promise.all([1, 2, 3].map(() => logIn('hal', iPhone)))
    await page.getByRole('dialog').getByRole('button', { name: 'Log out this device' }).click()
    await page.getByText('The list has changed.').waitFor()
    expect(await page.getByRole('button', { name: 'Ended' }).count()).toBe(1)
    await staff.leave()
  })

  test('a slow double tap confirms nothing', async () => {
    const logins = await Promise.all(Array.from({ length: 12 }, () => logIn('gus', firefox)))
    const staff = await arrive('/sessions?user=gus')
    const { page } = staff
    await page.setViewportSize({ width: 390, height: 844 })
    const dialog = page.getByRole('dialog')
    const confirm = dialog.getByRole('button', { name: 'Log out this device' })
    const tapTwice = async (x: number, y: number, action: Locator) => {
      await page.mouse.click(x, y)
      await action.evaluate((element) => element.addEventListener('click', () => (document.body.dataset.confirmed = 'yes')))
      await page.mouse.click(x, y)
      expect(await page.locator('body').getAttribute('data-confirmed')).toBeNull()
      await staff.press('Cancel')
    }
    const button = page.getByRole('table').getByRole('button').nth(5)
    await button.click()
    const [, height] = await middleOf(confirm)
    await staff.press('Cancel')

    // Scroll the row's button to where the dialog's was.
    await page.evaluate((by) => scrollBy(0, by), (await middleOf(button))[1] - height)
    const [x, y] = await middleOf(button)
    await tapTwice(x - 10, y, confirm)

    // The last question takes the place of the first, and on this phone so would its button.
    await page.setViewportSize({ width: 430, height: 800 })
    await staff.open('/sessions')
    await staff.press('Log everyone out')
    await tapTwice(...await middleOf(dialog.getByRole('button', { name: 'Count the sessions' })), dialog.getByRole('button', { name: 'Log them out' }))
    expect(await Promise.all(logins.map(({ token }) => acceptedBy(token)))).not.toContainEqual([])
    await staff.leave()
  })
})
