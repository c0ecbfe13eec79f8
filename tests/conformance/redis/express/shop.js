// A shop on Express. Each session has the name of the user and a cart.
import { promisify } from "node:util";
import express from "express";
import session from "express-session";

export function openShop(store) {
  const shop = express();
  shop.use(
    session({ store, secret: "of no secret", resave: false, saveUninitialized: false, cookie: { maxAge: 3_600_000 } }),
  );

  // Without a callback, express-session saves after the response, and the browser does not learn about a failure.
  const save = ({ session }) => promisify(session.save.bind(session))();
  const show = ({ session }, response) => response.json({ user: session.user ?? "", cart: session.cart ?? 0 });

  shop.get("/", show);
  shop.post("/login", async (request, response) => {
    await promisify(request.session.regenerate.bind(request.session))();
    request.session.user = request.query.user;
    await save(request);
    show(request, response);
  });
  shop.post("/cart", express.text({ type: () => true }), async (request, response) => {
    request.session.cart = (request.session.cart ?? 0) + 1;
    await save(request);
    show(request, response);
  });
  shop.post("/logout", async (request, response) => {
    await promisify(request.session.destroy.bind(request.session))();
    response.json({ user: "", cart: 0 });
  });
  shop.get("/users", async (request, response) => {
    const sessions = await promisify(store.all.bind(store))();
    response.json({ users: sessions.map((session) => session.user) });
  });

  const [host, port] = process.env.SHOP_ADDR.split(":");
  shop.listen(Number(port), host);
}
