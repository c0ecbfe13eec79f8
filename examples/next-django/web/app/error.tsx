"use client";

import type { ReactNode } from "react";

export default function Failure(): ReactNode {
  return (
    <section className="card">
      <h1>Something went wrong</h1>
      <p>Please try again in a moment. If you were logging out, you may still be logged in.</p>
      <button onClick={() => location.reload()}>Reload</button>
    </section>
  );
}
