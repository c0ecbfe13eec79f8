// @ts-check
// Takes the pictures of the manual, while it does in a new development cluster what docs/tour.md does.
import { launch, openTab } from './browser.mjs'
import { serve, startCluster } from './server.mjs'

const { link, stop } = await startCluster()
const browser = await launch()
try {
  const page = await openTab(browser, [], { viewport: { width: 1180, height: 640 }, deviceScaleFactor: 1.25 })
  /** @param {string} name */
  const take = (name) => page.screenshot({ path: `../../../docs/images/${name}.png`, fullPage: true })
  /** @param {string} name */
  const open = (name) => page.getByRole('navigation').getByRole('link', { name }).click()
  await page.goto(await serve(link))
  await page.getByRole('button', { name: 'Open the console' }).click()
  await page.getByRole('button', { name: 'Log ada in' }).click()
  await page.getByText('ada is logged in on n1, n2 and n3.').waitFor()

  await open('Cluster')
  await page.getByRole('link', { name: /^Live sessions ?1/ }).waitFor()
  if (await page.getByText('Needs attention').isVisible()) throw new Error('This disk is slow or nearly full, and the picture would say so. Set TMPDIR to a folder on another one.')
  await take('console')

  await open('Start')
  await page.getByRole('button', { name: 'Kill the leader, n' }).click()
  await page.getByText('ada is still logged in on').waitFor()
  await page.getByText('A killed node restarts').waitFor()
  await take('start')

  await open('Timeline')
  await page.getByText('was back after').waitFor()
  await take('timeline')
} finally {
  await browser.close()
  await stop()
}
