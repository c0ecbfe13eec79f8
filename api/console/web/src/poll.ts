// Data that a page loads again and again, and keeps while the node or the leader is away.
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { Problem } from './http'
import { useKept } from './router'

export interface Polled<Data> {
  /** The last response; undefined before the first one. */
  data?: Data
  /** Why the last request failed; undefined if it succeeded. */
  problem?: Problem
  /** When data arrived, in milliseconds since 1970. */
  at?: number
  /** Loads now, for example after a change. */
  refresh: () => void
}

/** Data of this age may be out of date, although no request has failed. */
export const oldMS = 5 * 60_000

/**
 * The time until the next request, or 0 for none. After a problem that may pass, data that are loaded once or rarely are
 * requested again soon.
 */
export const pauseMS = (everyMS: number, problem?: Problem): number => (problem?.passing && (everyMS === 0 || everyMS > 10_000) ? 3_000 : everyMS)

/**
 * Loads at once, then every everyMS milliseconds after the last response, and when a hidden page is shown again. If deps
 * change, it drops the data and begins anew. everyMS 0 loads once, and again when the reader returns to old data. With alsoHidden, it goes on in a tab in the background.
 */
export function usePoll<Data>(load: (signal: AbortSignal) => Promise<Data>, everyMS: number, deps: readonly unknown[] = [], alsoHidden = false): Polled<Data> {
  const [state, setState] = useState<Omit<Polled<Data>, 'refresh'>>({})
  const latest = useRef(load)
  latest.current = load
  const again = useRef(() => {})

  useEffect(() => {
    const life = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    let loading = false
    let wanted = false
    let pause = 0
    let at = Date.now()

    const run = async () => {
      if (loading) {
        wanted = true
        return
      }
      clearTimeout(timer)
      loading = true
      let problem: Problem | undefined
      try {
        const data = await latest.current(life.signal)
        at = Date.now()
        if (!life.signal.aborted) setState({ data, at })
      } catch (cause) {
        problem = cause instanceof Problem ? cause : new Problem('unexpected', 0, String(cause))
        if (!life.signal.aborted) setState((last) => ({ ...last, problem }))
      }
      loading = false
      if (life.signal.aborted) return
      pause = pauseMS(everyMS, problem)
      if (wanted || (pause > 0 && (alsoHidden || !document.hidden))) timer = setTimeout(run, wanted ? 0 : pause)
      wanted = false
    }
    const shown = () => {
      if (!document.hidden && (pause > 0 || Date.now() - at > oldMS)) void run()
    }

    setState({})
    again.current = () => void run()
    document.addEventListener('visibilitychange', shown)
    void run()
    return () => {
      life.abort()
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', shown)
    }
  }, [everyMS, alsoHidden, ...deps])

  return { ...state, refresh: useCallback(() => again.current(), []) }
}

export interface Pages<Page> extends Polled<Page[]> {
  /** Loads the next page; undefined if there is none. */
  more?: () => void
}

/**
 * Loads a long list page by page. It belongs to one list: give the component a key that changes with the list. After a
 * change, and after a step back to this list, it loads as many pages as there were. `name` is unique on the page. Without
 * a name, a step back loads one page, for searches that take long.
 */
export function usePages<Page extends { next?: string }>(name: string | undefined, load: (cursor: string | undefined, signal: AbortSignal) => Promise<Page>): Pages<Page> {
  const pages = useRef<Page[]>([])
  const adding = useRef(false)
  const [count, keepCount] = useKept(name ?? '', 1)
  const polled = usePoll(async (signal) => {
    const wanted = Math.max(count, pages.current.length + Number(adding.current))
    const loaded = adding.current ? [...pages.current] : []
    do loaded.push(await load(loaded.at(-1)?.next, signal))
    while (loaded.length < wanted && loaded.at(-1)?.next)
    adding.current = false
    pages.current = loaded
    return loaded
  }, 0)
  const more = () => {
    adding.current = true
    if (name) keepCount(pages.current.length + 1) // Safari permits 100 changes of the history in 30 seconds
    polled.refresh()
  }
  return { ...polled, more: polled.data?.at(-1)?.next ? more : undefined }
}
