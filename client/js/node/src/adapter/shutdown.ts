/**
 * Ends event streams when the process is told to stop. A server that waits for its open responses, such as `next start`,
 * would otherwise never exit.
 */

/** Ends an open stream. */
type End = (reason?: "displaced") => void;

interface Streams {
  /** The oldest comes first. */
  open: Set<End>;
  /** The signals that have a listener of this module. */
  watched: Set<string>;
  /** When the last signal arrived, by `performance.now()`. */
  signaled: number;
  /** When the last warning about displaced streams was logged. */
  warned?: number;
}

/** Milliseconds after a signal in which new streams end at once. A process may also ignore the signal and keep running. */
const stoppingMs = 60_000;

/** All copies of this package in a process share one object, and so one listener for each signal. */
export function streams(): Streams {
  const shared = globalThis as unknown as Record<symbol, Streams | undefined>;
  return (shared[Symbol.for("@holdfast/node streams")] ??= { open: new Set(), watched: new Set(), signaled: -Infinity });
}

/**
 * Listens for the signals that the process already handles. A listener for any other signal would keep that signal from
 * ending the process.
 */
export function watchSignals(): void {
  const { process } = globalThis;
  const all = streams();
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    if (all.watched.has(signal) || !process?.listenerCount?.(signal)) {
      continue;
    }
    all.watched.add(signal);
    // This listener runs first and removes itself, because some libraries exit only if theirs is the last one.
    process.prependOnceListener(signal, () => {
      all.watched.delete(signal);
      all.signaled = performance.now();
      all.open.forEach((end) => end());
      if (process.listenerCount(signal) === 0) {
        process.kill(process.pid, signal); // the other listeners have been removed
      }
    });
  }
}

/** Calls `end` when the process is told to stop, or now if it is stopping. Returns a function that cancels this. */
export function onShutdown(end: End): () => void {
  watchSignals();
  const { open, signaled } = streams();
  if (performance.now() - signaled < stoppingMs) {
    end();
  }
  open.add(end);
  return () => open.delete(end);
}
