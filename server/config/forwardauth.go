package config

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/forward"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
)

func (c *Config) forwardAuthFlags(f *settings.Flags) {
	f.NamesVar(&c.AuthApps, "auth-apps", nil, "NAME=URL of each application that a proxy protects with /auth/check, such as wiki=https://wiki.example.com; off by default")
	f.GroupsVar(&c.AuthAllow, "auth-allow", "who may log in to auth-apps: groups, verified email addresses, @ and a domain of such addresses, or * for all users of the provider")
	f.GroupsVar(&c.AuthGroups, "auth-groups", "groups that checks can require and applications get, besides those in auth-allow; a person's other groups are dropped")
	f.IDVar(&c.AuthGroupsClaim, "auth-groups-claim", defaultGroupsClaim, "ID token claim with a person's groups or roles; may be nested, as in realm_access.roles")
	f.IDVar(&c.AuthNameClaim, "auth-name-claim", "preferred_username", "claim with the login name that applications get in X-Auth-Request-Preferred-Username, such as email; empty for none")
	f.NamesVar(&c.AuthClaims, "auth-claims", nil, "up to four further claims, such as name, that applications get in X-Auth-Request-Claim-1 to -4")
	f.StringVar(&c.AuthPathPrefix, "auth-path-prefix", "/auth", "path below which browsers open /login, /callback, and /logout on the hosts of auth-apps; the check stays at /auth/check")
	f.NamesVar(&c.AuthTrustEmailDomains, "auth-trust-email-domains", nil, "domains, such as example.com, whose email addresses count as verified even if the provider doesn't say so; safe only if users can't choose or edit their address")
	f.DurationVar(&c.AuthConfirmInterval, "auth-confirm-interval", 0, "how often the provider must confirm the user and groups of a session in use, such as 5m; off by default")
	f.NamesVar(&c.AuthBearerAudiences, "auth-bearer-audiences", nil, "APP=AUDIENCE of the provider's JWTs that a check with bearer=allow accepts instead of a cookie, such as wiki=https://wiki.example.com/api")
	f.NamesVar(&c.AuthBearerMachines, "auth-bearer-machines", nil, "APP=CLIENT-ID of each program whose own tokens (client credentials) the application accepts, even if auth-allow doesn't list it")
	f.DurationVar(&c.AuthBearerMaxLifetime, "auth-bearer-max-lifetime", time.Hour, "reject bearer tokens with more time than this between iat and exp, because they outlast a removal at the provider")
	f.StringVar(&c.AuthUserPrefix, "auth-user-prefix", "", "prefix added to the sub claim to form user IDs, if jwt-issuer names only other providers")
	f.StringVar(&c.AuthOIDCIssuer, "auth-oidc-issuer", "", "issuer URL of the OpenID provider that logs users in to auth-apps and refreshes sessions' access tokens, exactly as in its discovery document")
	f.IDVar(&c.AuthOIDCClientID, "auth-oidc-client-id", "", "OpenID client ID at auth-oidc-issuer")
	f.PathVar(&c.AuthOIDCSecretFile, "auth-oidc-secret-file", "", "file with the client secret; empty for a public client")
	f.NamesVar(&c.AuthOIDCScopes, "auth-oidc-scopes", nil, "scopes that logins request; default: profile, email and, if supported, groups, which is also added to your list if auth-allow or auth-groups names a group")
	f.StringSliceVar(&c.AuthOIDCParams, "auth-oidc-params", nil, "NAME=VALUE of further parameters for the provider's login page, such as audience=https://api.example.com or prompt=consent")
	f.BoolVar(&c.AuthOIDCLogout, "auth-oidc-logout", false, "/auth/logout also ends the login at the provider, and its sessions in the other applications")
}

// ForwardAuth returns the settings of forward authentication, except for the client that logs users in.
func (c Config) ForwardAuth() (forward.Config, error) {
	apps, err := forward.ParseApps(c.AuthApps, c.InsecureCookies, api.Cookie{Domain: c.CookieDomain})
	prefix, badPrefix := forward.ParsePathPrefix(c.AuthPathPrefix)
	audiences, badAudience := byApp("auth-bearer-audiences", "AUDIENCE", c.AuthBearerAudiences, apps)
	machines, badMachine := byApp("auth-bearer-machines", "CLIENT-ID", c.AuthBearerMachines, apps)
	for app := range machines {
		badMachine = errors.Join(badMachine, settings.Check(audiences[app] != nil, "auth-bearer-machines has no effect for %s: add an audience for it to auth-bearer-audiences", app))
	}
	return forward.Config{
		Apps: apps, Allow: c.AuthAllow, Groups: c.AuthGroups, NameClaim: c.AuthNameClaim, Claims: c.AuthClaims, Prefix: prefix,
		TrustedDomains: c.AuthTrustEmailDomains, LogoutAtProvider: c.AuthOIDCLogout, ConfirmInterval: c.AuthConfirmInterval,
		Bearer: forward.Bearer{Audiences: audiences, Machines: machines, MaxLifetime: c.AuthBearerMaxLifetime},
	}, errors.Join(err, badPrefix, badAudience, badMachine)
}

// byApp parses entries of the form APP=VALUE.
func byApp(flag, what string, entries []string, apps []forward.App) (map[string][]string, error) {
	values := make(map[string][]string)
	var faults []error
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		known := slices.ContainsFunc(apps, func(app forward.App) bool { return app.Name == name })
		faults = append(faults, settings.Check(known && value != "", "%s %q: must be APP=%s, with the name of an application in auth-apps", flag, entry, what))
		values[name] = append(values[name], value)
	}
	return values, errors.Join(faults...)
}

