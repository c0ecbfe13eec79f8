import { generateKeyPairSync, randomUUID } from "node:crypto";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { type ClientMetadata, Provider as OpenIdProvider } from "oidc-provider";
import type { Browser } from "./browser.js";

/** The user (`sub`) and the id (`sid`) of a login. A logout token may contain only one of them. */
export interface Subject {
  sub?: string;
  sid?: string;
}

const issuer = "https://login.holdfast.invalid/";
const logoutEvent = "http://schemas.openid.net/event/backchannel-logout";

/** An OpenID provider with one client. Its address does not exist: `fetch` sends the requests to this process. */
export class Provider {
  readonly issuer = issuer;
  readonly clientId = "shop";
  readonly clientSecret = "secret";
  /** Pads the signature of shorter ID tokens. openid-client doesn't check it. */
  idTokenBytes = 0;
  /** What every user's ID token contains, as far as the scopes allow. */
  claims: Record<string, unknown> = {};
  readonly #provider: OpenIdProvider;
  readonly fetch: typeof globalThis.fetch;

  constructor(client: Partial<ClientMetadata>) {
    const jwk = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
    const metadata = { client_id: this.clientId, client_secret: this.clientSecret, ...client };
    this.#provider = new OpenIdProvider(issuer, {
      jwks: { keys: [{ ...jwk, kty: "RSA", alg: "RS256", use: "sig" }] },
      cookies: { keys: ["test"] },
      scopes: ["openid", "offline_access", "profile", "email"],
      claims: { openid: ["sub", "org_id"], profile: ["name", "picture"], email: ["email", "email_verified"] },
      conformIdTokenClaims: false,
      clients: [{ backchannel_logout_session_required: true, ...metadata }],
      features: { devInteractions: { enabled: false }, backchannelLogout: { enabled: true } },
      interactions: { url: (_context, { uid }) => `/form/${uid}` },
      findAccount: (_context, sub) => ({ accountId: sub, claims: () => ({ ...this.claims, sub }) }),
      loadExistingGrant: async ({ oidc }) => {
        const grant = new this.#provider.Grant({ clientId: oidc.client!.clientId, accountId: oidc.session!.accountId! });
        grant.addOIDCScope("openid offline_access profile email");
        await grant.save();
        return grant;
      },
      fetch: (url, options) => globalThis.fetch(url, options),
    });
    this.#provider.proxy = true;
    this.#provider.use(async (context, next) => {
      await next();
      const tokens = context.body as { id_token?: string } | undefined;
      if (tokens?.id_token) tokens.id_token = tokens.id_token.padEnd(this.idTokenBytes, "A");
    });
    this.#provider.use(async (context, next) => {
      if (!context.path.startsWith("/form/")) {
        return next();
      }
      const { params, prompt } = await this.#provider.interactionDetails(context.req, context.res);
      const user = params.login_hint as string | undefined;
      const result = user ? { [prompt.name]: { accountId: user } } : { error: "access_denied" };
      await this.#provider.interactionFinished(context.req, context.res, result);
    });
    this.fetch = balance(createServer(this.#provider.callback()).listen(0, "127.0.0.1").unref());
  }

  /**
   * Logs a user in, or clicks on "Cancel" if there is none. `asked` is the address to which the application has sent the
   * browser. Returns the address to which the provider sends it back.
   */
  async visit(browser: Browser, asked: string, user?: string): Promise<string> {
    const first = new URL(asked);
    user && first.searchParams.set("login_hint", user);
    let next = first.href;
    while (next.startsWith(issuer)) {
      const answer = await browser.ask(this.fetch, next);
      const location = answer.headers.get("location");
      if (!location) {
        throw new Error(`the provider answers ${answer.status}: ${await answer.text()}`);
      }
      next = new URL(location, next).href;
    }
    return next;
  }

  async logoutToken({ sub, sid }: Subject): Promise<string> {
    const client = (await this.#provider.Client.find(this.clientId))!;
    const token = new this.#provider.IdToken({}, { client });
    const claims = { sub, sid, jti: randomUUID(), events: { [logoutEvent]: {} } };
    Object.entries(claims).forEach(([name, value]) => token.set(name, value));
    return token.issue({ use: "logout" });
  }

  /** Logs the browser out at the provider, which tells the application. */
  async logOut(browser: Browser, address = `${issuer}session/end`): Promise<string | null> {
    const page = await (await browser.ask(this.fetch, address)).text();
    const [, action, xsrf] = /action="([^"]+)".*name="xsrf" value="([^"]+)"/s.exec(page)!;
    const answer = await browser.ask(this.fetch, action!, new URLSearchParams({ xsrf: xsrf!, logout: "yes" }));
    return answer.headers.get("location");
  }
}

const network = globalThis.fetch;

/** Returns a `fetch` that sends every request to a server in this process, as a load balancer that ends https. */
export const balance = (server: Server): typeof globalThis.fetch =>
  async (input, init) => {
    const request = new Request(input, init);
    const { host, pathname, search } = new URL(request.url);
    const { port } = server.address() as AddressInfo;
    const headers = new Headers([...request.headers, ["X-Forwarded-Proto", "https"], ["X-Forwarded-Host", host]]);
    const body = request.body && (await request.text());
    const { method } = request;
    return network(`http://127.0.0.1:${port}${pathname}${search}`, { method, headers, body, redirect: "manual" });
  };
