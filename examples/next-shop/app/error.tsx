"use client";

/** Replaces a page that could not be rendered, for example because no node could answer. The user stays logged in. */
export default function Trouble() {
  return (
    <section className="narrow">
      <h1>We cannot reach your account</h1>
      <p>You are still logged in. Please try again in a moment.</p>
      <button onClick={() => location.reload()}>Try again</button>
    </section>
  );
}
