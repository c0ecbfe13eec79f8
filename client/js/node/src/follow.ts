import { Answer } from "./transport/answer.js";
import { HoldfastError, UnavailableError } from "./errors.js";
import type { FollowOptions } from "./options.js";
import { AttemptTimeout, pause } from "./transport/attempt-timeout.js";
import type { Scope } from "./scope.js";
import { type Message, messages } from "./sse.js";
import type { EventType, SessionEvent } from "./types.js";
import type { Wait } from "./warnings.js";

/**
 * Limits in milliseconds: until a stream is open, and then between two chunks of data. Nodes send a comment every 15 s.
 * A frozen node reports no rotation, so the stream must reconnect within the old token's 30 s of grace.
 */
const openTimeout = 6_000;
const silenceTimeout = 20_000;

/** Milliseconds after which a stream counts as successful. The next one is then opened without a pause. */
const stableTime = 5_000;

/**
 * Returns the milliseconds that a browser's stream waits after it has broken. When a node dies, thousands of streams
 * break at once. If they all returned at once, they would keep the other nodes from electing a leader.
 */
const spread = (): number => 1_000 + 7_000 * Math.random();

export interface StreamOptions extends FollowOptions {
  /**
   * The stream is forwarded to a browser. It waits after it has broken, and throws if no node has room for it, because a
   * browser doesn't poll while its stream is open.
   */
  forBrowser?: boolean;
}

/**
 * Follows an event stream. If a node fails, the stream continues on the next node, after the last event received. The
 * stream ends when `signal` aborts, after an event whose type is in `last`, and when the followed session has ended.
 * Throws errors that a retry cannot fix.
 */
export async function* follow<Event extends SessionEvent>(
  scope: Scope,
  path: string,
  { lastEventId, signal, forBrowser }: StreamOptions,
  last: readonly EventType[] = [],
): AsyncGenerator<Event, void, undefined> {
  const { nodes } = scope.transport;
  const wait = scope.transport.waiting();
  let rotated: string | undefined;
  try {
    for (let failures = 0; !signal?.aborted;) {
      wait.begin();
      const node = nodes.next();
      const { token } = scope;
      const began = performance.now();
      let [wasOpen, timedOut] = [false, false];
      try {
        for await (const { id, event, data } of open(scope, node, path, lastEventId, signal, wait)) {
          wasOpen = true;
          lastEventId = id ?? lastEventId;
          if (data) {
            const told = JSON.parse(data) as Event;
            if (told.type === "rotated") {
              rotated = token;
            }
            yield { ...told, type: event };
          }
          if (last.includes(event as EventType)) {
            return;
          }
        }
      } catch (error) {
        if (signal?.aborted || (error as HoldfastError).code === "session_invalid") {
          return;
        }
        if (!(error instanceof UnavailableError)) {
          throw error;
        }
        if (forBrowser && error.code === "overloaded" && failures >= nodes.count) {
          throw error;
        }
        nodes.fault = error;
        timedOut = error.code === "timeout";
      }
      if (rotated !== undefined && rotated === scope.token) {
        return; // the token was rotated, so this one is about to become invalid
      }
      nodes.failed(node);
      failures = performance.now() - began > stableTime ? 1 : failures + 1;
      // Timeouts are already spread, and a frozen node has used up most of a rotation's grace.
      const ms = forBrowser && wasOpen && !timedOut ? spread() : scope.transport.backoff(failures);
      await pause(ms, signal).catch(() => {}); // the loop condition checks the signal
      while (forBrowser && !signal?.aborted && !nodes.mayRetry()) {
        await pause(spread(), signal).catch(() => {});
      }
    }
  } finally {
    wait.end();
  }
}

/** Opens the stream on one node, and yields its messages. Ends `wait` when the node has answered. */
async function* open(
  scope: Scope,
  node: string,
  path: string,
  lastEventId: string | undefined,
  signal: AbortSignal | undefined,
  wait: Wait,
): AsyncGenerator<Message, void, undefined> {
  const timeout = new AttemptTimeout(openTimeout, signal);
  try {
    const headers = scope.headers({
      ...scope.freshness(path, {}),
      Accept: "text/event-stream",
      "Last-Event-ID": lastEventId,
    });
    const response = await scope.transport.send(node, { method: "GET", path, headers }, timeout);
    if (response.status !== 200) {
      throw scope.refusal(new Answer(response, await response.arrayBuffer()));
    }
    scope.transport.nodes.answered(node);
    wait.end();
    yield* messages(response.body as unknown as AsyncIterable<Uint8Array>, () => timeout.renew(silenceTimeout));
  } catch (error) {
    throw error instanceof HoldfastError ? error : timeout.explain(node, error);
  } finally {
    timeout.end();
  }
}
