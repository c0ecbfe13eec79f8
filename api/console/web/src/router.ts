// Navigation between the pages without loading them anew. Pages use plain links: <a href="/sessions/…">.
import { signal } from '@preact/signals'
import { useState } from 'preact/hooks'

/** The path and the query of the address, without the host. */
export interface Place {
  path: string
  query: URLSearchParams
}

export interface PageProps {
  /** The decoded part of the path after the page's own path: the id in /sessions/{id}, or "". */
  rest: string
}

const current = (): Place => ({ path: location.pathname, query: new URLSearchParams(location.search) })

export const place = signal<Place>({ path: '/', query: new URLSearchParams() })

/** Goes to another page, or with replace changes the address of this one. */
export function go(to: string, { replace = false } = {}): void {
  if (!replace) keep({ top: scrollY, to })
  history[replace ? 'replaceState' : 'pushState'](null, '', to)
  if (!replace) scrollTo(0, 0)
  place.value = current()
}

/** Adds values to the entry of this page in the browser's history, for the way back. */
const keep = (values: object) => history.replaceState({ ...history.state, ...values }, '')

/** Like useState, but the value is still there after a step back to this page, and after it is loaded again. */
export function useKept<Value>(name: string, initial: Value): [Value, (value: Value) => void] {
  const [value, setValue] = useState<Value>(() => history.state?.[name] ?? initial)
  return [value, (next) => {
    keep({ [name]: next })
    setValue(next)
  }]
}

/**
 * Scrolls to where the reader was, and gives the focus to the link that they followed, as soon as the page has loaded enough.
 * Gives up when the reader does something else.
 */
function returnOnceLoaded({ top, to }: { top: number; to: string }): void {
  const growth = new ResizeObserver(() => {
    if (document.documentElement.scrollHeight < top + innerHeight) return
    scrollTo(0, top)
    const link = [...document.querySelectorAll<HTMLElement>('main a')].find((other) => other.getAttribute('href') === to)
    if (!link) return
    link.focus({ preventScroll: true })
    growth.disconnect()
  })
  growth.observe(document.body)
  for (const event of ['wheel', 'pointerdown', 'keydown', 'popstate']) addEventListener(event, () => growth.disconnect(), { once: true })
}

/** Follows links to the pages for which `known` holds, and the browser's back and forward buttons. */
export function startRouter(known: (path: string) => boolean): void {
  place.value = current()
  addEventListener('popstate', ({ state }) => {
    place.value = current()
    if (state?.to) returnOnceLoaded(state)
  })
  document.addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a') : null
    if (!link || event.defaultPrevented || event.button !== 0) return
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return
    if (link.origin !== location.origin || link.target || link.download || !known(link.pathname)) return
    if (link.hash && link.pathname === location.pathname) return
    event.preventDefault()
    go(link.pathname + link.search)
  })
}
