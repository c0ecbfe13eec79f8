"use client";

import { useState, type ReactNode } from "react";

/** Shows that the logout has begun, because it takes ten seconds to fail during an outage. */
export function LogOut(): ReactNode {
  const [isPending, setIsPending] = useState(false);
  return (
    <form method="post" action="/logout" onSubmit={() => setIsPending(true)}>
      <button className="quiet">{isPending ? "Logging out…" : "Log out"}</button>
    </form>
  );
}