// AuthOpenID returns the client at --auth-oidc-issuer, without its secret.
func (c Config) AuthOpenID() (sso.OpenID, error) {
	logins, issuer, err := c.issuers()
	// Providers must say when the user authenticated only if a login has max_age, and "log out everywhere" depends on that time.
	// This value is longer than any session, so it never causes a prompt.
	params := map[string]string{"max_age": strconv.Itoa(int(session.MaxAbsolute / time.Second))}
	faults := []error{err}
	for _, text := range c.AuthOIDCParams {
		name, value, _ := strings.Cut(text, "=")
		own := []string{"client_id", "redirect_uri", "response_type", "response_mode", "scope", "state", "nonce", "code_challenge", "code_challenge_method"}
		faults = append(faults, settings.Check(name != "" && value != "" && !slices.Contains(own, name), "auth-oidc-params %q: must be NAME=VALUE, and no parameter that Holdfast sets itself", text))
		params[name] = value
	}
	return sso.OpenID{
		Issuer: issuer, InternalURLs: logins.InternalURLs, ClientID: c.AuthOIDCClientID, Scopes: c.AuthOIDCScopes, Params: params, GroupsClaim: c.AuthGroupsClaim,
		Claims: slices.DeleteFunc(append([]string{c.AuthNameClaim}, c.AuthClaims...), func(name string) bool { return name == "" }),
		// Keycloak issues refresh tokens anyway. Its offline tokens would outlast a logout there.
		NeedsRefresh: c.AuthConfirmInterval > 0 && !issuer.IsKeycloak(),
		NeedsGroups:  len(c.AuthGroups) > 0 || slices.ContainsFunc(c.AuthAllow, func(entry string) bool { return entry != "*" && !strings.Contains(entry, "@") }),
	}, errors.Join(faults...)
}

func (c Config) validateForwardAuth() error {
	hasApps := len(c.AuthApps) > 0
	faults := errors.Join(
		settings.Check(!hasApps || len(c.TrustedProxies) > 0, "trusted-proxies is required with auth-apps: list the addresses of the proxies that call /auth/check"),
		settings.Check(hasApps || len(c.AuthAllow)+len(c.AuthGroups) == 0, "auth-apps is required with auth-allow and auth-groups"),
	)
	if c.AuthOIDCIssuer == "" {
		unused := len(c.AuthOIDCClientID+c.AuthOIDCSecretFile+c.AuthUserPrefix) + len(c.AuthAllow) + len(c.AuthGroups) + len(c.AuthOIDCScopes) + len(c.AuthOIDCParams) + len(c.AuthTrustEmailDomains) + len(c.AuthClaims) + len(c.AuthBearerAudiences)
		return errors.Join(faults, settings.Check(unused == 0 && !c.AuthOIDCLogout && c.AuthConfirmInterval == 0, "auth-oidc-issuer is required with the other flags for logins to auth-apps"))
	}
	client, err := c.AuthOpenID()
	anyone := strings.HasSuffix(c.AuthOIDCIssuer, "//accounts.google.com")
	for _, domain := range c.AuthTrustEmailDomains {
		faults = errors.Join(faults, settings.Check(domain != "" && domain[0] != '.' && !strings.ContainsAny(domain, "@*/: "), "auth-trust-email-domains %q: must be one domain, such as example.com", domain))
	}
	for _, entry := range c.AuthBearerAudiences {
		_, audience, _ := strings.Cut(entry, "=")
		faults = errors.Join(faults, settings.Check(audience != c.AuthOIDCClientID, "auth-bearer-audiences %q: applications get the tokens of auth-oidc-client-id, so use another audience and another client", entry))
	}
	interval := c.AuthConfirmInterval
	return errors.Join(faults, err,
		settings.Check(interval == 0 || interval >= session.MinConfirmInterval && interval <= session.MaxConfirmInterval, "auth-confirm-interval must be between 1s and 1h, such as 5m"),
		settings.Check(c.AuthBearerMaxLifetime >= time.Minute && c.AuthBearerMaxLifetime <= 24*time.Hour, "auth-bearer-max-lifetime must be between 1m and 24h"),
		settings.Check(isOneIssuer(c.AuthOIDCIssuer), "auth-oidc-issuer %q: must be the https address of one issuer", c.AuthOIDCIssuer),
		settings.Check(c.AuthOIDCClientID != "", "auth-oidc-client-id is required with auth-oidc-issuer"),
		settings.Check(c.AuthGroupsClaim != "", "auth-groups-claim is required with auth-oidc-issuer"),
		settings.Check(len(c.AuthClaims) <= session.MaxClaims, "auth-claims has %d entries, but there are headers for only %d", len(c.AuthClaims), session.MaxClaims),
		settings.Check(c.AuthUserPrefix == "" || c.AuthUserPrefix == client.Issuer.UserPrefix, "auth-user-prefix has no effect, because jwt-issuer names the same provider: use jwt-user-prefix"),
		settings.Check(!hasApps || len(c.AuthAllow) > 0, "auth-allow is required with auth-apps and auth-oidc-issuer: list who may enter, such as @example.com"),
		settings.Check(len(c.AuthTrustEmailDomains) == 0 || !client.Issuer.IsGoogle() && !client.Issuer.IsEntra(),
			"auth-trust-email-domains can't be used with Google or Microsoft Entra, where an account can have someone else's address: remove it, and for Entra, add the optional claim xms_edov"),
		settings.Check(!anyone || !slices.Contains(c.AuthAllow, "*"), "auth-allow *: anyone can get a Google account: list your domain, such as @example.com"),
	)
}
