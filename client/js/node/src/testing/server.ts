import { Call } from "./call.js";
import { eventRoutes } from "./event-routes.js";
import { Fields } from "./fields.js";
import { itemRoutes } from "./item-routes.js";
import { KeptItems } from "./items.js";
import { Links } from "./links.js";
import { Log } from "./log.js";
import { Refusal } from "./refusal.js";
import type { Body, Reply, Route, State } from "./route.js";
import { SessionRoutes } from "./session-routes.js";
import { Sessions } from "./sessions.js";
import { stepUpRoutes } from "./step-up-routes.js";
import { checkSupported, unsupported } from "./supported.js";
import { tokenRoutes } from "./token-routes.js";

/** The HTTP API of a cluster, in memory. */
export class Server implements State {
  readonly log: Log = new Log();
  readonly sessions: Sessions = new Sessions(this.log);
  readonly items: KeptItems = Object.assign(new KeptItems(this.log), { links: new Links(this.sessions) });
  readonly #key: string;
  readonly #routes: Route[];
  readonly #writes = new Map<string, { body: string; reply: Reply }>();

  constructor(key: string, writableKeys: readonly string[], protectedKeys: readonly string[]) {
    this.#key = key;
    const fields = new Fields(writableKeys, protectedKeys);
    this.#routes = [
      ["GET", "/readyz", () => ({ body: { status: "ok" } })],
      ...new SessionRoutes(this, fields).routes(),
      ...stepUpRoutes(this, fields),
      ...tokenRoutes(this, fields),
      ...eventRoutes(this),
      ...itemRoutes(this.items),
    ];
  }

  async answer(request: Request): Promise<Response> {
    const body = await request.arrayBuffer();
    try {
      const call = new Call(request, body, this.sessions, this.#key);
      const reply = this.#once(call, () => this.#route(call));
      return this.#respond({ ...reply, body: await reply.body });
    } catch (error) {
      if (!(error instanceof Refusal)) {
        throw error;
      }
      const { status, code, message: detail } = error;
      const problem = { type: `/errors/${code}`, title: code, status, code, detail };
      return this.#respond({ status, body: problem, headers: { "Content-Type": "application/problem+json" } });
    }
  }

  #route(call: Call): Reply {
    for (const [method, path, answer] of this.#routes) {
      const pattern = new RegExp(`^${path.replaceAll("*", "([^/]+)")}/?$`);
      const parts = method === call.method && pattern.exec(call.url.pathname);
      if (parts) {
        checkSupported(call, `${method} ${path}`);
        return answer(call, ...parts.slice(1).map(decodeURIComponent));
      }
    }
    throw unsupported(`${call.method} ${call.url.pathname}`);
  }

  /**
   * Answers a call. If a write with the same Idempotency-Key, caller and URL was executed before, returns the response
   * to that write instead of executing it again.
   */
  #once(call: Call, make: () => Reply): Reply {
    const key = call.header("idempotency-key");
    if (key === null || call.url.pathname.startsWith("/api/backchannel-logout")) {
      return make();
    }
    const session = call.url.pathname.includes("/create") ? undefined : call.token;
    const scope = JSON.stringify([
      key,
      call.service,
      call.login?.sub,
      session,
      call.method,
      call.url.pathname,
      call.url.search,
    ]);
    const body = call.body.join();
    const before = this.#writes.get(scope);
    if (before && before.body !== body) {
      throw new Refusal(
        409,
        "idempotency_conflict",
        "this Idempotency-Key was used for another request, or for a login that can't be repeated anymore: generate a new one",
      );
    }
    if (before) {
      return before.reply;
    }
    const reply = make();
    this.#writes.set(scope, { body, reply });
    return reply;
  }

  #respond({ status = 200, headers, body }: Omit<Reply, "body"> & { body?: Body | undefined }): Response {
    const plain = body === undefined || body instanceof Uint8Array || body instanceof ReadableStream;
    return new Response(plain ? ((body ?? null) as never) : JSON.stringify(body), {
      status,
      headers: {
        "Content-Type": "application/json",
        "Holdfast-Index": this.log.index,
        "Holdfast-Node": "twin",
        ...headers,
      },
    });
  }
}
