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
})
