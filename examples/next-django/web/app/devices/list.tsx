"use client";

import type { Session } from "@holdfast/node";
import { useState, useSyncExternalStore, type ReactNode } from "react";
import { ActionButton } from "../action-button";

interface Props {
  devices: Session<object>[];
  remove: (id: string) => Promise<void>;
}

/** Keeps each row in its place, even after its session has ended. Otherwise, a second tap would hit the next row. */
export function DeviceList({ devices, remove }: Props): ReactNode {
  const [rows, setRows] = useState(devices);
  const added = devices.filter(({ id }) => !rows.some((row) => row.id === id));
  if (added.length) setRows([...rows, ...added]);
  return (
    <ul>
      {rows.map((row) => {
        const live = devices.find(({ id }) => id === row.id);
        const { id, device, store, is_current, created_at, last_active_at } = live ?? row;
        return (
          <li key={id}>
            <div>
              <b>{device.name ?? "Unknown device"}</b> {device.ip}
            </div>
            {/* A migrated login of Django has only the times of its import. */}
            <small>{(!store || device.first_ip) && <>Logged in <Time value={created_at} /></>}</small>
            <small>{(!store || device.ip) && <>Last active <Time value={last_active_at} /></>}</small>
            <ActionButton
              className="quiet"
              action={() => remove(id)}
              disabled={is_current || !live}
              pending="Removing…"
              failure="The removal may have failed."
            >
              {!live ? "Removed" : is_current ? "This device" : "Remove"}
            </ActionButton>
          </li>
        );
      })}
    </ul>
  );
}

/** Shows a time in the visitor's time zone, which the server doesn't know. */
function Time({ value }: { value: string }): ReactNode {
  const format = (): string => new Date(value).toLocaleString([], { dateStyle: "short", timeStyle: "medium" });
  return <time dateTime={value}>{useSyncExternalStore(() => () => {}, format, () => "")}</time>;
}
