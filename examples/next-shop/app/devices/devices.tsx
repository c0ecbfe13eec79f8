"use client";

import { useDevices, useSession } from "@holdfast/react";
import { useState, type MouseEvent } from "react";

export function Devices() {
  const { devices, isLoading, signOut } = useDevices();
  const { signOutEverywhere } = useSession();
  const [hasFailed, setHasFailed] = useState(false);
  function logOut(click: MouseEvent, request: () => Promise<void>): void {
    if (click.detail > 1) return; // during a double click, the next row may move under the pointer
    setHasFailed(false);
    request().catch(() => setHasFailed(true));
  }
  return (
    <section>
      <h1>Where you are logged in</h1>
      <ul className="devices" aria-busy={isLoading}>
        {devices.map(({ id, device, is_current, last_active_at }) => (
          <li key={id}>
            <b>{device.name ?? "Unknown device"}</b>
            <span>
              {device.ip}, active <time dateTime={last_active_at}>{new Date(last_active_at).toLocaleString()}</time>
            </span>
            {is_current ? (
              <i>this one</i>
            ) : (
              <button className="quiet" onClick={(click) => logOut(click, () => signOut(id))}>
                Log out
              </button>
            )}
          </li>
        ))}
      </ul>
      <button onClick={(click) => logOut(click, signOutEverywhere)}>Log out everywhere</button>
      {hasFailed && <p role="alert">The logout failed, so you may still be logged in. Please try again.</p>}
    </section>
  );
}
