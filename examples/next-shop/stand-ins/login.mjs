// The login provider of this example: the npm package oidc-provider. Any email address logs in without a password, so
// never use this configuration elsewhere. README.md says how to use another provider.
//
// Environment variables: PORT, SHOP_URL, LOGIN_CLIENT_ID, LOGIN_CLIENT_SECRET (empty for a public client), and
// WITHOUT_LOGOUT (for a provider that has no logout endpoint)
import { randomUUID } from "node:crypto";
import { text } from "node:stream/consumers";
import { interactionPolicy, Provider } from "oidc-provider";
import { page } from "./page.mjs";

const { PORT, SHOP_URL, LOGIN_CLIENT_ID, LOGIN_CLIENT_SECRET, WITHOUT_LOGOUT } = process.env;

const form = page(
  "Sign in",
  `<h1>Sign in</h1><p>to go on to Harbour Coffee</p>
  <form method="post">
    <label>Email <input name="email" type="email" required autofocus value="ada@example.com"></label>
    <label>You have entered your password <select name="age"><option value="0">just now</option>
      <option value="3600">an hour ago</option></select></label>
    <label>and a code from your phone <select name="acr"><option value="aal1">no</option>
      <option value="aal2">yes</option></select></label>
    <button>Continue</button>
    <button name="cancel" value="yes" formnovalidate>Cancel</button>
  </form>
  <small>Any address will do.</small>`,
);

/** Asks for another login if the present one is weaker than the shop wants (acr_values). */
const tooWeak = new interactionPolicy.Check("level", "a stronger login is needed", ({ oidc }) => {
  const wanted = oidc.params.acr_values;
  return Boolean(wanted) && !oidc.result?.login && !wanted.split(" ").includes(oidc.acr);
});
const policy = interactionPolicy.base();
policy.get("login").checks.add(tooWeak);

const provider = new Provider(`http://127.0.0.1:${PORT}`, {
  clients: [
    {
      client_id: LOGIN_CLIENT_ID,
      ...(LOGIN_CLIENT_SECRET ? { client_secret: LOGIN_CLIENT_SECRET } : { token_endpoint_auth_method: "none" }),
      grant_types: ["authorization_code", "refresh_token"],
      redirect_uris: [`${SHOP_URL}/login/callback`],
      post_logout_redirect_uris: [`${SHOP_URL}/`],
    },
  ],
  cookies: { keys: [randomUUID()] },
  acrValues: ["aal1", "aal2"],
  claims: { email: ["email", "email_verified"] },
  conformIdTokenClaims: false, // ID tokens contain the email address
  findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, email: id.replace("shop|", ""), email_verified: true }) }),
  /** Agrees to everything that the shop wants to know, without asking the user. */
  async loadExistingGrant({ oidc }) {
    const grant = new oidc.provider.Grant({ accountId: oidc.session.accountId, clientId: oidc.client.clientId });
    grant.addOIDCScope("openid email offline_access");
    await grant.save();
    return grant;
  },
  interactions: { policy, url: (_, { uid }) => `/sign-in/${uid}` },
  features: {
    devInteractions: { enabled: false },
    rpInitiatedLogout: {
      enabled: !WITHOUT_LOGOUT,
      logoutSource(ctx, form) {
        const yes = `<button form="op.logoutForm" name="logout" value="yes">Log out</button>`;
        ctx.body = page("Log out", `${form}${yes}<script>document.querySelector("button").click()</script>`).body;
      },
    },
  },
});

provider.use(async (ctx, next) => {
  if (!ctx.path.startsWith("/sign-in/")) return next();
  await provider.interactionDetails(ctx.req, ctx.res); // throws if the login has ended
  if (ctx.method === "GET") return void Object.assign(ctx, { body: form.body, type: "html" });
  const { email, age, acr, cancel } = Object.fromEntries(new URLSearchParams(await text(ctx.req)));
  const login = { accountId: `shop|${email}`, acr, ts: Math.floor(Date.now() / 1000) - Number(age) };
  const result = cancel ? { error: "access_denied" } : { login };
  ctx.redirect(await provider.interactionResult(ctx.req, ctx.res, result));
});
provider.listen(PORT, "127.0.0.1");
