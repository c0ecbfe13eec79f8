// Two apps with tenant keys, and one without, use the same user IDs for different people.
import { beforeAll, expect, test } from 'vitest'
import { acceptedBy, arrive, ask, cluster, firefox, first, inChromium, useNodes } from './nodes'

inChromium('people who share a user ID', () => {
  useNodes()

  const keys = { lists: '', shop: '', support: '' }
  beforeAll(async () => {
    const create = (name: string, ...flags: string[]) =>
      cluster.run(['keys', 'create', '--name', name, ...flags], { HOLDFAST_ADDR: first.address, HOLDFAST_KEY: cluster.operator }).trim()
    for (const tenant of ['lists', 'shop'] as const) keys[tenant] = create(tenant, '--role', 'service', '--tenant', tenant, '--namespaces', tenant, '--same-app-as', 'service')
    keys.support = create('alice', '--role', 'support')
  })

  /** Logs in dee of lists, zoe of shop, and max of a tenant without a key. */
  async function logInThree(user: string) {
    const logIn = (key: string, name: string, tenant?: string) => ask<{ token: string; session: { id: string } }>(first, '/api/sessions/create/', {
      key, headers: { 'Holdfast-Client-User-Agent': firefox }, body: { user_id: user, tenant_id: tenant, name, email: `${name}.${user}@example.org` },
    })
    return { dee: await logIn(keys.lists, 'dee'), zoe: await logIn(keys.shop, 'zoe'), max: await logIn(cluster.service, 'max', 'acme') }
  }

  const live = (logins: Record<string, { token: string }>) =>
    Promise.all(Object.entries(logins).map(async ([name, { token }]) => ((await acceptedBy(token)).length > 0 ? [name] : []))).then((names) => names.flat())

  test('a search result opens one person, whose page, export, and logout cover nobody else', async () => {
    const logins = await logInThree('4')
    const staff = await arrive('/sessions?q=dee.4%40example.org', { key: keys.support })
    const { page } = staff
    await page.getByRole('link', { name: 'dee', exact: true }).click()
    await page.getByRole('table', { name: 'Sessions of dee (4, tenant lists)' }).getByRole('cell', { name: 'lists', exact: true }).waitFor()
    await expect.poll(() => page.locator('.history-text').allInnerTexts()).toEqual(['Logged in Live'])
    expect((await staff.exported()).slice(1)).toEqual([expect.stringMatching(/^4,lists,.*,dee,dee\.4@example\.org$/)])
    await staff.inspect()
    await staff.press('Log out everywhere')
    await page.getByRole('dialog').getByText('This covers only the tenant lists.').waitFor()
    await page.getByRole('dialog').getByRole('button', { name: 'Log out everywhere' }).click()
    await staff.told('Ended 1 session of dee (4, tenant lists).')
    expect(await live(logins)).toEqual(['zoe', 'max'])
    await page.getByText('Logged out on one, several, or all devices with the key “alice”').waitFor()

    // Her ended session doesn't borrow the name of somebody who is still logged in.
    await page.getByRole('link', { name: 'Firefox on Linux' }).first().click()
    await page.getByRole('link', { name: '4 (tenant lists)' }).click()
    await page.getByText('This person has no live session.').waitFor()

    await staff.open(`/sessions/${logins.max.session.id}`)
    expect(await page.getByRole('link', { name: 'max (4, tenant acme)' }).getAttribute('href')).toBe('/sessions?user=4&tenant=')
    await staff.press('Log out everywhere')
    await page.getByRole('dialog').getByRole('button', { name: 'Log out everywhere' }).click()
    await staff.told('Ended 1 session of max (4, tenant acme).')
    expect(await live(logins)).toEqual(['zoe'])
    await staff.leave(/status of 404/)

    // Her key is named alice. The column also shows her role.
    const operator = await arrive('/audit')
    expect(await operator.exportedName()).toBe('holdfast-audit')
    await operator.page.getByLabel('Filter').fill('support everywhere')
    await expect.poll(() => operator.page.getByRole('cell', { name: 'alice support' }).count()).toBe(2)
    expect(await operator.exportedName()).toBe('holdfast-audit-matching-support-everywhere')
    await operator.leave()
  })

  test('an address names a person, or lets the reader choose', async () => {
    await logInThree('5')
    await ask(first, '/api/sessions/create/', { key: cluster.service, body: { user_id: '6', name: 'kim' } })
    const staff = await arrive('/sessions', { key: keys.support })
    const { page } = staff
    for (const query of ['q=5', 'user=5']) {
      await staff.open(`/sessions?${query}`)
      const links = () => page.getByRole('table', { name: 'Users' }).getByRole('link').evaluateAll((all) => all.map((link) => `${link.textContent} ${link.getAttribute('href')}`).sort())
      await expect.poll(links).toEqual(['dee /sessions?user=5&tenant=lists', 'max /sessions?user=5&tenant=', 'zoe /sessions?user=5&tenant=shop'])
      expect(await page.getByRole('table').innerText()).not.toContain('· no tenant')
    }
    await staff.inspect()
    for (const [query, name] of [
      ['user=5&tenant=shop', 'zoe (5, tenant shop)'],
      ['user=5&tenant=', 'max (5, tenant acme)'],
      ['user=5&tenant=acme', 'max (5, tenant acme)'],
      ['user=6', 'kim (6, no tenant key)'],
      ['user=6&tenant=shop', '6 (tenant shop)'],
    ]) {
      await staff.open(`/sessions?${query}`)
      await page.getByRole('heading', { name, exact: true }).waitFor()
    }
    await staff.leave()
  })

  test('only the owner of items is told about them, with a command that spares the others', async () => {
    await logInThree('7')
    await ask(first, '/api/items/shop/', { key: keys.shop, body: { items: [{ key: 'k', ttl: 600, owner: '7' }] } })
    const staff = await arrive('/sessions?user=7&tenant=shop', { key: keys.support })
    await staff.page.getByText('revoke-user USER --tenant-id TENANT --namespaces').waitFor()
    await staff.open('/sessions?user=7&tenant=lists')
    await staff.page.getByText('1 live session').waitFor()
    expect(await staff.page.getByText('items in').count()).toBe(0)

    // The first app's key has no limit, so the items in shop may be max's or zoe's.
    await staff.open('/sessions?user=7&tenant=')
    await staff.page.getByText('revoke-user USER --no-tenant-key --namespaces').waitFor()
    await staff.page.getByText('The items in shop may be somebody else’s').waitFor()
    await staff.leave()
  })

  test('a webhook’s failed event links to its person', async () => {
    const { id } = await ask<{ id: string }>(first, '/cluster/webhooks/', { body: { url: `${first.address}/hook`, tenant_id: 'unused' } })
    const staff = await arrive('/sessions')
    const event = { type: 'session.created', user_id: 'ann', failed_at: new Date().toISOString(), attempts: 20, problem: 'status 500' }
    const events = ['shop', null, undefined].map((tenant, i) => ({ ...event, event_id: `${i}-0`, tenant_id: tenant }))
    await staff.page.route('**/failed/', (route) => route.fulfill({ json: { events } })) // a node gives up only after a day
    await staff.open(`/webhooks/${id}`)
    const addresses = () => staff.page.getByRole('link', { name: 'ann' }).evaluateAll((links) => links.map((link) => link.getAttribute('href')).sort())
    await expect.poll(addresses).toEqual(['/sessions?user=ann', '/sessions?user=ann&tenant=', '/sessions?user=ann&tenant=shop'])
    await staff.leave()
  })

  test('a page from before the first tenant key logs nobody out', async () => {
    const logins = await logInThree('8')
    const staff = await arrive('/sessions', { key: keys.support })
    const { page } = staff
    await page.route('**/api/sessions/by-id/**', (route) => route.fulfill({ json: { session: logins.max.session } }))
    await staff.open(`/sessions/${logins.max.session.id}`)
    await staff.press('Log out everywhere')
    await page.getByRole('dialog').getByText('Several people have this user ID.').waitFor()
    expect(await live(logins)).toEqual(['dee', 'zoe', 'max'])
    await staff.leave()
  })
})
