// What the page Webhooks and the commands say about real receivers. The tests share three nodes.
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Webhook } from '../src/pages/webhooks-api'
import { arrive, ask, cluster, firefox, first, inChromium, logIn, useNodes } from './nodes'

const holdfast = (...line: string[]): string => cluster.run(line, { HOLDFAST_ADDR: first.address, HOLDFAST_KEY: cluster.operator })

/** Creates a webhook for logins, with a receiver that lasts as long as the test. Returns its ID. */
async function addWebhook(respond: (response: ServerResponse, body: string) => void): Promise<string> {
  const receiver = createServer((request, response) => request.once('data', (body) => respond(response, `${body}`)))
  await once(receiver.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`
  const { id } = await ask<{ id: string }>(first, '/cluster/webhooks/', { body: { url, events: ['session.created'] } })
  onTestFinished(() => {
    holdfast('webhooks', 'delete', id)
    receiver.close().closeAllConnections()
  })
  return id
}

inChromium('a webhook', () => {
  useNodes()

  test('says why it fails, and sends its events once the receiver works', async () => {
    let status = 502
    const received: string[] = []
    const id = await addWebhook((response, body) => {
      if (status === 204) received.push(body)
      response.writeHead(status).end()
    })
    await logIn('erin', firefox)
    const staff = await arrive('/webhooks')
    const link = staff.page.getByRole('row', { name: /The receiver responded with status 502\./ }).getByRole('link')
    await link.waitFor()
    await staff.page.getByText('holdfast webhooks create').waitFor()
    await link.click()
    await staff.page.getByText(`holdfast webhooks update ${id}`).waitFor()
    await staff.page.getByText(`holdfast webhooks delete ${id}`).waitFor()
    await staff.press('Send a test')
    await staff.told('The test failed. The receiver responded with status 502.')
    await staff.press('Rotate the secret')
    await staff.page.getByRole('dialog').getByRole('button', { name: 'Rotate the secret' }).click()
    await staff.page.getByText('whsec_').waitFor()
    await staff.inspect()
    await staff.press('Retry waiting events')
    await staff.told(/^Waiting events are being retried now\.$/)
    status = 204
    holdfast('webhooks', 'redeliver', id)
    await expect.poll(() => received.filter((body) => body.includes('erin')).length).toBe(1)
    await staff.page.getByText('Works', { exact: true }).waitFor()
    await staff.leave()
  })

  test('works only once its last delivery has succeeded, on its page, in the list, on Cluster, and in the commands', async () => {
    let status = 500
    const id = await addWebhook((response) => response.writeHead(status).end())
    const staff = await arrive(`/webhooks/${id}`)
    const { page } = staff
    const says = async (own: string, finding: string, state: string) => {
      for (const path of ['/webhooks', `/webhooks/${id}`]) {
        await staff.open(path)
        await page.getByText(own).waitFor()
        expect(await page.getByRole('main').getByRole('img', { name: 'OK' }).count()).toBe(own === 'Works' ? 1 : 0)
      }
      await staff.open('/')
      await page.getByText(finding).waitFor({ state: 'attached' })
      expect(holdfast('webhooks', 'list')).toContain(` ${state} `)
    }
    await staff.press('Send a test')
    await staff.told('The test failed.')
    await says('No events sent yet', '1 webhook has sent no events yet.', 'no events yet')

    await logIn('frank', firefox)
    await expect.poll(() => holdfast('webhooks', 'list')).toContain('retrying')
    holdfast('webhooks', 'update', id, '--events', 'session.revoked') // so the event no longer waits
    await says('The last delivery failed.', 'failed to deliver its last event', 'last delivery failed')

    status = 204
    holdfast('sessions', 'revoke-user', 'frank')
    await says('Works', '1 webhook works.', 'ok')
    await staff.leave()
  })

  test('shows only the attempts at its current URL, and waits for the first response', async () => {
    const id = await addWebhook((response) => response.req.url === '/hangs' || response.writeHead(response.req.url === '/' ? 204 : 500).end())
    const { url } = await ask<Webhook>(first, `/cluster/webhooks/${id}/`)
    const staff = await arrive(`/webhooks/${id}`)
    const { page } = staff
    const fact = (name: string) => page.getByText(name, { exact: true }).locator('+ dd').textContent()
    await logIn('heidi', firefox)
    await page.getByText('Works', { exact: true }).waitFor()
    holdfast('webhooks', 'update', id, '--url', `${url}fails`)
    await expect.poll(async () => { // the former URL may still get the first logins
      await logIn('heidi', firefox)
      return page.getByText('Events of 1 user are failing').count()
    }, { interval: 1_000 }).toBe(1)
    expect(await fact('Last delivered')).toBe('Never')

    await staff.press('Disable')
    await staff.told('Disabled.')
    holdfast('webhooks', 'update', id, '--url', `${url}hangs`)
    await staff.open(`/webhooks/${id}`)
    expect([await fact('Last delivered'), await fact('Last failed delivery')]).toEqual(['Never', 'Never'])
    expect(await page.getByText('Last problem').count()).toBe(0)

    // The attempt times out after 15 seconds, which a busy machine may need. So the page keeps getting the node's first response.
    const enabled = holdfast('webhooks', 'update', id, '--enable', '--output', 'json')
    await page.route(`**/cluster/webhooks/${id}/`, (route) => route.fulfill({ json: JSON.parse(enabled) }))
    await page.getByText('Waiting for the first response').waitFor()
    await staff.leave()
  })

  test('is named on Cluster if its receiver fails as a whole, and tries one event first', async () => {
    const id = await addWebhook((response) => response.writeHead(500).end())
    const { url } = await ask<Webhook>(first, `/cluster/webhooks/${id}/`)
    const staff = await arrive('/')
    const { page } = staff
    await logIn('ivan', firefox)
    await page.getByRole('heading', { name: `The webhook ${url} can't deliver some events` }).waitFor()
    holdfast('webhooks', 'update', id, '--description', 'Gateway')
    let users = 0
    await expect.poll(async () => { // ten in a row must fail, and the change above starts the count again
      await logIn(`user${users++}`, firefox)
      return (await ask<Webhook>(first, `/cluster/webhooks/${id}/`)).status.condition
    }, { interval: 200 }).toBe('down')
    await page.getByRole('heading', { name: 'The webhook "Gateway" is failing' }).waitFor()
    await staff.inspect()
    await page.getByRole('link', { name: 'Open the webhook' }).click()
    await staff.press('Retry waiting events')
    await staff.told('The receiver is failing, so one event is tried first.')
    await staff.leave()
  })

  test('retries at once if it is asked to before its deliveries have resumed', async () => {
    let attempts = 0
    const id = await addWebhook((response) => response.writeHead(++attempts === 1 ? 500 : 204, { 'Retry-After': '3600' }).end())
    const staff = await arrive(`/webhooks/${id}`)
    await logIn('grace', firefox)
    await staff.page.getByText('Events of 1 user are failing').waitFor()
    await staff.press('Disable')
    await staff.told('Disabled.')
    await staff.page.getByRole('button', { name: 'Enable', disabled: false }).waitFor()
    await staff.open(`/webhooks/${id}`)
    holdfast('webhooks', 'update', id, '--enable')
    expect(holdfast('webhooks', 'redeliver', id)).toContain('being retried now')
    await staff.page.getByText('Works', { exact: true }).waitFor()
    await staff.leave()
  })

  test('lists given-up events with their tenants, and leads on once it is deleted', async () => {
    const id = await addWebhook((response) => response.end())
    const staff = await arrive('/webhooks')
    const { page } = staff
    // An event is given up after 24 hours, so this test supplies the outcome.
    const at = new Date().toISOString()
    const problem = 'the receiver responded with status 500'
    const events = ['acme', 'globex'].map((tenant, i) => (
      { event_id: `${i}-0`, type: 'session.created', user_id: '4', tenant_id: tenant, failed_at: at, attempts: 17, problem, redelivery_requested: false }
    ))
    const webhook = await ask<Webhook>(first, `/cluster/webhooks/${id}/`)
    await staff.routeForNow(`**/cluster/webhooks/${id}/failed/`, (route) => route.fulfill({ json: { events } }))
    const status = { ...webhook.status, condition: 'last_delivery_failed', failed_events: 2, last_failure_at: at, last_problem: problem }
    await page.route(`**/cluster/webhooks/${id}/`, (route) => route.fulfill({ json: { ...webhook, status } }))
    await staff.open(`/webhooks/${id}`)
    await page.getByText('The last delivery failed. Gave up on 2 events.').waitFor()
    await page.getByRole('row', { name: / 4 .*globex / }).waitFor()
    await page.getByRole('button', { name: 'Resend given-up events' }).waitFor()
    await staff.inspect()

    await page.route(`**/cluster/webhooks/${id}/`, (route) => route.continue({ url: `${staff.home}/cluster/webhooks/wh_0/` }))
    await page.getByRole('alert').getByText('No webhook has this ID.').waitFor()
    expect(await page.getByRole('main').getByRole('button').count()).toBe(0)
    await page.getByRole('link', { name: 'All webhooks' }).click()
    await staff.sees('Webhooks')
    await staff.leave(/status of 404/)
  })

  test('gives its receiver 15 seconds in a test', async () => {
    let respond = (response: ServerResponse): unknown => setTimeout(() => response.end(), 6_000)
    const id = await addWebhook((response) => respond(response))
    const staff = await arrive(`/webhooks/${id}`)
    await staff.press('Send a test')
    await staff.told('The receiver accepted a test event')
    respond = () => {}
    await staff.press('Send a test')
    const timeout = expect.objectContaining({ stdout: expect.stringMatching(/^the test failed: no response within 1[4-9]/) })
    expect(() => holdfast('webhooks', 'test', id)).toThrow(timeout)
    await staff.told(/^The test failed\. No response within 1[4-9]/)
    await staff.leave()
  })

  test('keeps its events while it is disabled, but not across a restore', async () => {
    const id = await addWebhook((response) => response.end())
    const staff = await arrive(`/webhooks/${id}`)
    const oldest = staff.page.getByText('Oldest waiting event').locator('+ dd')
    await staff.press('Disable')
    await staff.told('Disabled. Its events wait until you enable it.')
    await expect.poll(async () => { // the leader may still deliver the first logins
      await logIn('erin', firefox)
      return oldest.textContent()
    }, { interval: 1_000 }).not.toBe('None')
    expect(await staff.page.getByRole('button', { name: /^Retry/ }).count()).toBe(0)
    await staff.press('Enable')
    await staff.told('The webhook continues where it stopped.')
    await expect.poll(() => oldest.textContent()).toBe('None')

    const folder = mkdtempSync(join(tmpdir(), 'holdfast-backup-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    holdfast('snapshot', 'save', join(folder, 'backup'))
    holdfast('webhooks', 'delete', id)
    holdfast('snapshot', 'restore', '--yes', join(folder, 'backup'))
    await staff.page.getByText('Enabling it discards all earlier events.').waitFor()
    await staff.press('Enable')
    await staff.told('The webhook starts with the next event.')
    await staff.leave(/status of 404/)
  })
})
