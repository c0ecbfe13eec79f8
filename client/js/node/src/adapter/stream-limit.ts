import { heapLimit, isWorkers } from "../builtins.js";
import { streams } from "./shutdown.js";

/** The bytes of heap that a stream takes in Next.js, rounded up. */
const streamBytes = 100_000;

const warningMs = 60_000;

/** Returns how many streams fit into a third of the heap, or of the container's memory if that is smaller. */
function defaultLimit(): number {
  const heap = heapLimit();
  if (!heap) return Infinity;
  const container = "Deno" in globalThis ? 0 : globalThis.process.constrainedMemory?.(); // Deno would need --allow-sys
  return Math.floor(Math.min(heap, container || Infinity) / 3 / streamBytes);
}

/** Keeps the event streams of open browsers from exhausting the memory of the process. */
export class StreamLimit {
  readonly #max: number;
  readonly #warn: (message: string) => void;

  constructor(maxStreams: number | undefined, warn: (message: string) => void) {
    if (maxStreams !== undefined && maxStreams !== Infinity && !(Number.isInteger(maxStreams) && maxStreams > 0)) {
      const value = typeof maxStreams === "number" ? maxStreams : JSON.stringify(maxStreams);
      throw new TypeError(`maxStreams ${value}: must be a positive integer or Infinity`);
    }
    this.#max = isWorkers() ? Infinity : (maxStreams ?? defaultLimit()); // on Workers, one request can't end another's
    this.#warn = warn;
  }

  /** Ends the oldest stream if the process has no room for another. The oldest is likely to be a forgotten tab's. */
  makeRoom(): void {
    const all = streams();
    const [oldest] = all.open;
    if (!oldest || all.open.size < this.#max) {
      return;
    }
    all.open.delete(oldest);
    oldest("displaced");
    if (performance.now() - (all.warned ?? -Infinity) >= warningMs) {
      all.warned = performance.now();
      this.#warn(
        `this process has reached its limit of ${this.#max} event streams, so the oldest make room. Their tabs poll, and show ` +
          "a logout or an update up to 90 seconds late. Add memory or processes, or raise the option maxStreams if the heap has room.",
      );
    }
  }
}
