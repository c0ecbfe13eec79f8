import { Holdfast } from "@holdfast/node";
import { HoldfastStore } from "@holdfast/node/express-session";
import connectPg from "connect-pg-simple";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";

const { STORE, HOST, PORT, REDIS_URL } = process.env;
const user = (session) => session.user;
const stores = {
  redis: async () => new RedisStore({ client: await createClient({ url: REDIS_URL }).connect() }),
  postgres: () => new (connectPg(session))({ createTableIfMissing: true }),
  holdfast: () => new HoldfastStore({ user, linkSessions: true, holdfast: new Holdfast() }), // uses fetch
  async "holdfast-http"() {
    const { httpTransport } = await import("@holdfast/node/http"); // not the default in 0.20.0, which this also measures
    return new HoldfastStore({ user, linkSessions: true, transport: httpTransport() });
  },
};

const show = ({ session }, response) => response.status(session.user ? 200 : 401).send(session.user);
express()
  .use(session({ store: await stores[STORE](), secret: "benchmark", resave: false, saveUninitialized: false, cookie: { maxAge: 86_400_000 } }))
  .get("/login", (request, response) => {
    Object.assign(request.session, { user: request.query.user, filler: "x".repeat(400), visits: 0 });
    show(request, response);
  })
  .get("/read", show)
  .get("/write", (request, response) => {
    request.session.visits++;
    show(request, response);
  })
  .listen(PORT, HOST);
