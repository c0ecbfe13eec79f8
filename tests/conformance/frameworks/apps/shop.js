// What both shops in Express share.
import compression from "compression";
import cors from "cors";
import express from "express";
import { options } from "./settings.js";

export * from "./settings.js";

export function expressApp() {
  const app = express().use(compression(), cors({ origin: options.trustedOrigins ?? [], credentials: true }), express.json({ limit: "1mb" }));
  return app.get("/static", (_, response) => response.json({}));
}

/** Adds an error handler that knows only Express's conventions, and serves until SIGTERM and the last response. */
export function listen(app) {
  app.use((error, _request, response, _next) => response.status(error.statusCode ?? 500).set(error.headers ?? {}).json({}));
  const server = app.listen(process.env.PORT, process.env.HOST);
  process.once("SIGTERM", () => server.close());
}
