"use client";

import { useImpersonation } from "@holdfast/next/client";
import { ActionButton } from "./action-button";

/** Reminds staff that they act for a customer. */
export function Acting() {
  const acting = useImpersonation();
  if (!acting) return null;
  return (
    <aside className="acting">
      You act for {acting.userId}: {acting.reason}. Payments are for customers only.
      <ActionButton action={acting.stop} pending="Switching…" failure="You may still act for this customer. Try again.">
        Back to my own account
      </ActionButton>
    </aside>
  );
}
