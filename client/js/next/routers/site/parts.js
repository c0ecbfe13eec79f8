"use client";

import { useSession } from "@holdfast/next/client";
import { useRouter as usePagesRouter } from "next/compat/router";
import { useRouter } from "next/navigation";
import { startTransition, useEffect, useState } from "react";
import { describe } from "./rules";

/** Gives the test what an event handler of an app would have. */
export function Controls({ actions }) {
  const [state, appRouter, pagesRouter] = [useSession(), useRouter(), usePagesRouter()];
  useEffect(() => {
    window.app = { ...state, router: pagesRouter ?? appRouter, startTransition, actions };
  });
  return (
    <form method="post" action="/logout">
      <p id="hook">{describe(state.session)}</p>
      <a href="/invoice">Invoice</a>
    </form>
  );
}

/** Shows what the server has rendered, and keeps a copy in its state, as a form would. */
export function Rendered({ name, text }) {
  const [copy] = useState(text);
  return <p><output name={name}>{text}</output> {copy} <input name={name} /></p>;
}
