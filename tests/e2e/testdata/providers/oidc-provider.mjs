// Runs oidc-provider for providers_test.go, with its built-in pages, which accept any password.
import { existsSync, readFileSync } from "node:fs";
import { Provider } from "oidc-provider";

const { ISSUER, APP } = process.env;
const { hostname, port } = new URL(ISSUER);

new Provider(ISSUER, {
  clients: [
    {
      client_id: "wiki",
      client_secret: "secret",
      grant_types: ["authorization_code", "refresh_token"],
      redirect_uris: [`${APP}/auth/callback`],
      post_logout_redirect_uris: [`${APP}/auth/logout`],
      require_auth_time: true,
    },
  ],
  claims: { email: ["email", "email_verified"], groups: ["groups"], profile: ["preferred_username"] },
  findAccount: (_, sub) => {
    if (!existsSync("groups")) return undefined;
    const groups = readFileSync("groups", "utf8").trim().split(" ");
    return { accountId: sub, claims: () => ({ sub, email: sub, email_verified: true, preferred_username: "ada", groups }) };
  },
  rotateRefreshToken: true,
  ttl: { AccessToken: 6 },
}).listen(port, hostname);
