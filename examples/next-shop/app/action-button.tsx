"use client";

import { useActionState, type ComponentProps, type ReactNode } from "react";

interface Props extends ComponentProps<"button"> {
  action: () => Promise<unknown>;
  /** The label while the action runs. */
  pending: string;
  /** The message if the action fails. It may still have taken effect. */
  failure: string;
}

/** Shows that its action is pending, or has failed. */
export function ActionButton({ action, pending, failure, disabled, children, ...props }: Props): ReactNode {
  const [hasFailed, run, isPending] = useActionState(() => action().then(() => false, () => true), false);
  return (
    <form action={run}>
      <button {...props} disabled={disabled || isPending}>{isPending ? pending : children}</button>
      <p role="alert">{hasFailed && !isPending && !disabled && failure}</p>
    </form>
  );
}
