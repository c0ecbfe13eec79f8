// What the apps for Express and Fastify share: Holdfast's store, and the interpreter of the programs that doc.go describes.
import { get } from "node:http";
import process from "node:process";
import { setImmediate as nextTurn } from "node:timers/promises";

import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import { httpTransport } from "@holdfast/node/http";

/** @typedef {(error?: unknown) => void} Done */
/** @typedef {{ calls: string, user: string, other: string, note: string, barrier: string }} Query */

export const address = { host: process.env.HOST, port: Number(process.env.PORT) };
export const isUsual = process.env.STORE === "usual";

/** @param {(session: object) => string | undefined} user */
export function holdfastStore(user) {
  const holdfast = new Holdfast({ transport: httpTransport(), warn() {} });
  return new HoldfastStore({ holdfast, namespace: process.env.NAMESPACE, linkSessions: process.env.STORE === "linked", user });
}

/**
 * The calls that are still running, by user.
 * @type {Map<string, Promise<unknown>[]>}
 */
const running = new Map();

/**
 * The users whose requests have thrown an error that nothing caught.
 * @type {Set<string>}
 */
const crashed = new Set();

/**
 * How often each callback of a user's last program has run.
 * @type {Map<string, { step: string, runs: number }[]>}
 */
const callbacks = new Map();

/** The failure of an async callback. connect-redis leaves it unhandled, and this app ignores it, as error trackers do. */
const mailError = new Error("the mail server is down");

for (const event of ["uncaughtException", "unhandledRejection"]) {
  process.on(event, (error) => {
    if (error === mailError) {
      return;
    }
    crashed.add(error?.user ?? "unknown");
    process.stderr.write(error?.user ? "" : `${error?.stack}\n`);
  });
}

/**
 * Makes the calls of a program. With the variant "throws", a callback is written as usual, but has a bug after its check for an error.
 * With "rejects", it declares no parameter, does its work, and returns a promise that rejects.
 * @param {Query} query
 * @param {Record<string, (done: Done) => unknown>} calls
 */
export async function interpret({ calls: program, user, barrier }, calls) {
  const pause = (done) => get(barrier, (response) => response.resume().on("end", done)).on("error", done);
  const counts = [];
  callbacks.set(user, counts);
  for (const step of program.split(" ")) {
    const [name, variant] = step.split(":");
    const { promise, resolve, reject } = Promise.withResolvers();
    const count = { step, runs: 0 };
    counts.push(count);
    (calls[name] ?? pause)((...[error]) => {
      count.runs++;
      if (error) {
        return reject(error);
      }
      if (variant === "throws") {
        const bug = Object.assign(new Error("a bug in a callback"), { user });
        nextTurn().then(() => reject(bug)); // in case the store doesn't pass the error back
        throw bug;
      }
      resolve();
      return variant === "rejects" ? Promise.reject(mailError) : undefined;
    });
    if (variant === "unawaited") {
      running.set(user, [...(running.get(user) ?? []), promise.catch(() => {})]);
    } else {
      await promise;
    }
  }
}

/**
 * Returns the body for GET /settled.
 * @param {string} user
 */
export async function settled(user) {
  await Promise.all(running.get(user) ?? []);
  running.delete(user);
  return crashed.delete(user) || crashed.delete("unknown") ? "an uncaught error" : "";
}

/**
 * Returns the body for GET /callbacks.
 * @param {string} user
 */
export const unusualCounts = (user) =>
  callbacks.get(user).flatMap(({ step, runs }) => (runs === 1 ? [] : `${step} ran ${runs} times`)).join(", ");

/** The index by user that an app needs to end sessions with `store.destroy`. */
export class Index {
  /** @type {Map<string, Set<string>>} */
  #ids = new Map();
  /** @type {Map<string, string | undefined>} */
  #users = new Map();
  #store;

  /**
   * @param {import("express-session").Store} store
   * @param {(session: object) => string | undefined} userOf
   */
  constructor(store, userOf) {
    this.#store = store;
    for (const method of ["set", "compareAndSet"].filter((name) => store[name])) {
      const save = store[method].bind(store);
      store[method] = (id, ...rest) => {
        const user = userOf(rest.at(-2));
        this.#users.set(id, user);
        this.#ids.set(user, (this.#ids.get(user) ?? new Set()).add(id));
        return save(id, ...rest);
      };
    }
  }

  /**
   * @param {string} user
   * @param {string} [except]
   */
  async destroy(user, except) {
    for (const id of [...(this.#ids.get(user) ?? [])].filter((id) => id !== except && this.#users.get(id) === user)) {
      await new Promise((resolve, reject) => this.#store.destroy(id, (error) => (error ? reject(error) : resolve())));
    }
  }
}

/**
 * Ends a user's other sessions with the calls of Holdfast's store.
 * @param {HoldfastStore} store
 * @param {object} request
 */
export async function signOutOthers(store, request) {
  for (const device of await store.devices(request)) {
    if (!device.is_current) {
      await store.signOutDevice(request, device.id);
    }
  }
}
