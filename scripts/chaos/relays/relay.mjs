// Does for the JavaScript client what client/internal/relay does for the Go client.
//
//   HOLDFAST_ADDR=… HOLDFAST_KEY=… node relay.mjs ADDRESS CLIENTS
//
// CLIENTS is the directory "client" of a checkout, after `make build-js`.
import { createServer } from "node:http";
import { pathToFileURL } from "node:url";

const [address, directory] = process.argv.slice(2);
const { Holdfast } = await import(pathToFileURL(`${directory}/js/node/dist/index.js`));
const { httpTransport } = await import(pathToFileURL(`${directory}/js/node/dist/http/index.js`));
const clients = Array.from({ length: 8 }, (_, i) => new Holdfast(i % 2 ? { transport: httpTransport() } : {}));

/** Returns the body of the response, or null if the session has ended. */
async function call(holdfast, request, body) {
  const session = () => holdfast.session(request.headers.authorization.replace("Session ", ""));
  switch (request.method) {
    case "GET":
      return session().get();
    case "PATCH":
      return session().update(JSON.parse(body));
    case "DELETE":
      return session().revoke().then(() => ({}));
    case "PUT":
      return holdfast.items("load").set(request.url.split("/")[4], body, { ttl: 60 }).then(() => ({}));
  }
  return request.url === "/api/sessions/refresh/" ? session().refresh({ rotate: true }) : holdfast.create(JSON.parse(body));
}

const [host, port] = address.split(":");
createServer({ keepAliveTimeout: 0 }, async (request, response) => {
  try {
    const body = Buffer.concat(await request.toArray()); // node:stream/consumers would take a detour through a Blob
    const result = await call(clients[Math.floor(Math.random() * clients.length)], request, body);
    response.writeHead(result ? 200 : 401).end(JSON.stringify(result));
  } catch (error) {
    response.writeHead(error.code === "session_invalid" ? 401 : 502).end(String(error));
  }
}).listen({ host, port, backlog: 1024 });
