/** The most milliseconds that a late timer adds. */
const longestGrace = 1000;

/**
 * Limits a wait for a node. After the application has blocked its event loop, runtimes run the due timers before they
 * read the sockets, where the response may be waiting. So a late timer waits again, for as long as it was late. It does
 * that only once, so that a call to a dead node ends even in a process that is always busy.
 */
export class Timer {
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(expire: () => void, ms: number) {
    const due = performance.now() + ms;
    this.#set(() => {
      const late = performance.now() - due;
      return late < 1 ? expire() : this.#set(expire, Math.min(late, longestGrace));
    }, ms);
  }

  clear(): void {
    clearTimeout(this.#timer);
  }

  #set(run: () => void, ms: number): void {
    this.#timer = setTimeout(run, ms);
    this.#timer.unref?.(); // the timer need not keep the process alive, because the connection does
  }
}

/** Like `AbortSignal.timeout`, but with a `Timer`. */
export function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController();
  new Timer(() => controller.abort(new DOMException("no node responded in time", "TimeoutError")), ms);
  return controller.signal;
}
