package checks

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/health"
)

// oidcClient describes one of a node's two clients at OpenID providers.
type oidcClient struct {
	flags, target          string // the first word of its flags, and what people log in to
	issuer, id, secretFile string
	callback               string // empty if unknown
	logsOut                bool
}

// singleSignOn checks that this machine can use the OpenID providers at which people log in to the web console and to applications.
func (c *localChecks) singleSignOn(ctx context.Context) []health.Finding {
	console := oidcClient{flags: "console", target: "the web console", issuer: c.cfg.ConsoleOIDCIssuer, id: c.cfg.ConsoleOIDCClientID, secretFile: c.cfg.ConsoleOIDCSecretFile}
	if c.cfg.ConsoleURL != "" {
		console.callback = strings.TrimSuffix(c.cfg.ConsoleURL, "/") + "/login/sso/callback"
	}
	apps := oidcClient{flags: "auth", target: "applications", issuer: c.cfg.AuthOIDCIssuer, id: c.cfg.AuthOIDCClientID, secretFile: c.cfg.AuthOIDCSecretFile, logsOut: c.cfg.AuthOIDCLogout}
	if forward, _ := c.cfg.ForwardAuth(); len(forward.Apps) > 0 {
		apps.callback = forward.CallbackURL(forward.Apps[0])
	}
	return slices.Concat(c.provider(ctx, console), c.provider(ctx, apps))
}

func (c *localChecks) provider(ctx context.Context, client oidcClient) []health.Finding {
	if client.issuer == "" || client.id == "" {
		return nil
	}
	flags := client.flags
	secret, err := config.ReadSecret(flags+"-oidc-secret-file", client.secretFile)
	if err != nil {
		return []health.Finding{health.Failure(flags, "correct the file or the flag", "%v", err)}
	}
	urls, _ := auth.ParseInternalURLs(c.cfg.ProviderInternalURL) // c.configuration reports the fault
	provider, err := sso.Open(sso.Config{
		OpenID: sso.OpenID{Issuer: auth.Issuer{Issuer: client.issuer}, InternalURLs: urls, ClientID: client.id, Secret: secret},
		Flags:  flags, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil // c.configuration reports the fault
	}
	defer provider.Close()
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	endpoints, err := provider.Discover(ctx)
	if err != nil {
		return []health.Finding{health.Failure(flags, "compare --"+flags+"-oidc-issuer with the issuer in the provider's discovery document, and allow this machine to connect to it, or set --provider-internal-url if it needs another address",
			"nobody can log in to %s at %s: %v", client.target, client.issuer, err)}
	}
	found := []health.Finding{health.Well(flags, "people log in to %s at %s", client.target, endpoints.Authorization)}
	compare := "compare --" + flags + "-oidc-client-id and --" + flags + "-oidc-secret-file with the client at the provider"
	switch surely, maybe := provider.RejectsClient(ctx, client.callback); {
	case surely:
		found[0] = health.Failure(flags, compare, "nobody can log in to %s: %s rejects the client's ID or secret", client.target, client.issuer)
	case maybe:
		found[0] = health.Warning(flags, "if logins fail, "+compare, "%s responds with 401, which may mean a wrong client ID or secret", client.issuer)
	}
	if doubt := config.DoubtSecret(client.secretFile, secret); doubt != "" {
		found = append(found, health.Warning(flags, config.SecretRemedy, "%s", doubt))
	}
	if client.logsOut && endpoints.EndSession == "" {
		found = append(found, health.Warning(flags, "turn on RP-initiated logout at the provider if it has that, or else remove --auth-oidc-logout",
			"%s announces no logout endpoint, so people stay logged in there after they log out of an application", client.issuer))
	}
	return found
}
