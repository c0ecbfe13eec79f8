"use client";

import type { ReactNode } from "react";
import Trouble from "./error";
import "./shop.css";

/** Replaces the root layout, which throws while no node can respond. error.tsx covers only what is inside it. */
export default function GlobalError({ reset }: { reset: () => void }): ReactNode {
  return (
    <html lang="en">
      <body>
        <main>
          <Trouble reset={reset} />
        </main>
      </body>
    </html>
  );
}
