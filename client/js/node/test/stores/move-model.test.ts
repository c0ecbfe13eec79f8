/**
 * A move never ends a session that the old store alone would have kept, and never keeps one that a logout has ended.
 *
 * Random browsers use two sites. The reference has only the old store. The other site follows the guide's steps, with
 * old and new processes side by side, and sometimes goes back. HOLDFAST_TEST_SEEDS=100-600 tries other seeds.
 */
import { HoldfastStore, type HoldfastStoreOptions } from "@holdfast/node/express-session";
import { createTwin } from "@holdfast/node/testing";
import express, { type Request, type RequestHandler } from "express";
import session, { type SessionOptions, type Store } from "express-session";
import { once } from "node:events";
import { Agent, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, expect, test, vi } from "vitest";
import { nameOf } from "../../src/stores/texts.js";
import { type Habits, OldStore } from "./old-store.js";

/** The cases in which the two sites may differ. A browser that meets one starts over. docs/express.md names them. */
const limits: Record<string, (browser: Browser, world: World) => boolean> = {
  "requests to the old code don't extend Holdfast's copy": ({ ends }) => ends.ours < Date.now() && ends.ours < ends.last,
  "requests to a process without `from` don't extend the old copy": ({ ends }, { processes }) =>
    processes.includes("from") && ends.theirs < Date.now() && ends.theirs < ends.last,
  "sync starts a new lifetime, and Holdfast extends a session that a store without `touch` wouldn't": (browser, world) =>
    (browser.wasSynced || (!world.habits.touches && !world.options.resave)) && world.hasExpired(browser),
  "after a logout everywhere, a later login on the old code ends too": ({ loginOnOldCode }, { loggedOut }) =>
    !!loginOnOldCode && loggedOut.has(loginOnOldCode),
  "a logout everywhere ends a session that the user has left on the old code": ({ user, ourUser }, { loggingOut }) =>
    !!loggingOut && ourUser === loggingOut && user !== ourUser,
  // The steps avoid the other limits:
  // - The old code learns of a logout everywhere only through a new process or sync. See `isRevoked`.
  // - sync recognizes a wrong old store only by three sessions or more. See `syncWrongly`.
  // - A tenant key's logout misses unseen logins, and an operator's in another tenant ends those with the same user ID.
  // - A rewrite can undo what the old code writes between the last read of the old store and that rewrite.
  // - undoMove passes on a logout everywhere, but not an operator's logout of one device.
};

const [firstSeed, lastSeed] = (process.env["HOLDFAST_TEST_SEEDS"] ?? "1-25").split("-").map(Number) as [number, number];
const users = ["ada", "bob"];
const minute = 60_000;

const pages: Record<string, (request: Request, user: string) => unknown> = {
  look: () => {},
  shop: ({ session }) => (session.cart = [...(session.cart ?? []), "tea"]),
  logIn: ({ session }, user) => (session.user = user),
  logInAnew: async (request, user) => {
    await promisify(request.session.regenerate).call(request.session);
    request.session.user = user;
  },
  leave: ({ session }) => Reflect.deleteProperty(session, "user"),
  logOut: ({ session }) => promisify(session.destroy).call(session),
  remember: ({ session }) => {
    session.cookie.maxAge = 20_000 * minute;
    return promisify(session.save).call(session);
  },
};

/** The session middleware of the process that gets the next request. */
let serving: RequestHandler;
const server = express()
  .set("env", "test")
  .use((request, response, next) => serving(request, response, next))
  .get("/:page/:user", async (request, response) => {
    const state = (): object => {
      const { user, cart, cookie } = request.session ?? {};
      return { user, cart, minutes: Math.round((cookie?.originalMaxAge ?? 0) / minute) };
    };
    const before = state();
    await pages[request.params.page]!(request, request.params.user);
    response.json({ before, after: state() });
  })
  .listen(0, "127.0.0.1");
const agent = new Agent({ keepAlive: true });
await once(server, "listening");
afterAll(() => {
  vi.useRealTimers();
  server.close().closeAllConnections();
});

type Process = "old" | "from" | "new";
type Page = Record<"before" | "after", { user?: string; cart?: string[]; minutes: number }>;
type Jar = { cookie: string; expires: number };

