import type { UnderlyingSource } from "node:stream/web";
import type { OwnEvent } from "../types.js";
import { onShutdown, streams } from "./shutdown.js";
import type { StreamLimit } from "./stream-limit.js";

/** Milliseconds between two comments in a stream without events. The comments keep proxies from closing the stream. */
const pulseMs = 15_000;

/** Milliseconds until a browser reconnects after the cluster has rejected its stream. It then reads the session, too. */
const rejectedMs = 30_000;

/** Returns the milliseconds until a browser reconnects after its stream has made room. A visible tab polls in that time. */
const displacedMs = (): number => Math.round(300_000 * (1 + Math.random()));

/** Returns the milliseconds until a browser reconnects after a shutdown. The next process gets about 20 streams a second. */
const shutdownMs = (): number => Math.round(1_000 + Math.min(300_000, 50 * streams().open.size) * Math.random());

type Outcome = IteratorResult<OwnEvent> | "rejected";

/**
 * Returns a function that waits for the next event, and returns undefined if `pulseMs` passes first. It avoids
 * `Promise.race`, because each race would stay in memory until the event arrives, which may take days.
 */
function withPulse(events: AsyncIterable<OwnEvent>): () => Promise<Outcome | undefined> {
  const iterator = events[Symbol.asyncIterator]();
  let isRequested = false;
  let arrived: Outcome | undefined;
  let wake: () => void;
  const arrive = (outcome: Outcome): void => {
    arrived = outcome;
    wake();
  };
  return async () => {
    if (!isRequested) {
      iterator.next().then(arrive, () => arrive("rejected"));
    }
    if (!arrived) {
      let timer: ReturnType<typeof setTimeout>;
      await new Promise<void>((resolve) => {
        wake = resolve;
        timer = setTimeout(resolve, pulseMs);
      });
      clearTimeout(timer!);
    }
    const outcome = arrived;
    arrived = undefined;
    isRequested = !outcome;
    return outcome;
  };
}

/**
 * Returns a response that sends each event immediately, as Server-Sent Events. `no-transform` disables compression in
 * Next.js and in the `compression` middleware of Express, which would delay events. X-Accel-Buffering disables the
 * buffer of nginx. `Connection: close` keeps the browser from reconnecting to a server that is shutting down.
 *
 * `stop` must end `events`. It is called when the browser disconnects, the stream is displaced, or the process is told to
 * stop. The next event is requested only when the browser reads, so a slow browser does not fill the memory of this process.
 */
export function eventStream(events: AsyncIterable<OwnEvent>, stop: () => void, limit?: StreamLimit): Response {
  const encoder = new TextEncoder();
  const next = withPulse(events);
  let forget: (() => void) | undefined;
  let retryMs: number | undefined;
  const source: UnderlyingSource<Uint8Array> = {
    start: (controller) => controller.enqueue(encoder.encode("retry: 1000\n\n")),
    async pull(controller) {
      // Not earlier: if the visitor has left, Next.js neither reads nor cancels the body.
      if (!forget) {
        limit?.makeRoom();
        forget = onShutdown((reason) => {
          retryMs = reason === "displaced" ? displacedMs() : shutdownMs();
          stop();
        });
      }
      const result = await next();
      if (!result) {
        return controller.enqueue(encoder.encode(":\n\n"));
      }
      if (result === "rejected" || result.done) {
        if (result === "rejected" || retryMs) {
          controller.enqueue(encoder.encode(`retry: ${retryMs ?? rejectedMs}\n\n`));
        }
        forget();
        return controller.close();
      }
      const { id, type } = result.value;
      controller.enqueue(encoder.encode(`id: ${id}\nevent: ${type}\ndata: ${JSON.stringify(result.value)}\n\n`));
    },
    cancel() {
      forget?.();
      stop();
    },
  };
  const body = new ReadableStream(source, { highWaterMark: 0 });
  return new Response(body, {
    headers: {
      "Content-Type": "text/event-stream",
      "Cache-Control": "private, no-store, no-transform",
      Connection: "close",
      "X-Accel-Buffering": "no",
    },
  });
}
