import { once } from "node:events";
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

/** More renders than this count as a loop. */
export const mostRenders = 20;

export interface Conditions {
  /** Pages get 502. */
  isDown?: boolean;
  /** The server seems to have another build. */
  isDeployed?: boolean;
  /** Redirects lead to the other site. */
  logsInElsewhere?: boolean;
  /** Pages lose their `no-store`, so the back/forward cache may keep them. */
  isCacheable?: boolean;
  /** The event stream delivers nothing until the browser has requested the login page. */
  isStreamLate?: boolean;
  beforeRender?: () => Promise<unknown>;
}

/** A load balancer for one browser. It delays and counts renders, and also plays a slow site, such as a payment provider. */
export class Gateway {
  url = "";
  elsewhere = "";
  /** The port of Next.js. */
  port = 0;
  conditions: Conditions = {};
  renders = 0;
  hasStream = false;
  log: string[] = [];
  #open = new Set<ServerResponse>();
  #used = 0;

  async listen(host = "127.0.0.1"): Promise<this> {
    const server = createServer((asked, response) => this.#serve(asked, response).catch(() => response.destroy()));
    server.keepAliveTimeout = 0;
    await once(server.listen(0, host), "listening");
    const { port } = server.address() as AddressInfo;
    [this.url, this.elsewhere] = [`http://${host}:${port}`, `http://localhost:${port}/elsewhere`];
    return this;
  }

  /** Milliseconds without a request to Next.js in progress. */
  get quiet(): number {
    return this.#open.size ? 0 : Date.now() - this.#used;
  }

  /** Waits until no such request has been in progress for `ms`, or until `isDone`. */
  async rest(ms: number, isDone = (): boolean => this.renders > mostRenders): Promise<void> {
    for (this.#used = Date.now(); this.quiet < ms && !isDone(); ) await pause(20);
  }

  async #serve(asked: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { url = "", method, headers } = asked;
    if (!url.includes("/static/")) this.log.push(`${Date.now() % 100_000} ${method} ${url} ${headers["sec-fetch-mode"]}`);
    const html = { "Content-Type": "text/html", "Cache-Control": "no-store" };
    switch (url.split("?")[0]) {
      case "/favicon.ico":
        return response.end();
      case "/blank":
        response.setHeader("Set-Cookie", headers.cookie?.split("; ").map((pair) => `${pair}; Path=/; Max-Age=0`) ?? []);
        return response.writeHead(200, html).end("<p>Blank");
      case "/elsewhere":
        // A navigation that anything cancels in this time never arrives.
        if (headers["sec-fetch-mode"] === "navigate" && !this.conditions.logsInElsewhere) await this.rest(2000);
        return response.writeHead(200, html).end("<p>Pay");
      case "/invoice":
        return response.writeHead(200, { "Content-Type": "application/zip", "Content-Disposition": "attachment" }).end("PK");
      case "/until-rendering":
        await this.rest(1000, () => this.renders > 0);
        return response.end();
    }
    return this.#forward(asked, response);
  }

  async #forward(asked: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { url = "", method, headers } = asked;
    const { isDown, isDeployed, logsInElsewhere, isCacheable, beforeRender } = this.conditions;
    const [isPage, isStream] = [/^\/(app|pages|_next\/data)\//.test(url), url.endsWith("?events")];
    if (!isStream) this.#open.add(response);
    response.on("close", () => this.#open.delete(response) && (this.#used = Date.now()));
    if (isPage && !headers["next-router-prefetch"]) {
      this.renders++;
      await Promise.all([pause(200), beforeRender?.()]);
    }
    if (isPage && isDown) return response.writeHead(502, { "Content-Type": "text/html" }).end("<p>Bad gateway");
    const swap = (text: string): string =>
      isDeployed ? text.replace(/build-(one|two)/g, (_, id) => (id === "one" ? "build-two" : "build-one")) : text;
    const sent = asked.pipe(request({ host: "localhost", port: this.port, path: swap(url), method, headers, agent: false }));
    sent.on("error", () => response.destroy());
    response.on("close", () => sent.destroy());
    const [received] = (await once(sent, "response")) as [IncomingMessage];
    this.hasStream ||= isStream;
    if (url.endsWith("?slow")) await pause(1500);
    if (logsInElsewhere || url === "/logout") received.headers.location &&= this.elsewhere;
    if (isCacheable && isPage) received.headers["cache-control"] = "private, max-age=0";
    response.writeHead(received.statusCode!, JSON.parse(swap(JSON.stringify(received.headers))));
    for await (const chunk of received) {
      while (isStream && this.conditions.isStreamLate && !this.log.some((line) => line.includes("/login"))) await pause(50);
      response.write(isPage ? swap(chunk.toString("latin1")) : chunk, "latin1");
    }
    return response.end();
  }
}