/** A browser with a cookie for each site, and what `limits` need to know about it. */
class Browser {
  reference: Jar = { cookie: "", expires: Infinity };
  moving: Jar = { cookie: "", expires: Infinity };
  /** When the session expires by its last request, and by the last request that has reached each store. */
  ends = { last: Infinity, ours: Infinity, theirs: Infinity };
  lifetime = Infinity;
  wasSynced = false;
  /** Whether the old code may not know yet that the session has ended. */
  isRevoked = false;
  user: string | undefined;
  ourUser: string | undefined;
  loginOnOldCode: string | undefined;
}

class World {
  readonly options: Pick<SessionOptions, "resave" | "rolling" | "saveUninitialized" | "cookie">;
  readonly habits: Habits;
  readonly story: string[] = [];
  processes: Process[] = ["old"];
  /** The users who were logged out everywhere during this move. */
  readonly loggedOut = new Set<string>();
  loggingOut: string | undefined;

  #seed: number;
  readonly #lifetime: number;
  readonly #twin = createTwin();
  readonly #reference: OldStore;
  readonly #old: OldStore;
  /** The options that all stores of the moving site share. */
  readonly #ours: HoldfastStoreOptions;
  #stores!: Record<Process, Store> & { from: HoldfastStore };
  #browsers = Array.from({ length: 4 }, () => new Browser());
  /** The cookies of sessions that a logout has ended. */
  readonly #stolen: string[] = [];

