import Link from "next/link";
import type { ReactNode } from "react";

export default function NotFound(): ReactNode {
  return (
    <section className="card">
      <h1>Page not found</h1>
      <Link href="/">Go to the home page</Link>
    </section>
  );
}
