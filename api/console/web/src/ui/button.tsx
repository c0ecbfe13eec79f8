import type { ComponentChildren, ComponentProps } from 'preact'
import { focusOn } from '../focus'

export interface ButtonProps extends Omit<ComponentProps<'button'>, 'class'> {
  /** `primary` is the one main action of a view. `danger` cannot be undone, and `warning` leads to such an action. */
  kind?: 'plain' | 'primary' | 'danger' | 'warning' | 'quiet'
  /** Shows that the action is going on, and ignores further clicks. */
  busy?: boolean
  children: ComponentChildren
}

export function Button({ kind = 'plain', busy = false, type = 'button', onClick, children, ...rest }: ButtonProps) {
  const off = busy || rest['aria-disabled'] === true // unlike a disabled button, it keeps the focus
  return (
    <button {...rest} type={type} class={`button button-${kind}`} aria-busy={busy} aria-disabled={off || undefined} onClick={off ? undefined : onClick}>
      {children}
    </button>
  )
}

/** The button below a list that adds rows to it. The first new row gets the focus, because the button moves out of sight. */
export function MoreButton({ onClick, children }: { onClick: () => void; children: ComponentChildren }) {
  const add = (button: Element) => {
    const last = [...button.parentElement?.querySelectorAll('tbody tr, li') ?? []].at(-1)
    const added = new MutationObserver(() => {
      added.disconnect()
      if (last?.nextElementSibling instanceof HTMLElement) focusOn(last.nextElementSibling)
    })
    if (last?.parentElement) added.observe(last.parentElement, { childList: true })
    onClick()
  }
  return <Button kind="quiet" onClick={(event) => add(event.currentTarget)}>{children}</Button>
}
