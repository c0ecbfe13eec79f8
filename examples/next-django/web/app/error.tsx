"use client";

import { useParams } from "next/navigation";
import { useEffect, useState, type ReactNode } from "react";

/** Replaces a page that has failed. It can't know why, or whether the user is logged in. */
export default function Failure({ reset }: { reset: () => void }): ReactNode {
  // Next.js clears the error only if the path changes. But `params` is a new object after a link to the same page, too.
  const params = useParams();
  const [failed] = useState(params);
  useEffect(() => {
    if (params !== failed) reset();
  }, [params, failed, reset]);
  return (
    <section className="card">
      <h1>Something went wrong</h1>
      <p>
        Please try again in a moment. <a href="/">Back to the site</a>
      </p>
      <button onClick={() => location.reload()}>Reload</button>
    </section>
  );
}
