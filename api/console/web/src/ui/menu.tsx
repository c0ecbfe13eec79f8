// A button that opens a list of actions or settings. It closes with Escape and with a click elsewhere.
// It is a dialog, because popovers are too new for the browsers of build.mjs.
import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'

interface MenuProps {
  /** What the button opens, for screen readers: "Actions for n2". */
  label: string
  /** The content of the button. */
  face: ComponentChildren
  class?: string
  children: ComponentChildren
}

export function Menu({ label, face, class: extra = '', children }: MenuProps) {
  const button = useRef<HTMLButtonElement>(null)
  const list = useRef<HTMLDialogElement>(null)

  // Opens the list below the button, or above it if there is more room, and aligns it with the button.
  const open = () => {
    if (!button.current || !list.current) return
    list.current.showModal()
    const at = button.current.getBoundingClientRect()
    const { offsetWidth: width, offsetHeight: height, style } = list.current
    const { clientWidth } = document.documentElement // without the scroll bar
    const below = at.bottom + 4 + height <= innerHeight - 8 || at.top < innerHeight / 2
    style.top = `${Math.max(8, below ? at.bottom + 4 : at.top - 4 - height)}px`
    style.left = `${Math.max(8, at.left < clientWidth / 2 ? at.left : at.right - width)}px`
    list.current.querySelector<HTMLElement>('button:enabled, a, input:checked')?.focus()
  }

  return (
    <>
      <button type="button" ref={button} class={`menu-button ${extra}`} aria-haspopup="dialog" aria-label={label} onClick={open}>{face}</button>
      <dialog ref={list} class="menu" aria-label={label} onClick={(event) => {
        if (event.target === list.current || (event.target instanceof Element && event.target.closest('button'))) list.current?.close()
      }}>
        {children}
      </dialog>
    </>
  )
}
