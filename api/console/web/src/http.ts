// Requests to the node that served the page. Every request has a time limit, and every failure is a Problem.
import { signal } from '@preact/signals'

/** Problem is a request that failed: a problem document of the API (RFC 9457), or no response at all. */
export class Problem extends Error {
  constructor(
    /** The API's error code, or `unreachable`. */
    readonly code: string,
    /** The HTTP status, or 0 without a response. */
    readonly status: number,
    /** One or two sentences for people. */
    message: string,
  ) {
    super(message)
    this.name = 'Problem'
  }

  /** Reports whether the same request may succeed soon: the node, the leader or the majority is away. */
  get passing(): boolean {
    return this.status === 0 || this.status === 429 || this.status >= 500
  }
}

/** Returns the text that people see for the cause of a failure. */
export const messageOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause))

export interface CallOptions {
  /** Parameters of the query. Undefined and empty values are left out. */
  query?: Record<string, string | number | boolean | undefined>
  /** Sent as JSON. */
  body?: unknown
  /** After this time the request fails. */
  timeoutMS?: number
  signal?: AbortSignal
}

/** The id of the node that gave the last response. */
export const answeredBy = signal('')

/** Whether this is a development cluster, which offers to kill its leader. */
export const isDevelopment = signal(false)

const timeoutMS = 8_000

/** Path puts values into a path: path`/cluster/nodes/${id}/`. */
export function path(parts: TemplateStringsArray, ...values: string[]): string {
  return parts.reduce((built, part, i) => built + encodeURIComponent(values[i - 1] ?? '') + part)
}

/** Adds the non-empty parameters to a path. */
export function withQuery(to: string, query: CallOptions['query'] = {}): string {
  const pairs = new URLSearchParams()
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined && value !== '' && value !== false) pairs.set(name, String(value))
  }
  return `${pairs}` ? `${to}?${pairs}` : to
}

/**
 * Call sends a request and returns the response's JSON. It throws a Problem. Without a login it goes to the login page.
 */
export async function call<Answer>(method: string, to: string, options: CallOptions = {}): Promise<Answer> {
  const request = new AbortController()
  const stop = () => request.abort()
  const limit = setTimeout(stop, options.timeoutMS ?? timeoutMS)
  options.signal?.addEventListener('abort', stop)
  if (options.signal?.aborted) stop()
  let answer: Response
  let text: string
  try {
    answer = await fetch(withQuery(to, options.query), {
      method,
      headers: options.body === undefined ? {} : { 'Content-Type': 'application/json' },
      body: options.body === undefined ? null : JSON.stringify(options.body),
      signal: request.signal,
      cache: 'no-store',
      redirect: 'error',
    })
    text = await answer.text()
  } catch (cause) {
    if (options.signal?.aborted) throw cause
    throw new Problem('unreachable', 0, request.signal.aborted ? 'The node did not respond in time.' : 'The node does not respond.')
  } finally {
    clearTimeout(limit)
    options.signal?.removeEventListener('abort', stop)
  }
  answeredBy.value = answer.headers.get('Holdfast-Node') ?? answeredBy.value
  if (answer.headers.has('Holdfast-Dev')) isDevelopment.value = answer.headers.get('Holdfast-Dev') === 'kill-leader'
  if (answer.ok) return parse(text) as Answer
  if (answer.status === 401) goToLogin()
  const { code, title, detail } = (parse(text) ?? {}) as Partial<Record<'code' | 'title' | 'detail', string>>
  throw new Problem(code ?? `http_${answer.status}`, answer.status, sentence(detail || title || `The node responded with status ${answer.status}.`))
}

/**
 * Leaves the console for the login page, which leads back to this page. A hidden tab waits until somebody looks at it: perhaps
 * they have logged in again in another tab.
 */
export function goToLogin(): void {
  if (document.hidden) return
  location.assign(withQuery('/login', { next: location.pathname + location.search }))
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Begins a text with a capital letter, unless its first word may be the name of a node, and ends it with a full stop. */
export function sentence(text: string): string {
  const begun = text.trim().replace(/^[a-z]+(?=[\s,:])/, (word) => word.charAt(0).toUpperCase() + word.slice(1))
  return begun && !/[.!?]$/.test(begun) ? `${begun}.` : begun
}
