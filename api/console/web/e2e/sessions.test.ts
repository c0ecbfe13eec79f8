// What support staff do with sessions. The tests share three nodes.
import { expect, test } from 'vitest'
import { acceptedBy, arrive, arriveFromCompany, ask, cluster, firefox, first, inChromium, iPhone, logIn, useNodes } from './nodes'

inChromium('sessions on three real nodes', () => {
  useNodes()

  test('support staff find and end them, and never see data', async () => {
    const secret = 'the-cart-of-sam'
    const { token, session: { id } } = await logIn('sam', firefox, { cart: secret })
    const staff = await arriveFromCompany('alice@example.com')
    await staff.sees('Sessions')
    expect(await staff.page.getByRole('navigation', { name: 'Pages' }).getByRole('link').allInnerTexts()).toEqual(['Sessions'])
    for (const path of ['/', '/timeline', '/live', '/backups', '/audit', '/webhooks', '/keys']) {
      await staff.open(path)
      await staff.page.getByText('This page needs the role “operator”.').waitFor()
    }
    await staff.open('/sessions?user=sam')
    await staff.page.getByRole('link', { name: 'Firefox on Linux' }).first().click()
    await staff.sees('Firefox on Linux')
    await staff.page.getByText('203.0.113.7').first().waitFor()
    // Somebody who opens the browser's tools gets no more.
    const refused = await staff.page.evaluate(async (session) => Promise.all([
      fetch('/cluster/status/'), fetch('/cluster/archives/'), fetch('/cluster/webhooks/'), fetch('/cluster/keys/'), fetch('/api/audit/'), fetch('/api/sessions/create/', { method: 'POST', body: '{"user_id":"sam"}' }),
      fetch(`/api/sessions/by-id/${session}/`, { method: 'PATCH', body: '{}' }),
    ].map(async (answer) => (await answer).status)), id)
    expect(refused).toEqual([403, 403, 403, 403, 403, 403, 403])
    await staff.press('Log out this device')
    await staff.page.getByRole('dialog').getByRole('button', { name: 'Log out this device' }).click()
    await staff.told('sam is logged out on Firefox on Linux.')
    await expect.poll(() => acceptedBy(token)).toEqual([])
    const { entries } = await ask<{ entries: object[] }>(first, '/api/audit/?action=session.end')
    expect(entries).toContainEqual(expect.objectContaining({ actor: expect.objectContaining({ user_id: 'alice@example.com', role: 'support' }), target: id }))

    const answers = await staff.received()
    expect(answers.filter((text) => text.includes('"user_id":"sam"'))).not.toEqual([])
    expect(answers.filter((text) => text.includes(secret) || /"data":\{"/.test(text))).toEqual([])
    await staff.leave(/status of 40[34]/)
  })

  test('a user who owns items isn’t called logged out', async () => {
    await ask(first, '/api/items/express-session/', { key: cluster.service, body: { items: [{ key: 'k', ttl: 600, owner: 'noor' }] } })
    const staff = await arriveFromCompany('alice@example.com')
    await staff.open('/sessions?user=noor')
    await staff.page.getByText('They own items in express-session.').waitFor()
    expect(await staff.page.getByText('has no live session').count()).toBe(0)
    await staff.leave()
  })

  test('are found in one box by email address and name, and show whose they are', async () => {
    for (const body of [{ user_id: '7f3a9c1e', name: 'Kim Lee', tenant_id: 'acme' }, { user_id: '0b5d22aa', name: 'Kim Lee (7f3a9c1e)', tenant_id: 'globex' }]) {
      await ask(first, '/api/sessions/create/', { key: cluster.service, body: { ...body, app: 'wiki', email: 'kim@example.com' } })
    }
    const [kim, impostor] = ['Kim Lee (7f3a9c1e, tenant acme)', 'Kim Lee [7f3a9c1e] (0b5d22aa, tenant globex)']
    const staff = await arrive('/sessions?email=Kim@example.com')
    const { page } = staff
    await page.getByRole('table', { name: 'Sessions of Kim@example.com' }).getByRole('cell').filter({ hasText: impostor }).waitFor()
    const found = page.getByRole('table', { name: 'Users' }).getByRole('rowheader')
    for (const text of ['Kim <KIM@example.com>', 'lee', '7f3a9c1e']) {
      await page.getByRole('searchbox').fill(text)
      await page.keyboard.press('Enter')
      await page.getByRole('heading', { name: `Matches for “${text}”` }).waitFor()
      await expect.poll(async () => (await found.allTextContents()).sort()).toEqual([kim, impostor].map((name) => `${name}kim@example.com`))
    }
    await staff.inspect()

    await found.getByRole('link', { name: 'Kim Lee', exact: true }).click()
    await staff.press('Log out everywhere')
    await page.getByRole('dialog', { name: `Log out ${kim} everywhere?` }).getByRole('button', { name: 'Log out everywhere' }).click()
    await staff.told(`Ended 1 session of ${kim}.`)
    await page.getByText('Logged out everywhere, or on all other devices, with the key “operator”').waitFor()
    await page.getByRole('heading', { name: kim }).waitFor()
    await staff.leave()
  })

  test('“Find” and “Filter” search again, without another step in the browser’s history', async () => {
    const staff = await arrive('/sessions?q=hana')
    const { page } = staff
    const steps = () => page.evaluate(() => history.length)
    await page.getByText('No live session has this name').waitFor()
    const before = await steps()
    await logIn('dev|hana', firefox)
    await staff.press('Find')
    await page.getByRole('link', { name: 'dev|hana' }).waitFor()
    expect(await steps()).toBe(before)

    await staff.open('/sessions?device=Safari+on+iPhone&address=192.0.2.77')
    await page.getByText('No session matches the filter.').waitFor()
    await logIn('dev|hana', iPhone, {}, '192.0.2.77')
    await staff.press('Filter')
    await page.getByRole('link', { name: 'Safari on iPhone' }).waitFor()
    await staff.leave()
  })

  test('an exact address comes first, even from a later page', async () => {
    for (const body of [{ user_id: 'a1', email: 'Ann@example.com' }, { user_id: 'a2', email: 'joann@example.com' }, { user_id: 'a3', name: 'ann@example.com' }]) {
      await ask(first, '/api/sessions/create/', { key: cluster.service, body })
    }
    const staff = await arrive('/sessions')
    await staff.page.route(/search=/, (route) => route.continue({ url: route.request().url().replace('limit=200', 'limit=1') }))
    await staff.open('/sessions?q=ann@example.com')
    await expect.poll(() => staff.page.getByRole('rowheader').allTextContents()).toEqual(['Ann@example.com (a1)', 'ann@example.com (a3)', 'joann@example.com (a2)'])
    expect(await staff.page.getByText('only similar').count()).toBe(0)
    await staff.leave()
  })

  test('a search shows no time for a migrated login, and knows that it is live', async () => {
    const headers = { Authorization: `Bearer ${cluster.service}`, 'Holdfast-Owner': 'moved-mia', 'Holdfast-Ttl': '600' }
    await fetch(`${first.address}/api/items/old/mia/`, { method: 'PUT', headers, body: 'login' })
    await fetch(`${first.address}/api/items/old/mia/link/`, { method: 'POST', headers: { Authorization: headers.Authorization } })
    const staff = await arrive('/sessions?q=moved-m')
    await staff.page.getByRole('row', { name: 'moved-mia Unknown' }).waitFor()
    await staff.leave()
  })

  test('an address without an exact match says so', async () => {
    const body = { user_id: 'd2', email: 'deedee@acme.test' }
    await ask(first, '/api/sessions/create/', { key: cluster.service, body })
    const staff = await arrive('/sessions?q=dee@acme.test')
    const { page } = staff
    await page.getByRole('link', { name: 'deedee@acme.test' }).waitFor()
    await page.getByText('No live session has exactly this email address.').waitFor()
    await page.getByText('user ID, which your app knows').waitFor()
    await staff.inspect()
    await staff.open('/sessions?q=nobody@acme.test')
    await page.getByText('user ID, which your app knows').waitFor()
    await staff.open('/sessions?q=deedee')
    await page.getByRole('link', { name: 'deedee@acme.test' }).waitFor()
    expect(await page.getByText('only similar').count()).toBe(0)
    await staff.leave()
  })

  test('an incomplete search never says that nobody matches', async () => {
    await logIn('dev|grace', firefox)
    const staff = await arrive('/sessions')
    const { page } = staff
    // The first page ends early, as it does after 20,000 sessions. The second waits until the test has seen the progress.
    const json = { sessions: [], next: 'ffffffff-ffff-7fff-bfff-ffffffffffff', searched_to: new Date().toISOString(), searched_share: 0.25 }
    for (const [address, query, found] of [['name=grace', /api.*name=grace/, '0 live sessions'], ['q=grace', /search=grace/, '0 users']] as const) {
      let resume = (): void => {}
      const seen = new Promise<void>((resolve) => { resume = resolve })
      await page.route(query, (route) => (route.request().url().includes('cursor=') ? seen.then(() => route.continue()) : route.fulfill({ json })))
      await staff.open(`/sessions?${address}`)
      await page.getByText(new RegExp(`The search isn’t complete: ${found} so far.*25% of all sessions`)).waitFor()
      await page.getByRole('button', { name: 'Stop the search' }).waitFor()
      expect(await page.getByText(/No live session|No session matches/).count()).toBe(0)
      resume()
      await page.getByText('The search isn’t complete').waitFor({ state: 'detached' })
    }
    await page.getByRole('link', { name: 'dev|grace' }).waitFor()
    await staff.open('/sessions?q=nobody@example.com')
    await page.getByText('No live session has this name, email address, or ID.').waitFor()

    await page.setViewportSize({ width: 390, height: 844 })
    await staff.open('/sessions')
    expect((await page.getByRole('rowheader').first().boundingBox())?.y).toBeLessThan(844 / 2)
    await staff.leave()
  })

  test('are found by user, tenant, id and token, and the token stays in the page', async () => {
    const { token, session: { id } } = await logIn('ada', firefox, { plan: 'professional' })
    const secret = token.split('.')[1] ?? ''
    const staff = await arrive('/sessions')
    const { page } = staff
    await staff.inspect()
    const search = async (text: string) => {
      await page.getByRole('searchbox').fill(text)
      await page.keyboard.press('Enter')
    }
    await search('AD')
    await page.getByRole('table', { name: 'Users' }).getByRole('link', { name: 'ada' }).click()
    await page.getByRole('table', { name: 'Sessions of ada' }).getByRole('link', { name: 'Firefox on Linux' }).waitFor()
    await page.getByRole('heading', { name: 'History' }).waitFor()
    await staff.inspect()

    await search('Acmé')
    await page.getByRole('link', { name: 'Sessions of the tenant acme' }).click()
    await page.getByRole('table', { name: 'Sessions of acme' }).getByRole('link', { name: 'ada' }).waitFor()
    await staff.open('/sessions?user=ADA')
    await page.getByRole('link', { name: 'ada', exact: true }).click()
    await page.getByRole('table', { name: 'Sessions of ada' }).waitFor()

    await search(id)
    await staff.sees('Firefox on Linux')
    await page.getByText('Show the data').click()
    await page.getByRole('region', { name: 'Data of the session' }).getByText('professional').waitFor()
    await staff.inspect()

    await staff.open('/sessions')
    await page.getByRole('searchbox').fill(`Authorization: Session ${token}`)
    await staff.sees('Firefox on Linux')
    expect(new URL(page.url()).pathname).toBe(`/sessions/${id}`)
    expect(staff.sent.filter((request) => request.includes(secret))).toEqual([])
    await staff.open(`/sessions/hfs_${id}.${'x'.repeat(43)}`) // a token in the address, too
    await staff.sees('Firefox on Linux')
    expect(new URL(page.url()).pathname).toBe(`/sessions/${id}`)
    await staff.open('/sessions')
    await search(`hfo_${'k'.repeat(43)}`)
    await page.getByText('That was a key').waitFor()
    expect([await page.getByRole('searchbox').inputValue(), staff.sent.filter((request) => request.includes('kkkk'))]).toEqual(['', []])
    const kept = await page.evaluate(() => JSON.stringify([document.documentElement.outerHTML, { ...localStorage }, { ...sessionStorage }, history.state]))
    expect(kept).not.toContain(secret)
    await staff.leave()
  })

  test('end one by one, all others, and all', async () => {
    const user = 'zoe+<b>ü</b>&"x" /100%' // applications choose the ids of their users
    const [phone, laptop, tablet, work] = await Promise.all([iPhone, firefox, firefox, firefox].map((agent) => logIn(user, agent)))
    if (!phone || !laptop || !tablet || !work) throw new Error('no sessions')
    const staff = await arrive('/sessions')
    const inDialog = (name: string) => staff.page.getByRole('dialog').getByRole('button', { name }).click()

    await staff.page.getByRole('searchbox').fill(user)
    await staff.press('Find')
    await staff.press(`Log out ${user} on Safari on iPhone`)
    await inDialog('Log out this device')
    await staff.told(`${user} is logged out on Safari on iPhone.`)
    await staff.page.getByRole('listitem').filter({ hasText: 'Ended with the key “operator”' }).getByText('203.0.113.7').waitFor()
    await expect.poll(() => acceptedBy(phone.token)).toEqual([])
    expect(await acceptedBy(laptop.token)).toEqual(['n1', 'n2', 'n3'])

    await staff.open(`/sessions/${laptop.session.id}`)
    await staff.press('Log out all others')
    await staff.page.getByRole('dialog').getByText('2 sessions end').waitFor()
    await inDialog('Log out the others')
    await staff.told(`Ended 2 other sessions of ${user}. Every node rejects them.`)
    expect([await acceptedBy(tablet.token), await acceptedBy(work.token), await acceptedBy(laptop.token)]).toEqual([[], [], ['n1', 'n2', 'n3']])

    await staff.press('Log out everywhere')
    await inDialog('Log out everywhere')
    await staff.told(`Ended 1 session of ${user}. Every node rejects it.`)
    await staff.sees('This session has ended')
    expect(await acceptedBy(laptop.token)).toEqual([])

    await staff.open(`/audit?${new URLSearchParams({ user })}`)
    for (const name of ['Logged a user out on all other devices', 'Logged a user out everywhere']) await staff.page.getByRole('rowheader', { name }).waitFor()
    await staff.leave(/status of 404/)
  })

  test('many are counted, sorted, exported and ended together', async () => {
    await Promise.all(Array.from({ length: 120 }, (_, i) => logIn('alice', i % 2 ? firefox : iPhone)))
    const staff = await arrive('/sessions?user=alice')
    const { page } = staff
    const rows = page.getByRole('table', { name: 'Sessions of alice' }).getByRole('row')
    await page.getByText('120 live sessions, of which the newest 100 are shown').waitFor()
    await page.getByRole('rowheader').getByRole('link').nth(40).click()
    await page.getByRole('heading', { name: 'Details' }).waitFor()
    expect(await page.evaluate(() => scrollY)).toBe(0)
    await page.goBack()
    await page.waitForFunction(() => scrollY > 500) // the same place in the list

    const [workbook] = await Promise.all([page.waitForEvent('download'), staff.press('Export all')])
    expect(workbook.suggestedFilename()).toMatch(/^sessions-alice-\d{4}-\d\d-\d\d\.xlsx$/)
    expect(await staff.exported()).toHaveLength(121)
    await staff.press('Select all')
    await page.getByRole('button', { name: 'End 100 sessions' }).waitFor()
    expect(await staff.exported()).toHaveLength(121)
    await staff.press('Select none')
    await staff.press('Show older sessions')
    await expect.poll(() => rows.count()).toBe(121)
    await page.getByLabel('Order').selectOption('Device')
    await expect.poll(() => rows.nth(60).innerText()).toContain('Firefox on Linux')
    for (const i of [0, 1]) await page.getByRole('checkbox').nth(i).check()
    expect(await staff.exported()).toHaveLength(3)
    await staff.press('End 2 sessions')
    await page.getByRole('dialog').getByRole('button', { name: 'End 2 sessions' }).click()
    await staff.told('Ended 2 sessions.')
    await page.getByText('118 live sessions').waitFor()
    await page.getByRole('listitem').filter({ hasText: 'Ended with the key “operator”' }).getByText('2 sessions').waitFor()
    await staff.leave()
  })

  test('are found by address, and by ids that look like those of sessions', async () => {
    const user = '0199f3a2-4c1b-7d2e-9b5d-ab8dfbbd4bed'
    await logIn(user, firefox, {}, '192.0.2.61')
    const staff = await arrive('/sessions')
    await staff.page.getByRole('searchbox').fill(user)
    await staff.press('Find')
    await staff.page.getByRole('table', { name: `Sessions of ${user}` }).waitFor()
    await staff.open('/sessions')
    await staff.page.getByText('Filter by IP address').click()
    await staff.page.getByLabel('IP address').fill('192.0.2.61')
    await staff.press('Filter')
    await staff.page.getByText('1 live session found among all.').waitFor()
    await staff.inspect()
    await staff.leave(/status of 404/)
  })

  test('stay in the list while the node is away, and a logout says that it failed', async () => {
    await logIn('dora', firefox)
    const staff = await arrive('/sessions?user=dora')
    const { page } = staff
    await staff.press('Log out dora on Firefox on Linux')
    await staff.routeForNow('**/api/**', (route) => route.fulfill({ status: 503, contentType: 'application/problem+json', body: '{"code":"no_leader","detail":"the cluster has no leader"}' }))
    const confirm = page.getByRole('dialog').getByRole('button', { name: 'Log out this device' })
    await confirm.click()
    await page.getByRole('dialog').getByText('The cluster has no leader.').waitFor()
    await page.getByText('Not up to date: The cluster has no leader.').waitFor()
    await page.unroute('**/api/**')
    await confirm.click()
    await staff.told('dora is logged out on Firefox on Linux.')
    await page.getByText('Not up to date').waitFor({ state: 'detached' })
    await staff.leave(/status of 503/)
  })

  test('a user ID in several tenants is announced in each dialog', async () => {
    const create = (body: object) => ask<{ token: string; session: { id: string } }>(first, '/api/sessions/create/', { key: cluster.service, body: { user_id: '1', ...body } })
    const bob = await create({ tenant_id: 'office', name: 'Bob' })
    await create({})
    const { session: { id } } = await create({ tenant_id: 'shop', name: 'Ada' })
    const staff = await arrive('/sessions?user=1')
    const dialog = staff.page.getByRole('dialog')
    const says = async (button: string, ...texts: string[]) => {
      await staff.press(button)
      for (const text of texts) await dialog.getByText(text).waitFor()
      await staff.press('Cancel')
    }
    await staff.press('Select all')
    await says('End 3 sessions', 'End 3 sessions of 3 users?', 'Bob (1, tenant office)', 'Ada (1, tenant shop)')
    await staff.open('/sessions?q=1') // without tenant keys, the ID is one person
    await staff.page.getByRole('rowheader', { name: 'Ada (1, tenant shop, tenant office)' }).waitFor()
    await staff.open(`/sessions/${id}`)
    await says('Log out all others', 'may belong to different people: tenant shop, no tenant, tenant office.', 'Bob (1, tenant office)')

    // The preview reads only the newest 100 sessions.
    await Promise.all(Array.from({ length: 100 }, () => create({ tenant_id: 'shop', name: 'Ada' })))
    await says('Log out everywhere', '103 sessions end', 'This covers the user ID 1 in every tenant.')
    await create({ tenant_id: 'office' })
    await staff.press('Log out everywhere')
    await dialog.getByText('1 (tenant office)').waitFor()
    await dialog.getByRole('button', { name: 'Log out everywhere' }).click()
    await staff.told('Ended 104 sessions of the user ID 1.')
    expect(await acceptedBy(bob.token)).toEqual([])
    await staff.leave(/status of 404/)
  })

  test('a mass logout covers only the tenant and the times that its dialog shows', async () => {
    const { token } = await logIn('finn', firefox)
    const staff = await arrive('/sessions?tenant=acme')
    const { page } = staff
    const dialog = page.getByRole('dialog')
    const before = dialog.getByLabel('Created before')
    await staff.press('Log everyone out')
    await before.pressSequentially('01012020') // without a time
    await staff.press('Count the sessions')
    await dialog.getByText('Enter both a date and a time, or clear the field.').waitFor()

    await before.fill('2020-01-01T00:00')
    await staff.routeForNow(/dry_run/, (route) => before.clear().then(() => route.continue()), { times: 1 }) // while the node counts
    await staff.press('Count the sessions')
    await dialog.getByText(/This logs out everyone in acme whose session was created before .*2020/).waitFor()
    await staff.press('Log them out')
    await staff.told('Ended 0 sessions.')
    expect(await acceptedBy(token)).toHaveLength(3)
    await staff.leave()
  })

  test('a dialog isn’t confirmed by a double click, and doesn’t outlast Cancel or its page', async () => {
    const { token } = await logIn('gus', firefox)
    const staff = await arrive('/sessions?user=gus')
    const { page } = staff
    const dialog = page.getByRole('dialog')
    await page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name: 'Sessions' }).click()
    await staff.press('Log everyone out')
    await staff.routeForNow(/dry_run/, (route) => page.keyboard.press('Escape').then(() => dialog.waitFor({ state: 'detached' })).then(() => route.continue()), { times: 1 })
    await Promise.all([page.waitForEvent('requestfinished', (request) => request.url().includes('dry_run')), staff.press('Count the sessions')])

    await staff.press('Log everyone out')
    await staff.press('Count the sessions')
    // The second click of a double click on "Count the sessions" hits this button. It must not confirm the logout.
    await dialog.getByRole('button', { name: 'Log them out' }).dispatchEvent('click', { detail: 2 })
    await page.goBack()
    await dialog.waitFor({ state: 'detached' })
    expect(staff.sent.filter((request) => request.includes('/revoke-all/ '))).toEqual([])
    expect(await acceptedBy(token)).toHaveLength(3)
    await staff.leave()
  })

  test('all end when an operator logs everyone out', async () => {
    const { token } = await logIn('erin', firefox)
    const staff = await arrive('/sessions')
    const dialog = staff.page.getByRole('dialog')
    await staff.press('Log everyone out')
    await dialog.getByLabel('Created after').fill('2020-01-01T00:00')
    await staff.inspect()
    await dialog.getByRole('button', { name: 'Count the sessions' }).click()
    await dialog.getByRole('button', { name: 'Log them out' }).click()
    await staff.page.getByText('Every node rejects them.').waitFor()
    expect(await acceptedBy(token)).toEqual([])
    await staff.leave()
  })
})
