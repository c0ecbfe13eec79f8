// A login whose sessions are in Holdfast. The store reads HOLDFAST_ADDR and HOLDFAST_KEY.
import { HoldfastStore } from "@holdfast/node/express-session";
import express from "express";
import session from "express-session";
import { env } from "node:process";

/** @type {(session: { userId?: string }) => string | undefined} */
const userOf = ({ userId }) => userId;

const app = express();
const store = new HoldfastStore({ user: userOf, linkSessions: true });
app.use(session({ store, secret: env.SESSION_SECRET, resave: false, saveUninitialized: false }));
app.use(express.urlencoded());

app.get("/", (request, response) => {
  if (!userOf(request.session)) {
    return response.send(`<form method="post" action="/login">
      <input name="user" value="ada"> <input name="password" type="password"> <button>Log in</button></form>`);
  }
  response.send(`<form method="post" action="/logout">Hello ${userOf(request.session)}. <button>Log out</button></form>`);
});

app.post("/login", (request, response, next) => {
  const { user, password } = request.body ?? {};
  if (user !== "ada" || password !== "lighthouse") return response.redirect("/"); // check your own users here
  request.session.regenerate((error) => {
    if (error) return next(error);
    request.session.userId = user;
    response.redirect("/");
  });
});

app.post("/logout", (request, response, next) => {
  request.session.destroy((error) => (error ? next(error) : response.redirect("/")));
});

app.listen(3000);
