// The confirmation dialog. It shows the effect of an action before somebody can start it.
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { messageOf } from '../http'
import { Button } from './button'
import { notify } from './notes'
import { Mark } from './badge'

export interface Question {
  /** A question: "Drain n2?" */
  title: string
  /** What the action means. */
  text?: ComponentChildren
  /** Names the action on the button: "Drain n2". */
  action: string
  /** The action destroys something or interrupts a service. */
  danger?: boolean
  /** Asks the server for the effect, for example by a dry run. If it throws, the action cannot be started. */
  preview?: () => Promise<ComponentChildren>
  /** Carries out the action, and returns the message about its result, or a further question that takes the place of this one. */
  act: () => Promise<string | Question>
  /** Loads new data. It is called after every attempt, because a failed one may have had an effect. */
  done: () => void
}

const question = signal<Question | null>(null)

/** Opens the dialog. */
export function confirm(asked: Question): void {
  question.value = asked
}

/** Where the reader has last clicked or tapped. */
let finger = { clientX: 0, clientY: 0 }

/** Lifts a dialog whose action has appeared under the finger, where the second tap of a slow double tap would confirm it. */
function avoidFinger(dialog: HTMLDialogElement): void {
  const action = dialog.querySelector('footer > :last-child')?.getBoundingClientRect()
  const { clientX: x, clientY: y } = finger
  const reach = 32 // the second tap is a little off, and phones snap it to a nearby button
  if (!action || x < action.left - reach || x > action.right + reach || y < action.top - reach || y > action.bottom + reach) return
  const below = `${100 * (1 - (y - reach) / innerHeight)}dvh`
  Object.assign(dialog.style, { marginBottom: below, maxHeight: `calc(100dvh - 1rem - ${below})` })
}

/** The place of the dialog; the shell has one. */
export function ConfirmDialog() {
  const asked = question.value
  // After a step back, a question about "this session" would seem to be about another one.
  useEffect(() => addEventListener('popstate', () => (question.value = null)), [])
  useEffect(() => addEventListener('click', (event) => (finger = event), { capture: true }), [])
  return asked && <Dialog key={asked.title} {...asked} />
}

function Dialog({ title, text, action, danger = false, preview, act, done }: Question) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [effect, setEffect] = useState<ComponentChildren>(null)
  const [state, setState] = useState<'checking' | 'ready' | 'refused' | 'acting'>(preview ? 'checking' : 'ready')
  const [fault, setFault] = useState('')

  useLayoutEffect(() => {
    dialog.current?.showModal()
    let open = true
    preview?.().then(
      (shown) => {
        if (!open) return
        setEffect(shown)
        setState('ready')
      },
      (cause) => {
        if (!open) return
        setFault(messageOf(cause))
        setState('refused')
      },
    )
    return () => {
      open = false
    }
  }, [])

  useLayoutEffect(() => {
    if (dialog.current) avoidFinger(dialog.current)
  }, [effect])

  const close = () => dialog.current?.close()
  const run = async ({ detail: clicks }: MouseEvent) => {
    if (clicks > 1) return // a double click would confirm a question that has only just appeared
    setState('acting')
    setFault('')
    try {
      const result = await act()
      if (typeof result === 'string') {
        notify(result)
        close()
      } else if (dialog.current?.open) {
        confirm(result)
      }
    } catch (cause) {
      if (!dialog.current) notify(messageOf(cause), 'fail') // somebody has closed the dialog in the meantime
      setFault(messageOf(cause))
      setState('ready')
    } finally {
      done()
    }
  }

  return (
    <dialog ref={dialog} class="dialog" aria-labelledby="dialog-title" onClose={() => (question.value = null)}>
      <h2 id="dialog-title">{title}</h2>
      {text && <div class="dialog-text">{text}</div>}
      <div class="dialog-effect" aria-live="polite">
        {state === 'checking' ? <p class="dim">Checking the effect…</p> : effect}
        {fault && <p class="fault"><Mark level="fail" /> {fault}</p>}
      </div>
      <footer>
        <Button onClick={close}>{state === 'refused' || state === 'acting' ? 'Close' : 'Cancel'}</Button>
        {state !== 'refused' && (
          <Button kind={danger ? 'danger' : 'primary'} busy={state === 'acting'} disabled={state === 'checking'} onClick={run}>{action}</Button>
        )}
      </footer>
    </dialog>
  )
}
