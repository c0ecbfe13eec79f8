// What the routes need to know about the provider.
import * as oidc from "openid-client";
import type { Settings } from "./options.js";

const discoveryLifetimeMs = 5 * 60_000;
export const entraHost: RegExp = /\.(microsoftonline\.(com|us|cn)|ciamlogin\.com|b2clogin\.com)$/;
const maxEntraLogoutUrlBytes = 2000;

export class Provider {
  #discovered: { config: oidc.Configuration; until: number } | undefined;

  /** Returns the provider's metadata. A failure isn't cached. */
  async discover({ issuer, clientId, clientSecret }: Settings): Promise<oidc.Configuration> {
    if (!this.#discovered || Date.now() >= this.#discovered.until) {
      const execute = issuer.protocol === "http:" ? [oidc.allowInsecureRequests] : [];
      const config = await oidc.discovery(issuer, clientId, clientSecret, undefined, { execute });
      this.#discovered = { config, until: Date.now() + discoveryLifetimeMs };
    }
    return this.#discovered.config;
  }

  /** Returns the address at which the provider ends its login, if it has one. api/sso/logout.go has the same quirks. */
  async logoutAddress(settings: Settings, idToken: string | undefined): Promise<string | undefined> {
    const config = await this.discover(settings);
    if (!config.serverMetadata().end_session_endpoint) {
      this.#discovered = undefined; // so that the remedy works at once
      const remedy = 'In Auth0, turn on "RP-Initiated Logout End Session Endpoint Discovery".';
      console.warn(`the provider has no logout endpoint, so the user stays logged in there. ${remedy}`);
      return undefined;
    }
    const back = { post_logout_redirect_uri: settings.home, logout_uri: settings.home }; // the second is for Cognito
    const plain = oidc.buildEndSessionUrl(config, back);
    if (!idToken) return plain.href;
    const { href } = oidc.buildEndSessionUrl(config, { ...back, id_token_hint: idToken });
    return entraHost.test(plain.hostname) && href.length >= maxEntraLogoutUrlBytes ? plain.href : href;
  }
}
