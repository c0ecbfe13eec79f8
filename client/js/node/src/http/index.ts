/** A transport for Node.js that needs less CPU time than `fetch`. */
import http from "node:http";
import https from "node:https";
import type { Exchange } from "../options.js";

export type { Exchange };

/**
 * Returns a value for the client's option `transport`. `options` configure its agents, for example with `ca`. Neither a
 * replaced `fetch` nor a global dispatcher applies to it.
 */
export function httpTransport(options: https.AgentOptions = {}): Exchange {
  const settings = { keepAlive: true, timeout: 60_000, ...options }; // nodes close idle connections after two minutes
  const agents = { plain: new http.Agent(settings), secure: new https.Agent(settings) };
  const targets = new Map<string, https.RequestOptions>();
  const targetOf = (node: string): https.RequestOptions => {
    const { protocol, hostname, port } = new URL(node);
    const target = { host: hostname.replace(/^\[|\]$/g, ""), port, agent: protocol === "https:" ? agents.secure : agents.plain };
    targets.set(node, target);
    return target;
  };
  const closeIdle = (): void => {
    const pools = Object.values(agents).flatMap((agent) => Object.values(agent.freeSockets));
    pools.flat().forEach((socket) => socket?.destroy());
  };

  const exchange: Exchange = (node, request, onAbort) =>
    new Promise((resolve, reject) => {
      const { host, port, agent } = targets.get(node) ?? targetOf(node);
      const { method, path, body } = request;
      const headers = { "Accept-Encoding": "identity", ...request.headers }; // without it, a proxy may compress the response
      let answered = false;
      const sent = (agent === agents.secure ? https : http).request({ host, port, agent, method, path, headers }, (response) => {
        answered = true;
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", reject); // also for a body that ends early
        response.on("end", () => resolve({ status: response.statusCode!, headers: response.headers, body: Buffer.concat(chunks) }));
      });
      sent.on("error", (error: NodeJS.ErrnoException) => {
        const wasClosedWhileIdle = !answered && sent.reusedSocket && error.code === "ECONNRESET";
        wasClosedWhileIdle ? resolve(exchange(node, request, onAbort)) : reject(error);
      });
      onAbort((timedOut?: boolean) => {
        const error = new Error("the attempt was aborted");
        sent.destroy(error); // closes the connection, so no later call can read the response
        reject(error); // a request that waits for a free socket reports no error until it gets one
        if (timedOut && sent.reusedSocket) {
          closeIdle(); // a NAT may have forgotten them all, or they may all lead to the same dead machine
        }
      });
      // With a string as the body, Node.js would encode the headers as UTF-8, too.
      sent.end(typeof body === "string" ? Buffer.from(body) : body);
    });
  return exchange;
}
