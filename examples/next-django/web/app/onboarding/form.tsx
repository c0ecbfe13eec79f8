"use client";

import { useSession } from "@holdfast/next/client";
import { useActionState, type ReactNode } from "react";

function rejectBlank({ currentTarget: field }: { currentTarget: HTMLInputElement }): void {
  field.setCustomValidity(field.value.trim() ? "" : "Enter a name for your team.");
}

export function TeamForm(): ReactNode {
  const { updateSession } = useSession();
  const [{ name, hasFailed }, save, isSaving] = useActionState(async (_: unknown, body: FormData) => {
    const response = await fetch("/api/onboarding/", { method: "POST", body }).catch(() => null);
    await updateSession(); // reads what Django has written, and renders the page again
    return { name: String(body.get("name")), hasFailed: !response?.ok }; // React resets the field to this name
  }, { name: "", hasFailed: false });
  return (
    <form className="card" action={save}>
      <h1>Welcome aboard</h1>
      <label>
        What is your team called?
        <input name="name" defaultValue={name} required onInput={rejectBlank} maxLength={100} autoFocus />
      </label>
      {hasFailed && <p role="alert">We couldn't finish setting up your team. Please try again.</p>}
      <button disabled={isSaving}>{isSaving ? "Creating…" : "Create team"}</button>
    </form>
  );
}
