// The app for express-session with Passport. Its usual store is connect-redis.
import process from "node:process";

import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import passport from "passport";
import { createClient } from "redis";

import { address, holdfastStore, Index, interpret, isUsual, settled, signOutOthers, unusualCounts } from "./program.js";

/** @param {{ passport?: { user?: string } } | undefined} session */
const userOf = (session) => session?.passport?.user;

async function redisStore() {
  const client = createClient({ socket: { path: process.env.REDIS_SOCKET } }).on("error", () => {}); // it retries until Redis listens
  return new RedisStore({ client: await client.connect() });
}

const store = isUsual ? await redisStore() : holdfastStore(userOf);
const index = new Index(store, userOf);

passport.serializeUser((user, done) => done(null, user));
passport.deserializeUser((user, done) => done(null, user));

const app = express().set("env", "test").set("etag", false);
app.get("/settled", async (request, response) => response.send(await settled(request.query.user)));
app.get("/callbacks", (request, response) => response.send(unusualCounts(request.query.user)));
app.use(session({ store, secret: "test", resave: false, saveUninitialized: false }), passport.session());
app.get("/page", ({ session }, response) => response.json({ user: userOf(session) ?? "", note: session.note ?? "" }));

app.post("/run", async (request, response) => {
  const { query } = request;
  const { user, other, note } = query;
  const then = (promise, done) => promise.then(() => done(), done);
  await interpret(query, {
    write(done) {
      request.session.note = note;
      done();
    },
    save: (done) => request.session.save(done),
    reload: (done) => request.session.reload(done),
    rekey(done) {
      const { passport, note } = request.session;
      request.session.regenerate((...[error]) => {
        if (!error) {
          Object.assign(request.session, passport && { passport }, note && { note });
        }
        return done(error);
      });
    },
    delete: (done) => request.session.destroy(done),
    login: (done) => request.login(user, done),
    "login-other": (done) => request.login(other, done),
    logout: (done) => request.logout(done),
    "end-others"(done) {
      const hasDevices = !isUsual && userOf(request.session) === user;
      then(hasDevices ? signOutOthers(store, request) : index.destroy(user, request.sessionID), done);
    },
    "end-all": (done) => then(isUsual ? index.destroy(user) : store.revokeAll(user, request), done),
    "destroy-all": (done) => then(index.destroy(user), done),
  });
  response.end();
});

app.listen(address);
