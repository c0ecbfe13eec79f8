"use client";

import { useDevices, useSession } from "@holdfast/react";
import { useState } from "react";
import { ActionButton } from "../action-button";

export function Devices() {
  return <List key={useSession().session?.id} />; // a new login starts with an empty list
}

function List() {
  const { devices, isLoading, error, refresh, signOut } = useDevices();
  const { signOutEverywhere } = useSession();
  // Each row keeps its place, even after its logout. Otherwise, a second tap would hit the next row.
  const [rows, setRows] = useState(devices);
  const added = devices.filter(({ id }) => !rows.some((row) => row.id === id));
  if (added.length) setRows([...rows, ...added]);
  return (
    <section>
      <h1>Where you are logged in</h1>
      {error && (
        <p role="alert">
          We couldn't load your devices. <button disabled={isLoading} onClick={refresh}>Try again</button>
        </p>
      )}
      <ul className="devices" aria-busy={isLoading}>
        {rows.map(({ id, device, is_current, last_active_at }) => {
          const isLive = devices.some((each) => each.id === id);
          return (
            <li key={id}>
              <b>{device.name ?? "Unknown device"}</b>
              <span>
                {device.ip}, active <time dateTime={last_active_at}>{new Date(last_active_at).toLocaleString()}</time>
              </span>
              {is_current ? (
                <i>this one</i>
              ) : (
                <ActionButton
                  className="quiet"
                  action={() => signOut(id)}
                  disabled={!isLive}
                  pending="Logging out…"
                  failure="This device may still be logged in."
                >
                  {isLive ? "Log out" : "Logged out"}
                </ActionButton>
              )}
            </li>
          );
        })}
      </ul>
      {(rows.length > 0 || error) && (
        <ActionButton
          action={signOutEverywhere}
          pending="Logging out…"
          failure="The logout didn't finish, so your devices may still be logged in. Please try again."
        >
          Log out everywhere
        </ActionButton>
      )}
    </section>
  );
}
