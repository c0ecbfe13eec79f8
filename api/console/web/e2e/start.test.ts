// The page Start of a development cluster, and the button that kills its leader.
import { test } from 'vitest'
import { launch } from '../dev/browser.mjs'
import { startCluster } from '../dev/server.mjs'
import { inChromium } from './nodes'
import { Staff } from './staff'

inChromium('a development cluster', () => {
  test('a newcomer kills the leader, stays logged in, and learns why another kill must wait', async ({ onTestFinished }) => {
    const { link, stop } = await startCluster()
    onTestFinished(stop)
    const browser = await launch()
    onTestFinished(() => browser.close())
    const staff = await Staff.arrive(browser, link.origin)
    const { page } = staff
    const kill = page.getByRole('button', { name: /^Kill the leader/, disabled: false })
    const reason = page.getByText('A killed node restarts after 5 s; killing another one before then would stop all writes.')
    await page.goto(link.href)
    await staff.press('Open the console')
    await staff.press('Log ada in')
    await page.getByText('ada is logged in on n1, n2 and n3.').waitFor()
    const survived = page.getByText(/^n\d is dead\. n\d is the new leader\. ada is still logged in on n\d and n\d\.$/)
    await Promise.all([kill.click(), reason.waitFor(), survived.waitFor()]) // all of this passes in a few seconds
    await page.getByText('ada is logged in on n1, n2 and n3.').waitFor()
    await staff.inspect()

    await staff.open('/sessions')
    await Promise.all([kill.click(), reason.waitFor(), page.getByRole('button', { name: 'Kill the leader', disabled: true }).waitFor()])
    await kill.waitFor() // it works again once all nodes are back
    await staff.leave()
  })

  test('the page says how to replace a revoked dev-service, and speaks only for nodes that responded', async ({ onTestFinished }) => {
    const { link, stop } = await startCluster()
    onTestFinished(stop)
    const browser = await launch()
    onTestFinished(() => browser.close())
    const staff = await Staff.arrive(browser, link.origin)
    await staff.page.goto(link.href)
    await staff.press('Open the console')
    await staff.page.getByRole('link', { name: 'Keys' }).click()
    await staff.press('Revoke dev-service')
    await staff.press('Revoke the key')
    await staff.told('dev-service is revoked.')
    await staff.open('/start')
    await staff.press('Log ada in')
    await staff.told(/dev-service, was revoked\. To get a new one, stop the cluster, delete \S+service\.key, and start it again\.$/)

    const nodes = [401, 401, 503].map((session, i) => ({ id: `n${i + 1}`, up: true, leads: i === 0, session }))
    await staff.page.route('**/dev/session', (route) => route.fulfill({ json: { user: 'ada', session_id: 'id', nodes } }))
    await staff.told('ada is logged out on n1 and n2.')
    await staff.page.getByRole('listitem').filter({ hasText: 'n3' }).getByText('Can’t tell yet').waitFor()
    await staff.leave(/status of 409/)
  })
})
