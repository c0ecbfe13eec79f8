// @ts-check
// Opens the pages in the Chromium that is installed on this machine, and checks them.
import axe from 'axe-core'
import { spawnSync } from 'node:child_process'
import { chromium } from 'playwright-core'

/** Returns the path of Chromium, from the variable CHROMIUM or from PATH. The headless shell is the fastest. */
export const findChromium = () =>
  process.env.CHROMIUM ?? spawnSync('sh', ['-c', 'command -v chromium-headless-shell || command -v chromium || command -v chromium-browser || command -v google-chrome']).stdout.toString().trim()

export function launch() {
  const executablePath = findChromium()
  if (!executablePath) throw new Error('Install Chromium (scripts/ci-packages chromium-headless-shell), or set CHROMIUM to its path.')
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'] })
}

/** @import { Browser, Page } from 'playwright-core' */

/**
 * Opens a tab. Everything that the browser complains about, such as violations of the content security policy, is added to
 * complaints.
 * @param {Browser} browser
 * @param {string[]} complaints
 * @param {import('playwright-core').BrowserContextOptions} [options]
 */
export async function openTab(browser, complaints, options) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, reducedMotion: 'reduce', ...options })
  context.setDefaultTimeout(60_000)
  const page = await context.newPage()
  page.on('console', (message) => {
    if (message.type() === 'error' || message.type() === 'warning') complaints.push(`${page.url()}: ${message.text()}`)
  })
  page.on('pageerror', (error) => complaints.push(`${page.url()}: ${error.stack}`))
  return page
}

/** Waits until the page has its data. @param {Page} page */
export async function settled(page) {
  await page.locator('h1').waitFor()
  await page.waitForFunction(() => !document.querySelector('.loading'))
}

/**
 * Checks the page with axe, and that it is not wider than the window: on a phone, and dark on a desk.
 * @param {Page} page
 * @param {(view: string) => Promise<unknown>} [look] is called in both views
 */
export async function inspect(page, look) {
  const before = page.viewportSize()
  const complaints = []
  for (const [width, colorScheme] of /** @type {const} */ ([[360, 'light'], [1440, 'dark']])) {
    await page.setViewportSize({ width, height: 900 })
    await page.emulateMedia({ colorScheme })
    await look?.(`${width}-${colorScheme}`)
    complaints.push(...(await complain(page)).map((complaint) => `${page.url()}, ${width} px, ${colorScheme}: ${complaint}`))
  }
  await page.emulateMedia({ colorScheme: null })
  if (before) await page.setViewportSize(before)
  return complaints
}

/** @param {Page} page @returns {Promise<string[]>} */
async function complain(page) {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source)
  return page.evaluate(async () => {
    const { violations } = await /** @type {any} */ (window).axe.run(document, { runOnly: ['wcag2a', 'wcag2aa', 'wcag21aa', 'wcag22aa', 'best-practice'] })
    const found = violations.flatMap((/** @type {any} */ { id, nodes }) => nodes.slice(0, 3).map((/** @type {any} */ { html, failureSummary }) => `${id}: ${html.slice(0, 160)}: ${failureSummary.split('\n')[1]?.trim()}`))
    const wider = document.documentElement.scrollWidth - document.documentElement.clientWidth
    return wider > 0 ? [...found, `the page is ${wider} px wider than the window`] : found
  })
}
