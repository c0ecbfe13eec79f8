// A member of the staff at a browser of their own, and everything that the browser sends and receives.
import { readFileSync } from 'node:fs'
import type { Browser, Page, Request } from 'playwright-core'
import { expect } from 'vitest'
import { inspect, openTab, settled } from '../dev/browser.mjs'

/** Returns the text that a request has received. A redirect has none, and neither has a page that was closed meanwhile. */
const textOf = (request: Request): Promise<string> => request.response().then((response) => response?.text() ?? '').catch(() => '')

/** Removes what the oldest browsers in docs/console.md lack. */
function forgetNewFunctions() {
  const lacking: [object, string[]][] = [
    [AbortSignal, ['any']], [URLSearchParams.prototype, ['size']], [Promise, ['withResolvers', 'try']], [Object, ['groupBy']], [Map, ['groupBy']], [Array, ['fromAsync']],
    [Set.prototype, ['union', 'intersection', 'difference', 'isSubsetOf']], [URL, ['parse', 'canParse']],
  ]
  for (const [of, names] of lacking) for (const name of names) Reflect.deleteProperty(of, name)
}

export class Staff {
  /** The address of a node's console. */
  readonly home: string
  readonly page: Page
  /** Everything that the pages have sent, except for cookies. */
  readonly sent: string[] = []
  readonly #received: Promise<string>[] = []
  readonly #complaints: string[]

  /** Opens a browser that may reach `home` and the other given addresses only. */
  static async arrive(browser: Browser, home: string, others: string[] = []): Promise<Staff> {
    const complaints: string[] = []
    const page = await openTab(browser, complaints)
    await page.context().addInitScript(forgetNewFunctions)
    return new Staff(page, complaints, [home, ...others])
  }

  private constructor(page: Page, complaints: string[], known: string[]) {
    this.page = page
    this.home = known[0] ?? ''
    this.#complaints = complaints
    page.context().on('request', (request) => {
      const url = request.url()
      this.sent.push(`${request.method()} ${url} ${JSON.stringify(request.headers())} ${request.postData() ?? ''}`)
      if (!url.startsWith('data:') && !known.includes(new URL(url).origin)) complaints.push(`a request to another host: ${url}`)
    })
    page.context().on('requestfinished', (request) => this.#received.push(textOf(request)))
  }

  /** Opens a page, and waits until it has its data. */
  async open(path: string): Promise<void> {
    await this.page.goto(this.home + path)
    await settled(this.page)
  }

  async loginWith(key: string): Promise<void> {
    await this.page.getByLabel('Key').fill(key)
    await this.press('Log in')
  }

  async press(name: string | RegExp): Promise<void> {
    await this.page.getByRole('button', { name, exact: true }).click()
  }

  /**
   * Use this instead of `page.route` if the test removes the route, with `unroute` or `times`. Playwright would then turn
   * interception off, and Chromium can lose a request that starts at that moment. A second route, which matches nothing,
   * keeps interception on.
   */
  async routeForNow(...args: Parameters<Page['route']>): Promise<void> {
    await this.page.context().route('about:never', (route) => route.continue())
    await this.page.route(...args)
  }

  /** Presses "CSV", and returns the lines of the file. */
  async exported(): Promise<string[]> {
    const [file] = await Promise.all([this.page.waitForEvent('download'), this.press('CSV')])
    return readFileSync(await file.path(), 'utf8').trim().split('\r\n')
  }

  /** Presses "CSV", and returns the name of the file, without its date. */
  async exportedName(): Promise<string> {
    const [file] = await Promise.all([this.page.waitForEvent('download'), this.press('CSV')])
    return file.suggestedFilename().replace(/-\d{4}-\d\d-\d\d\.csv$/, '')
  }

  /** Waits for the message about the result of an action. */
  async told(text: string | RegExp): Promise<void> {
    await this.page.getByRole('status').getByText(text).first().waitFor()
  }

  /** Waits for the heading of the page, which is the state of the cluster on the first one. */
  async sees(heading: string | RegExp): Promise<void> {
    await this.page.getByRole('heading', { level: 1, name: heading }).waitFor()
  }

  /** Checks the page with axe, on a phone, and dark on a desk. */
  async inspect(): Promise<void> {
    this.#complaints.push(...(await inspect(this.page)))
  }

  /** Returns everything that the pages have received so far. */
  async received(): Promise<string[]> {
    return Promise.all(this.#received)
  }

  /**
   * Closes the browser. Fails if the browser or axe had a complaint, such as a violation of the content security policy.
   * `caused` are the complaints that the test has caused on purpose.
   */
  async leave(caused?: RegExp): Promise<void> {
    await this.page.context().close()
    expect(this.#complaints.filter((complaint) => !caused?.test(complaint))).toEqual([])
  }
}
