"use client";

import { createElement, Fragment, type ReactNode } from "react";
import { useSession } from "./provider.js";

/**
 * Shows its children while a user is signed in. While the status is "loading", neither SignedIn nor SignedOut shows
 * anything. If another user signs in, the children lose their state.
 */
export function SignedIn({ children }: { children?: ReactNode }): ReactNode {
  const key = useSession().session?.user_id;
  return key ? createElement(Fragment, { key }, children) : null;
}

/** Shows its children while no user is signed in. */
export function SignedOut({ children }: { children?: ReactNode }): ReactNode {
  return useSession().status === "unauthenticated" ? children : null;
}
