/**
 * One message of an event stream. Some have only an id. If a stream breaks, the next stream begins after the last id.
 */
export interface Message {
  id?: string;
  event?: string;
  data?: string;
}

/**
 * Parses the subset of Server-Sent Events (HTML Standard, 9.2) that nodes send: lines end with a line feed, and data is
 * one line. Nodes also send comments as heartbeats. `alive` is called for each chunk received.
 */
export async function* messages(
  body: AsyncIterable<Uint8Array>,
  alive: () => void,
): AsyncGenerator<Message, void, undefined> {
  const decoder = new TextDecoder();
  let rest = "";
  const chunks = body[Symbol.asyncIterator]();
  try {
    for (let chunk = await chunks.next(); !chunk.done; chunk = await chunks.next()) {
      alive();
      const blocks = (rest + decoder.decode(chunk.value, { stream: true })).split("\n\n");
      rest = blocks.pop()!;
      yield* blocks.map(message);
    }
  } finally {
    // Closing a broken body fails. With `for await`, that error would turn the caller's `break` into a retry.
    await chunks.return?.().catch(() => {});
  }
}

function message(block: string): Message {
  return Object.fromEntries(
    block.split("\n").map((line) => {
      const colon = line.indexOf(":");
      return [line.slice(0, colon), line.slice(colon + 1).trimStart()];
    }),
  ) as Message;
}
