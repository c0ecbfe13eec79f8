"use client";

import type { ComponentProps, ReactNode } from "react";

/** Ignores the second click of a double click, because by then the next row may have moved under the pointer. */
export function SingleClickForm(props: ComponentProps<"form">): ReactNode {
  return <form {...props} onClick={(event) => event.detail > 1 && event.preventDefault()} />;
}
