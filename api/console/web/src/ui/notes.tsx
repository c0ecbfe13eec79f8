// What the console tells about its own work: results of actions, problems, empty lists.
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { messageOf, type Problem } from '../http'
import { oldMS, type Polled } from '../poll'
import { Button } from './button'
import { CloseIcon } from './icons'
import { Mark } from './badge'
import { Ago, now } from './time'

interface Message {
  id: number
  text: string
  level: 'ok' | 'fail'
}

const messages = signal<Message[]>([])
let lastID = 0

/** Tells the result of an action at the edge of the page, and to screen readers. Failures stay until they are closed. */
export function notify(text: string, level: Message['level'] = 'ok'): void {
  const id = ++lastID
  messages.value = [...messages.value.slice(-2), { id, text, level }]
  if (level === 'ok') setTimeout(() => dismiss(id), 8_000)
}

const dismiss = (id: number) => {
  messages.value = messages.value.filter((message) => message.id !== id)
}

/**
 * Returns whether an action is going on, and a function that starts one. That function tells the text that the action
 * returns, or why it failed, and then calls `done`.
 */
export function useAction(done: () => void = () => {}): [busy: boolean, run: (act: () => Promise<unknown>) => Promise<void>] {
  const [busy, setBusy] = useState(false)
  const run = async (act: () => Promise<unknown>) => {
    setBusy(true)
    await act().then((result) => typeof result === 'string' && notify(result), (cause: unknown) => notify(messageOf(cause), 'fail'))
    setBusy(false)
    done()
  }
  return [busy, run]
}

/** The place where notify shows its messages; the shell has one. */
export function Messages() {
  return (
    <div class="messages" role="status" aria-live="polite">
      {messages.value.map(({ id, text, level }) => (
        <div key={id} class="message">
          <Mark level={level} />
          <p>{text}</p>
          <button type="button" class="menu-button" aria-label="Close this message" onClick={() => dismiss(id)}><CloseIcon /></button>
        </div>
      ))}
    </div>
  )
}

/** A quiet line while the data of a page are older than they should be. It keeps its place, so nothing jumps. */
export function Freshness({ of: { data, problem, at = 0 }, note }: { of: Polled<unknown>; note?: string }) {
  return (
    <div class="freshness" role="status">
      {data !== undefined && (problem || note || now.value - at > oldMS) && (
        <p>
          <Mark level="warn" /> {problem ? `Not up to date: ${problem.message}` : note ?? 'May be out of date.'} {problem?.passing && 'Trying again.'}{' '}
          <span class="dim">Last data: <Ago at={at} />.</span>
        </p>
      )}
    </div>
  )
}

/** Takes the place of data that could not be loaded. */
export function Trouble({ problem, retry }: { problem: Problem; retry?: () => void }) {
  return (
    <div class="empty" role="alert">
      <p class="empty-title"><Mark level="fail" /> {problem.message}</p>
      {problem.passing && <p>The page keeps trying.</p>}
      {retry && problem.passing && <Button onClick={retry}>Try again</Button>}
    </div>
  )
}

/** Takes the place of an empty list, and says what to do. */
export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <p class="empty-title">{title}</p>
      {children}
    </div>
  )
}

/** Shows the data once they are there, and until then that they are loading or why they are missing. */
export function Loaded<Data>({ from, children }: { from: Polled<Data>; children: (data: Data) => ComponentChildren }) {
  if (from.data !== undefined) return <>{children(from.data)}</>
  if (from.problem) return <Trouble problem={from.problem} retry={from.refresh} />
  return <Loading />
}

/** After this time, people want to know what they wait for. */
const lateAfterMS = 2_000

function Loading() {
  const [late, setLate] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), lateAfterMS)
    return () => clearTimeout(timer)
  }, [])
  return <p class="loading" role="status">{late ? 'The node is busy, or waiting for the leader. This can take 10 seconds…' : 'Loading…'}</p>
}
