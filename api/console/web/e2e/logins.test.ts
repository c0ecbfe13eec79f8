// How staff log in and out. The tests share three nodes.
import { expect, test } from 'vitest'
import { arrive, arriveFromCompany, browser, cluster, first, inChromium, useNodes } from './nodes'
import { Staff } from './staff'

inChromium('on three real nodes', () => {
  useNodes()

  test('a key of staff opens the console, and others say why they do not', async () => {
    const staff = await Staff.arrive(browser, first.console)
    const answer = await staff.page.goto(first.console)
    expect(answer?.headers()['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self'; .*require-trusted-types-for 'script'$/)
    await staff.sees('Log in')
    await staff.inspect()
    await staff.loginWith(`${cluster.operator}x`)
    await staff.page.getByRole('alert').getByText('This node does not know the key.').waitFor()
    await staff.loginWith(cluster.service)
    await staff.page.getByRole('alert').getByText("This is a backend's key").waitFor()
    await staff.inspect()
    await staff.loginWith(cluster.operator)
    await staff.sees(/Healthy\. The cluster tolerates one more node failure/)
    expect(await staff.page.evaluate(() => document.cookie)).toBe('') // no script can read the login
    await staff.leave(/status of 40[13]/)
  })

  test('the link of `holdfast console` leads to a button, which opens the console, even after a double click', async () => {
    const link = cluster.run(['console'], { HOLDFAST_ADDR: first.address, HOLDFAST_KEY: cluster.operator }).trim()
    const staff = await Staff.arrive(browser, first.console)
    await staff.page.goto(link)
    await staff.inspect()
    const sent = await staff.page.getByRole('button', { name: 'Open the console' }).evaluate((button: HTMLElement) => {
      let count = 0
      document.addEventListener('submit', (event) => (count += Number(!event.defaultPrevented)))
      button.click()
      button.click()
      return count
    })
    expect(sent).toBe(1)
    await staff.sees(/Healthy/)
    expect(staff.page.url()).toBe(`${first.console}/`)
    await staff.leave()
  })

  test('people log in at their company, if their group has a role', async () => {
    const ada = await arriveFromCompany('ada@example.com')
    await ada.sees(/Healthy/)
    await ada.page.getByRole('button', { name: 'Account and settings of ada@example.com' }).waitFor()
    const bob = await arriveFromCompany('bob@example.com')
    await bob.page.getByRole('alert').getByText('as bob@example.com, but you may not use this console').waitFor()
    await bob.inspect()
    await bob.page.getByRole('link', { name: /^Log in with/ }).click()
    await bob.page.getByRole('link', { name: 'alice@example.com' }).click() // an account of Bob's that may
    await bob.sees('Sessions')
    await Promise.all([ada.leave(), bob.leave(/status of 403/)])
  })

  test('a logout leads to the login page, and the page from before needs a new login', async () => {
    const staff = await arrive('/sessions')
    await staff.press(/^Account/)
    await staff.press('Log out')
    await staff.told('You are logged out.')
    await staff.page.goto(`${first.console}/sessions`)
    await staff.sees('Log in')
    await staff.leave()
  })

  const keys = (...line: string[]): string => cluster.run(['keys', ...line], { HOLDFAST_ADDR: first.address, HOLDFAST_KEY: cluster.operator }).trim()

  // These tests are the last ones: once the cluster has created a key, nodes without a majority reject all keys.
  test('the login page says that a key was revoked', async () => {
    const key = keys('create', '--role', 'operator', '--name', 'carol')
    const staff = await arrive('/', { key })
    keys('revoke', 'carol')
    await staff.sees('Log in')
    await staff.page.getByRole('alert').getByText('Your key or group no longer has access.').waitFor()
    await staff.loginWith(key)
    await staff.page.getByRole('alert').getByText('This key was revoked.').waitFor()
    await staff.loginWith(cluster.operator)
    await staff.sees(/Healthy/)
    await staff.leave(/status of 401/)
  })

  test('staff wait through an outage, and then go on without another login', async () => {
    const support = await arrive('/sessions', { key: keys('create', '--role', 'support', '--name', 'dave') })
    const operator = await arrive('/')
    const requests = operator.page.getByRole('link', { name: /^Requests/ })
    await requests.getByText(/^\d/).waitFor()
    const others = cluster.nodes.filter((node) => node !== first)
    await Promise.all(others.map((node) => node.kill()))
    await requests.getByText('–').waitFor()
    await operator.page.getByRole('link', { name: 'Last backup Unknown No response from n2, n3.' }).waitFor()
    await operator.page.getByRole('link', { name: 'Sessions', exact: true }).click()
    await support.page.reload()
    for (const { page } of [support, operator]) {
      await page.getByRole('alert').getByText(/lost contact .* Try the console of another node, or wait/).first().waitFor()
      expect(await page.getByRole('main').innerText()).not.toContain('HOLDFAST_KEY')
    }
    await support.page.getByRole('link', { name: 'Log in with another key' }).waitFor()
    await support.inspect()
    others.forEach((node) => node.start())
    await support.page.getByRole('searchbox').waitFor()
    await Promise.all([support, operator].map((staff) => staff.leave(/status of 503/)))
  })
})
