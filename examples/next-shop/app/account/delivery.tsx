"use client";

import { useState } from "react";
import { ActionButton } from "../action-button";

export function Delivery() {
  const [arrival, setArrival] = useState<string>();
  const ask = async () => {
    const response = await fetch("/api/delivery");
    if (!response.ok) throw new Error(`status ${response.status}`);
    setArrival((await response.json()).arrival);
  };
  if (arrival) return <p id="arrival">It arrives on {arrival}.</p>;
  return (
    <ActionButton action={ask} pending="Looking it up…" failure="We couldn't look that up. Please try again.">
      When does my coffee arrive?
    </ActionButton>
  );
}
