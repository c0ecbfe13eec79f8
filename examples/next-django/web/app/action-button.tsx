"use client";

import { unstable_isUnrecognizedActionError, unstable_rethrow } from "next/navigation";
import { useActionState, type ComponentProps, type ReactNode } from "react";

interface Props extends ComponentProps<"button"> {
  action: () => Promise<unknown>;
  /** The label while the action runs. */
  pending: string;
  /** The message if the action fails. It may still have taken effect. */
  failure: string;
}

/** Runs a server action, and shows its failure next to the button. Otherwise, error.tsx would replace the page. */
export function ActionButton({ action, pending, failure, disabled, children, ...props }: Props): ReactNode {
  const [hasFailed, run, isPending] = useActionState(async () => {
    try {
      await action();
      return false;
    } catch (error) {
      unstable_rethrow(error); // a redirect
      if (unstable_isUnrecognizedActionError(error)) throw error; // after a deploy, only error.tsx's reload helps
      return true;
    }
  }, false);
  return (
    <form action={run}>
      <button {...props} disabled={disabled || isPending}>{isPending ? pending : children}</button>
      <p role="alert">{hasFailed && !isPending && !disabled && failure}</p>
    </form>
  );
}
