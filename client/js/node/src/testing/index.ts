/**
 * A Holdfast cluster in memory, for the tests of applications. It responds like a real node, and rejects the calls
 * that it doesn't support, which docs/testing.md lists. Tests can advance its clock and simulate an outage.
 */
import { UnavailableError } from "../errors.js";
import { Holdfast } from "../holdfast.js";
import { Server } from "./server.js";

export interface TwinOptions {
  /**
   * The only keys of `data` that users can change in sessions without a list of their own, like `--writable-keys`.
   * Default: none. `"*"` stands for all but `protectedKeys`.
   */
  writableKeys?: readonly string[];
  /** The keys of `data` that only a service can change. `"name*"` matches a prefix. */
  protectedKeys?: readonly string[];
}

export function createTwin(options: TwinOptions = {}): Twin {
  return new Twin(options);
}

/** A cluster in memory, and a client of it. */
export class Twin extends Holdfast {
  /** The service key of the cluster. */
  readonly key: string;
  /** For more clients of the same cluster: `new Holdfast({ fetch: twin.fetch, key: twin.key })`. */
  readonly fetch: typeof globalThis.fetch;
  /**
   * While true, each call fails immediately with an UnavailableError. With a real cluster, it fails after the timeout.
   */
  outage: boolean = false;
  readonly #server: Server;

  constructor(options: TwinOptions) {
    const key = "hfk_twin";
    const server = new Server(key, options.writableKeys ?? [], options.protectedKeys ?? []);
    const fetch = async (...[input, init]: Parameters<typeof globalThis.fetch>): Promise<Response> => {
      if (this.outage) {
        throw new UnavailableError({ code: "no_leader", status: 503, detail: "the twin has an outage", retryAfter: 1 });
      }
      return server.answer(new Request(input, init));
    };
    super({ addresses: "http://twin.holdfast.invalid", key, fetch });
    this.key = key;
    this.fetch = fetch;
    this.#server = server;
  }

  /** Advances the clock of the cluster. Sessions and items expire by this clock. */
  advance(ms: number): void {
    this.#server.log.advance(ms);
    this.#server.sessions.live();
  }
}
