// Runs oidc-provider for TestProviders_LoginToRevocation, with its built-in pages, which accept any password.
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
  claims: { email: ["email", "email_verified"], groups: ["groups"] },
  findAccount: (_, sub) => ({
    accountId: sub,
    claims: () => ({ sub, email: sub, email_verified: true, groups: ["staff"] }),
  }),
  rotateRefreshToken: true,
  ttl: { AccessToken: 6 },
}).listen(port, hostname);
