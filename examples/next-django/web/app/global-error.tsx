"use client";

import type { ReactNode } from "react";
import Failure, { type FailureProps } from "./error";
import "./style.css";

/** Replaces the root layout, which throws while no node can respond. error.tsx covers only what is inside it. */
export default function GlobalError(props: FailureProps): ReactNode {
  return (
    <html lang="en">
      <body>
        <header>
          <b>Harbour Coffee for Teams</b>
        </header>
        <main>
          <Failure {...props} />
        </main>
      </body>
    </html>
  );
}
