"use client";

import { useSession, type Patch } from "@holdfast/react";
import { startTransition, useOptimistic, useState } from "react";
import type { ShopData } from "@/lib/session";

/** Settings that the browser changes directly. Two tabs can change different settings at the same time. */
export function Preferences() {
  const { session, update } = useSession<ShopData>();
  // The new value is shown immediately and reverted if the server rejects it.
  const [shown, show] = useOptimistic(
    session?.data,
    (data, patch: Patch<ShopData>) => ({ ...data, ...patch }) as ShopData,
  );
  const [hasFailed, setHasFailed] = useState(false);
  const change = (patch: Patch<ShopData>) => {
    setHasFailed(false);
    startTransition(async () => {
      show(patch);
      await update(patch).catch(() => setHasFailed(true));
    });
  };
  if (!shown) return null;
  return (
    <section>
      <h2>Preferences</h2>
      <label>
        Grind
        <select
          name="grind"
          value={shown.grind ?? "filter"}
          onChange={(event) => change({ grind: event.target.value })}
        >
          <option value="filter">Filter</option>
          <option value="espresso">Espresso</option>
          <option value="beans">I grind it myself</option>
        </select>
      </label>
      <label className="check">
        <input
          name="newsletter"
          type="checkbox"
          checked={shown.newsletter ?? false}
          onChange={(event) => change({ newsletter: event.target.checked })}
        />
        Write to me when a harvest comes in
      </label>
      {hasFailed && <p role="alert">We couldn't confirm that change. Please try again.</p>}
    </section>
  );
}
