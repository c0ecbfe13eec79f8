"use client";

import { useCallback, useEffect, useRef, useState } from "react";
import { useProvided, useSession } from "./provider.js";
import { request, type SessionError } from "./request.js";
import type { Session } from "./session.js";

export interface Devices {
  /** The live sessions of the user, newest first. `is_current` marks the one of this browser. */
  devices: Session[];
  isLoading: boolean;
  /** The error of the last read, or null. After an error, the list keeps its entries. */
  error: SessionError | null;
  hasMore: boolean;
  /** Reads the next page and appends it to the list. */
  loadMore(): Promise<void>;
  /** Reads the list again. */
  refresh(): Promise<void>;
  /** Ends one of the sessions, unless it has already ended. Rejects with a SessionError if that fails. */
  signOut(id: string): Promise<void>;
}

interface List extends Pick<Devices, "devices" | "isLoading" | "error"> {
  /** The id of the browser's session when the list was read. The list must not be shown to another user. */
  of: string | undefined;
  next?: string | undefined;
}

const empty = (of: string | undefined): List => ({ of, devices: [], isLoading: of !== undefined, error: null });

/** Returns the devices on which the user is signed in. */
export function useDevices(): Devices {
  const { store } = useProvided();
  const of = useSession().session?.id;
  const [kept, setList] = useState(() => empty(of));
  const list = kept.of === of ? kept : empty(of);
  const turn = useRef(0);

  const read = useCallback(async (cursor?: string): Promise<void> => {
    const asked = ++turn.current;
    const put = (change: (before: List) => List): void => {
      if (asked === turn.current) setList((before) => change(before.of === of ? before : empty(of)));
    };
    put((before) => ({ ...before, isLoading: true }));
    try {
      const more = cursor === undefined ? "" : "&cursor=" + encodeURIComponent(cursor);
      const { sessions, next } = await request(store.send, "sessions", "GET", store.base + "?devices" + more);
      put((before) => ({
        of, next, isLoading: false, error: null,
        devices: cursor === undefined ? sessions : [...before.devices, ...sessions],
      }));
    } catch (error) {
      put((before) => ({ ...before, isLoading: false, error: error as SessionError }));
      store.load(); // the session may have ended
    }
  }, [store, of]);

  useEffect(() => {
    if (of) read();
    return () => { turn.current++; };
  }, [read, of]);

  const { devices, next, isLoading, error } = list;
  return {
    devices, isLoading, error,
    hasMore: next !== undefined,
    loadMore: () => next === undefined ? Promise.resolve() : read(next),
    refresh: () => read(),
    signOut: async (id) => {
      await request(store.send, "session", "DELETE", store.base + "?id=" + encodeURIComponent(id)).catch((error) => {
        if (error.code !== "not_found") throw error;
      });
      setList((before) => ({ ...before, devices: before.devices.filter((device) => device.id !== id) }));
      if (id === of) await store.load(true);
    },
  };
}
