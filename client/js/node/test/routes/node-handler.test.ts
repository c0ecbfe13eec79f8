import { createHoldfast, toNodeHandler } from "@holdfast/node/routes";
import { createTwin } from "@holdfast/node/testing";
import express, { type ErrorRequestHandler, type RequestHandler } from "express";
import { once } from "node:events";
import {
  Agent,
  request,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestListener,
} from "node:http";
import { connect, createServer as createHttp2Server } from "node:http2";
import { Socket, type AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { Browser } from "../stores/browser.js";
import { expressSite, listen } from "./servers.js";

type Http2Listener = Parameters<typeof createHttp2Server>[1];
const routes = "https://shop.example/api/session";

/** Answers with the headers, URL and body that a handler receives. */
const show = toNodeHandler(async (request) => {
  const headers = Object.fromEntries(request.headers);
  return Response.json({ ...headers, url: request.url, body: await request.text() });
});
async function seen(listener: RequestListener, init: RequestInit = {}): Promise<Record<string, string>> {
  const answer = await (await listen(listener))(new Request(`${routes}?events`, init));
  return (await answer.json()) as Record<string, string>;
}

test("of the way here a handler is told what Express believes", async () => {
  const headers = {
    "X-Forwarded-For": "203.0.113.1, 192.0.2.7",
    "X-Forwarded-Host": "shop.example, inside.example",
    "X-Forwarded-Proto": "https",
  };
  const behind = { url: `${routes}?events`, "x-forwarded-host": "shop.example" };
  const app = (trust: boolean) => express().set("trust proxy", trust).use("/api/session", show);
  expect(await seen(app(true), { headers })).toMatchObject({ ...behind, "x-forwarded-for": "203.0.113.1" });
  const direct = await seen(app(false), { headers });
  expect(direct).toMatchObject({ url: `http://${direct.host}/api/session?events`, "x-forwarded-for": "127.0.0.1" });
  expect(direct).not.toHaveProperty("x-forwarded-host");

  const nearest = { ...behind, "x-forwarded-for": headers["X-Forwarded-For"] };
  expect(await seen(show, { headers }), "without Express").toMatchObject(nearest);
  expect(await seen(show)).toMatchObject({ "x-forwarded-for": "127.0.0.1" });
});

test("an old browser behind a proxy may write where Express trusts that, and pages of other origins may not", async () => {
  const holdfast = createHoldfast({ client: createTwin() });
  const write = async (trust: boolean, origin: string): Promise<number> => {
    const site = await listen(express().set("trust proxy", trust).use(expressSite(holdfast)));
    const headers = { Origin: origin, "X-Forwarded-Host": "shop.example", "X-Forwarded-Proto": "https" };
    return (await new Browser().ask(site, routes, {}, { method: "DELETE", headers })).status;
  };
  expect(await write(true, "https://shop.example")).toBe(204);
  expect(await write(true, "https://evil.example")).toBe(403);
  expect(await write(false, "https://shop.example")).toBe(403);
});

test("a body is the same, whether a parser has read it or not", async () => {
  const send = (type: string, body: string) => ({ method: "PATCH", headers: { "Content-Type": type }, body });
  const json = send("application/json", '{"theme":"dark"}');
  const text = send("text/plain", "dark");
  const none: RequestHandler = (_, __, next) => next();
  for (const parser of [express.json(), express.text(), express.raw({ type: () => true }), none]) {
    const app = express().use(parser, show);
    expect((await seen(app, json)).body).toBe(json.body);
    expect((await seen(app, text)).body).toBe(text.body);
  }
});

test("it serves HTTP/2 as well", async () => {
  const twin = createTwin({ writableKeys: ["theme"] });
  const routes = toNodeHandler(createHoldfast({ client: twin, browserWritable: ["theme"] }).handler);
  const server = createHttp2Server(routes as unknown as Http2Listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const cookie = `__Host-holdfast=${(await twin.create()).token}`;
  const ask = async (headers: OutgoingHttpHeaders, body?: string) => {
    const stream = client.request({ ":path": "/api/session", ":authority": "shop.example", cookie, ...headers });
    stream.end(body);
    const [head] = (await once(stream, "response")) as [IncomingHttpHeaders & { ":status": number }];
    return { status: head[":status"], cookies: head["set-cookie"], stream };
  };
  const write = { ":method": "PATCH", origin: "https://shop.example" };
  const written = await ask(write, '{"theme":"dark"}');
  expect(written).toMatchObject({ status: 200, cookies: [expect.stringContaining("__Host-holdfast-index=")] });
  expect(JSON.parse(await text(written.stream))).toMatchObject({ session: { data: { theme: "dark" } } });
  expect((await ask({ ...write, origin: "https://evil.example" }, "{}")).status).toBe(403);
});

test("the cookies of a login stand beside those of the application", async () => {
  const site = await listen(expressSite(createHoldfast({ client: createTwin() })));
  const answer = await site(new Request("https://shop.example/login", { method: "POST" }));
  const attributes = /^[\w-]+=[^;]+; Path=\/; Max-Age=\d+; HttpOnly; SameSite=Lax; Secure$/;
  expect(answer.headers.getSetCookie()).toEqual([
    "seen=1; Path=/",
    expect.stringMatching(attributes),
    expect.stringMatching(attributes),
  ]);
});

test("a body that nobody wants, or that is too long, leaves the connection to the next request", async () => {
  const twin = createTwin();
  const { port } = await listen(toNodeHandler(createHoldfast({ client: twin }).handler));
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  const ports = new Set<number | undefined>();
  const patch = async (token: string): Promise<number | undefined> => {
    const headers = { Cookie: `__Host-holdfast=${token}` };
    const sent = request({ port, agent, method: "PATCH", path: "/api/session", headers }).end(" ".repeat(4_000_000));
    const [answer] = (await once(sent, "response")) as [IncomingMessage];
    await once(answer.resume(), "end");
    ports.add(sent.socket!.localPort);
    return answer.statusCode;
  };
  expect(await patch("")).toBe(401);
  expect(await patch((await twin.create()).token)).toBe(413);
  expect(await patch("")).toBe(401);
  expect(ports.size).toBe(1);
});

test.each([
  ["a question", "PATCH / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nhalf"],
  ["an answer", "GET / HTTP/1.1\r\nHost: a\r\n\r\n"],
])("who goes in the middle of %s is no error", async (_, begun) => {
  const endless = (): ReadableStream => new ReadableStream({ start: (stream) => stream.enqueue(new Uint8Array(1)) });
  const handler = toNodeHandler(async (request) => new Response((await request.text()) || endless()));
  const next = vi.fn();
  const client = new Socket();
  let over: Promise<void> | undefined;
  const { port } = await listen((request, response) => {
    request.once("data", () => client.destroy());
    over = handler(request, response, next);
  });
  client.once("data", () => client.destroy());
  client.connect(port, "127.0.0.1").write(begun);
  await once(client, "close");
  await over;
  expect(next).not.toHaveBeenCalled();
});

test.each(["HTTP/1.1", "HTTP/2"])("a client that leaves before the response is no error, and its stream ends: %s", async (protocol) => {
  const [next, cancel] = [vi.fn(), vi.fn()];
  let client: { destroy(): unknown };
  let handled: Promise<void> | undefined;
  const listener: RequestListener = (request, response) => {
    handled = toNodeHandler(async () => {
      client.destroy();
      await once(response, "close");
      return new Response(new ReadableStream({ cancel }));
    })(request, response, next);
  };
  if (protocol === "HTTP/2") {
    const server = createHttp2Server(listener as unknown as Http2Listener).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const connection = (client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`));
    connection.request().on("error", () => {});
  } else {
    client = request({ host: "127.0.0.1", port: (await listen(listener)).port }).on("error", () => {}).end();
  }
  await vi.waitFor(() => expect(cancel).toHaveBeenCalled(), { timeout: 10_000 });
  await handled;
  expect(next).not.toHaveBeenCalled();
});

test("what a handler throws is the framework's to answer; without one it is a 500", async () => {
  const broken = toNodeHandler(async () => {
    throw new RangeError("broken");
  });
  const answer: ErrorRequestHandler = (error, _request, response, _next) => void response.status(418).json(`${error}`);
  const ask = async (listener: RequestListener, method = "GET") => {
    const response = await (await listen(listener))(new Request(routes, { method }));
    return [response.status, await response.text()];
  };
  expect(await ask(express().use(broken, answer))).toEqual([418, '"RangeError: broken"']);
  const log = vi.spyOn(console, "error").mockReturnValue();
  expect(await ask(broken)).toEqual([500, ""]);
  expect(log).toHaveBeenCalledWith(new RangeError("broken"));
});

test("a request that the web has no form for is refused", async () => {
  const { port } = await listen(show);
  for (const [method, host] of [
    ["TRACE", "shop.example"],
    ["GET", "no host"],
  ]) {
    const sent = request({ port, method, headers: { Host: host } }).end();
    const [answer] = (await once(sent, "response")) as [IncomingMessage];
    expect(answer.resume().statusCode).toBe(400);
  }
});
