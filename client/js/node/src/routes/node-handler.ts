import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { toRequest } from "./node-request.js";

/** A handler with the `Request` and `Response` of the Fetch API. */
export type Handler = (request: Request) => Promise<Response>;

/** A handler for `http.createServer`, Express and Connect. */
export type NodeHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  next?: (error?: unknown) => void,
) => Promise<void>;

/**
 * Converts `handler` for the server of Node.js and for Express: `app.use("/api/session", toNodeHandler(handler))`,
 * before or after `express.json()`. Errors go to `next`. Without `next` they are logged, and the response has status
 * 500.
 */
export function toNodeHandler(handler: Handler): NodeHandler {
  return async (request, response, next = (error) => fail(response, error)) => {
    try {
      const asked = toRequest(request);
      await send(asked ? await handler(asked) : new Response(null, { status: 400 }), response);
    } catch (error) {
      // Ignore the errors that a client causes when it disconnects during the request or the response.
      if (error !== request.errored && (error as NodeJS.ErrnoException).code !== "ERR_STREAM_PREMATURE_CLOSE") {
        next(error);
      }
    } finally {
      request.resume(); // read the rest of the body, or the next request on this connection would never be read
    }
  };
}

/** Streams the body to the client, and stops if the client disconnects. */
async function send(answer: Response, response: ServerResponse): Promise<void> {
  const { stream } = response as { stream?: { destroyed: boolean } }; // only with HTTP/2
  if ((stream ?? response).destroyed) {
    return answer.body?.cancel(); // `pipeline` would throw or hang, and leave the body open
  }
  response.statusCode = answer.status;
  answer.headers.forEach((value, name) => {
    if (name === "set-cookie") {
      response.appendHeader(name, value);
    } else if (name !== "connection" || response.req.httpVersionMajor < 2) {
      response.setHeader(name, value);
    }
  });
  if (answer.body) {
    await pipeline(Readable.fromWeb(answer.body), response);
  } else {
    response.end();
  }
}

function fail(response: ServerResponse, error: unknown): void {
  console.error(error);
  if (response.headersSent) {
    response.destroy();
  } else {
    response.writeHead(500).end();
  }
}
