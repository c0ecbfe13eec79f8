// Plain node:http with WebSockets. It has only the routes for ../entries_test.go.
import { createHoldfast, toNodeHandler } from "@holdfast/node/routes";
import { createServer } from "node:http";
import { WebSocketServer } from "ws";
import { callAlone, callWithRequest, guardsOf } from "./alone.js";
import { options } from "./settings.js";

const sessions = createHoldfast(options);
const guards = guardsOf(sessions);
const sessionRoutes = toNodeHandler(sessions.handler);

const server = createServer((request, response) => {
  const name = request.url.split("/").at(-1);
  const send = (page) => response.end(JSON.stringify(page));
  const fail = (error) => response.writeHead(error.status ?? 500, error.headers).end();
  if (name === "static") return send({});
  if (name === "session") return sessionRoutes(request, response);
  if (name in guards) return guards[name](request, response, (error) => (error ? fail(error) : send({})));
  if (name === "visit") return callAlone(sessions.visit(request, { response }), "auth").then(send, fail);
  return callWithRequest(sessions, name, request, response).then(send, fail);
});

new WebSocketServer({ server }).on("connection", async (socket, request) => {
  socket.on("error", () => {}); // the test hangs up without a goodbye
  socket.send(JSON.stringify(await callAlone(sessions, "auth", request).catch((error) => ({ code: `thrown: ${error.code}` }))));
});
server.listen(process.env.PORT, process.env.HOST);
