"use client";

import { useParams } from "next/navigation";
import { useEffect, useState, type ReactNode } from "react";

export interface FailureProps {
  /** Its digest is "outage" if lib/outage.ts has marked it. */
  error: { digest?: string };
  reset: () => void;
}

/** Replaces a page that has failed, and reloads it during an outage. It can't know whether the user is logged in. */
export default function Failure({ error, reset }: FailureProps): ReactNode {
  // Next.js clears the error only if the path changes. But `params` is a new object after a link to the same page, too.
  const params = useParams();
  const [failed] = useState(params);
  useEffect(() => {
    if (params !== failed) reset();
  }, [params, failed, reset]);

  const isOutage = error.digest === "outage";
  useEffect(() => {
    if (!isOutage) return;
    const timer = setTimeout(() => location.reload(), 3000);
    return () => clearTimeout(timer);
  }, [isOutage]);

  return (
    <section className="card">
      <h1>{isOutage ? "One moment" : "Something went wrong"}</h1>
      <p>
        {isOutage ? "This page tries again by itself." : "Please try again in a moment."} <a href="/">Back to the site</a>
      </p>
      <button onClick={() => location.reload()}>Reload</button>
    </section>
  );
}
