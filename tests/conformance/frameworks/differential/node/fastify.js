// The app for @fastify/session. Its usual store is the plugin's own, made to behave like a database.
import { setImmediate } from "node:timers";

import fastifyCookie from "@fastify/cookie";
import fastifySession from "@fastify/session";
import fastify from "fastify";

import { address, holdfastStore, Index, interpret, isUsual, settled, signOutOthers, unusualCounts } from "./program.js";

/** @param {{ user?: string } | null} session */
const userOf = (session) => session?.user;

/** Keeps copies, so that requests don't share a session object. */
class Copies extends Map {
  set(id, session) {
    return super.set(id, JSON.stringify(session));
  }

  get(id) {
    return JSON.parse(super.get(id) ?? "null");
  }
}

/** Returns the plugin's store with callbacks that come later, in the order of the calls. */
function memoryStore() {
  const store = new fastifySession.MemoryStore(new Copies());
  for (const method of ["get", "set", "compareAndSet", "destroy"]) {
    const call = store[method].bind(store);
    store[method] = (...all) => call(...all.slice(0, -1), (...result) => setImmediate(all.at(-1), ...result));
  }
  return store;
}

const store = isUsual ? memoryStore() : holdfastStore(userOf);
const index = new Index(store, userOf);

const app = fastify({ pluginTimeout: 0 });
app.register(fastifyCookie);
app.register(fastifySession, { store, secret: "test".repeat(8), saveUninitialized: false, cookie: { secure: false } });
app.get("/settled", ({ query }) => settled(query.user));
app.get("/callbacks", async ({ query }) => unusualCounts(query.user));
app.get("/page", async ({ session }) => ({ user: userOf(session) ?? "", note: session.note ?? "" }));

app.post("/run", async (request) => {
  const { query } = request;
  const { user, other, note } = query;
  const then = (promise, done) => promise.then(() => done(), done);
  const logIn = async (user) => {
    await request.session.regenerate();
    request.session.user = user;
    await request.session.save();
  };
  await interpret(query, {
    write(done) {
      request.session.note = note;
      done();
    },
    save: (done) => request.session.save(done),
    reload: (done) => request.session.reload(done),
    rekey: (done) => request.session.regenerate(["user", "note"], done),
    delete: (done) => request.session.destroy(done),
    login: (done) => then(logIn(user), done),
    "login-other": (done) => then(logIn(other), done),
    logout: (done) => request.session.regenerate(done),
    "end-others"(done) {
      const hasDevices = !isUsual && userOf(request.session) === user;
      then(hasDevices ? signOutOthers(store, request) : index.destroy(user, request.session?.sessionStoreId), done);
    },
    "end-all": (done) => then(isUsual ? index.destroy(user) : store.revokeAll(user, request), done),
  });
  return "";
});

await app.listen(address);