  constructor(seed: number) {
    this.#seed = seed;
    const draw = (): boolean => this.pick([true, false]);
    this.#lifetime = this.pick([1000, 5000]) * minute;
    const cookie = draw() ? { maxAge: this.#lifetime } : {};
    this.options = { resave: draw(), rolling: draw(), saveUninitialized: draw(), cookie };
    this.habits = { touches: draw(), hidesErrors: draw(), stamps: draw(), ttl: this.#lifetime / 1000 };
    [this.#reference, this.#old] = [new OldStore(this.habits), new OldStore(this.habits)];
    const secret = draw() ? "secret" : undefined;
    this.#ours = { holdfast: this.#twin, user: ({ user }) => user, linkSessions: true, secret };
    this.#start();
    this.story.push(`seed ${seed}: ${JSON.stringify([this.options, this.habits])}`);
  }

  /** Draws with the generator Mulberry32. */
  pick<One>(all: readonly One[]): One {
    let bits = (this.#seed += 0x6d2b79f5);
    bits = Math.imul(bits ^ (bits >>> 15), bits | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return all[((bits ^ (bits >>> 14)) >>> 0) % all.length]!;
  }

  #open(options: HoldfastStoreOptions = {}): HoldfastStore {
    return new HoldfastStore({ ...this.#ours, from: this.#old, ...options });
  }

  #start(): void {
    this.#stores = { old: this.#old, from: this.#open(), new: this.#open({ from: undefined }) };
  }

  async follow(processes: Process[], steps: number, ...more: (() => Promise<void>)[]): Promise<void> {
    this.processes = processes;
    this.story.push(`running: ${processes}`);
    for (let step = 0; step < steps; step++) {
      // No sum of these pauses comes within a minute of a lifetime, where Holdfast may end a session early.
      this.#pass(this.pick([0, 0, 0, 1, 2]) * 0.15 * this.#lifetime);
      const visit = (): Promise<void> => this.#visit();
      await this.pick([...Array.from({ length: 12 }, () => visit), () => this.#steal(), ...more])();
    }
  }

  #pass(ms: number): void {
    vi.setSystemTime(Date.now() + ms + 6000);
    this.story.push(...(ms ? [`${ms / minute} minutes pass`] : []));
    this.#applyLimits();
  }

  #applyLimits(): void {
    this.#browsers = this.#browsers.map((browser, i) => {
      const limit = Object.keys(limits).find((name) => limits[name]!(browser, this));
      this.story.push(...(limit ? [`browser ${i} starts over: ${limit}`] : []));
      return limit ? new Browser() : browser;
    });
  }

  hasExpired({ reference }: Browser): boolean {
    const sid = idIn(reference);
    return this.#reference.texts.has(sid) && !this.#reference.read(sid);
  }

  async #ask(store: Store, jar: Jar, path: string): Promise<Page | undefined> {
    serving = session({ ...this.options, store, secret: "test" });
    store.removeAllListeners();
    const headers = { cookie: jar.expires > Date.now() ? jar.cookie : "" };
    const { port } = server.address() as AddressInfo;
    const [response] = (await once(get({ host: "127.0.0.1", port, path, headers, agent }), "response")) as [IncomingMessage];
    const body = await text(response);
    for (const line of response.headers["set-cookie"] ?? []) {
      Object.assign(jar, { cookie: line.split(";")[0], expires: Date.parse(/Expires=(.*?);/.exec(line)?.[1] ?? "") || Infinity });
    }
    return response.statusCode === 200 ? JSON.parse(body) : undefined;
  }

  async #visit(): Promise<void> {
    const i = this.pick([0, 0, 0, 1, 1, 2, 3]);
    const browser = this.#browsers[i]!;
    const page = this.pick([...Array.from({ length: 12 }, () => "look"), "shop", "logIn", "logInAnew", ...Object.keys(pages)]);
    const user = this.pick(users);
    const process = this.pick(this.processes.filter((each) => each !== "old" || !browser.isRevoked));
    const [path, { cookie }] = [`/${page}/${user}`, browser.moving];
    this.story.push(`browser ${i}, ${process}: ${path}`);
    const wanted = (await this.#ask(this.#reference, browser.reference, path))!;
    expect(await this.#ask(this.#stores[process], browser.moving, path), this.story.join("\n")).toEqual(wanted);

    const hasEnded = page === "logOut" || page === "logInAnew";
    if (hasEnded && wanted.before.user) {
      this.#stolen.push(cookie);
    }
    if (hasEnded || idIn(browser.moving) !== idIn({ cookie })) {
      Object.assign(browser, new Browser(), { reference: browser.reference, moving: browser.moving });
    }
    browser.lifetime = wanted.after.minutes * minute || this.#lifetime;
    browser.ends.last = Date.now() + browser.lifetime;
    Object.assign(browser, { user: wanted.after.user, isRevoked: false, wasSynced: false });
    if (process !== "new") {
      browser.ends.theirs = browser.ends.last;
    }
    if (process !== "old") {
      Object.assign(browser, { ourUser: browser.user, loginOnOldCode: undefined }).ends.ours = browser.ends.last;
    } else if (page.startsWith("logIn")) {
      browser.loginOnOldCode = user;
    }
    if (process === "from" && page === "look" && wanted.before.user) {
      await this.#lookAgain(browser);
    }
  }

  /** Checks that a page has extended the old copy, and that the next page writes to neither store. */
  async #lookAgain({ reference, moving, ends }: Browser): Promise<void> {
    const story = `${this.story.join("\n")}\nthe same page again`;
    expect(this.#old.ends.get(idIn(moving)), story).toBeGreaterThanOrEqual(ends.last - minute);
    const etag = async (): Promise<unknown> =>
      (await this.#twin.items("express-session").get(await nameOf(idIn(moving))))!.etag;
    const before = [await etag(), this.#old.written.length];
    vi.setSystemTime(Date.now() + 1);
    await this.#ask(this.#reference, reference, "/look/-");
    await this.#ask(this.#stores.from, moving, "/look/-");
    expect([await etag(), this.#old.written.length], story).toEqual(before);
  }

  async #steal(): Promise<void> {
    const cookie = this.pick(this.#stolen) ?? "";
    const page = await this.#ask(this.#stores[this.pick(this.processes)], { cookie, expires: Infinity }, "/look/-");
    expect(page!.before.user, `${this.story.join("\n")}\na stolen cookie`).toBeUndefined();
  }

  logOutEverywhere = async (): Promise<void> => {
    const [user, byJob] = [this.pick(users), this.pick([true, false])];
    this.story.push(`${byJob ? "a job" : "the store"} logs out ${user}`);
    this.loggingOut = user;
    this.#applyLimits();
    this.loggingOut = undefined;
    await (byJob ? this.#twin.user(user).revokeAll() : this.#stores.from.revokeAll(user));
    this.loggedOut.add(user);
    for (const sid of this.#reference.liveIds().filter((sid) => this.#reference.read(sid)!.user === user)) {
      this.#reference.texts.delete(sid);
    }
    for (const browser of this.#browsers.filter((each) => each.user === user)) {
      Object.assign(browser, { isRevoked: true, loginOnOldCode: undefined });
    }
  };

  /** Another application logs out its user with the same id. That doesn't reach a site that has only the old store. */
  logOutElsewhere = async (): Promise<void> => void (await this.#twin.user(this.pick(users)).revokeAll());

  failOldStore = async (): Promise<void> => {
    this.story.push("the old store is down");
    const ids = this.#old.liveIds();
    this.#old.error = new Error("down");
    await this.#ask(this.#stores.from, { ...this.pick(this.#browsers).moving }, "/look/-");
    await this.#open().sync(ids, { allowMassLogout: true }).catch(() => {});
    this.#old.error = undefined;
  };

  syncWrongly = async (): Promise<void> => {
    const lacksSecret = !!this.#ours.secret && this.pick([true, false]);
    if ((await this.#stores.from.length()) >= 3) {
      this.story.push(`sync runs without the ${lacksSecret ? "secret" : "prefix"}`);
      const script = this.#open(lacksSecret ? { secret: undefined } : { from: new OldStore(this.habits) });
      await expect(script.sync(lacksSecret ? this.#old.liveIds() : []), this.story.join("\n")).rejects.toThrow(/nothing/);
    }
  };

  /** Runs sync, and does what its errors say. */
  sync = async (): Promise<void> => {
    this.#pass(0);
    this.story.push("sync");
    const ids = this.#old.liveIds();
    const result = await this.#open().sync(ids).catch(async ({ message }: Error) => {
      this.story.push(message);
      expect(message).toMatch(/`ttl: \d+`|allowMassLogout/);
      this.#ours.ttl ??= Number(/ttl: (\d+)/.exec(message)?.[1]) || undefined;
      this.#start();
      return this.#open().sync(ids, { allowMassLogout: true });
    });
    expect(result.failed).toEqual([]);
    if (ids.every((sid) => this.#old.read(sid)?.cookie.originalMaxAge !== null)) {
      this.#ours.ttl = this.habits.ttl; // step 1 says so, and sync needs a session without maxAge to notice
    }
    for (const browser of this.#browsers) {
      browser.ends.ours = browser.ends.ours === Infinity ? Date.now() + browser.lifetime : browser.ends.ours;
      Object.assign(browser, { wasSynced: true, isRevoked: false, ourUser: browser.user, loginOnOldCode: undefined });
    }
  };

  async undo(): Promise<void> {
    this.story.push("undoMove");
    await this.#open().undoMove(this.#old.liveIds(), { allowMassLogout: true });
    this.loggedOut.clear();
    for (const browser of this.#browsers) {
      Object.assign(browser, { ourUser: undefined }).ends.ours = Infinity;
    }
  }

  deploy(): void {
    this.#pass(0);
    this.#start();
  }
}

const idIn = ({ cookie }: Pick<Jar, "cookie">): string => /s%3A([\w-]+)/.exec(cookie)?.[1] ?? "";

test.each(Array.from({ length: lastSeed - firstSeed + 1 }, (_, i) => firstSeed + i))("seed %i", async (seed) => {
  vi.setSystemTime(Date.now());
  const world = new World(seed);
  const { logOutEverywhere, logOutElsewhere, failOldStore, syncWrongly, sync } = world;
  for (const goesBack of world.pick([[false], [true, false]])) {
    await world.follow(["old"], 12, logOutElsewhere);
    world.deploy();
    await world.follow(["old", "from"], 15, logOutEverywhere, failOldStore);
    await world.follow(["from"], 20, logOutEverywhere, failOldStore, syncWrongly, sync);
    await sync();
    if (goesBack) {
      await world.follow(["from", "old"], 8);
      await world.undo();
    }
  }
  world.deploy();
  await world.follow(["from", "new"], 10, logOutEverywhere);
  await world.follow(["new"], 15);
});
