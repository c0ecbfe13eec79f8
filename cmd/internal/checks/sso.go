package checks

import (
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cmd/internal/health"
)

// singleSignOn checks that this machine reaches the OpenID providers at which people log in to the web console and to applications.
func (c *localChecks) singleSignOn(ctx context.Context) []health.Finding {
	return slices.Concat(
		c.provider(ctx, "console", c.cfg.ConsoleOIDCIssuer, c.cfg.ConsoleOIDCClientID, "the web console"),
		c.provider(ctx, "auth", c.cfg.AuthOIDCIssuer, c.cfg.AuthOIDCClientID, "applications"),
	)
}

func (c *localChecks) provider(ctx context.Context, flags, issuer, clientID, target string) []health.Finding {
	if issuer == "" || clientID == "" {
		return nil
	}
	urls, _ := auth.ParseInternalURLs(c.cfg.ProviderInternalURL) // c.configuration reports the fault
	provider, err := auth.OpenProvider(auth.LoginConfig{Issuers: []auth.Issuer{{Issuer: issuer}}, InternalURLs: urls}, clientID)
	if err != nil {
		return nil // c.configuration reports the fault
	}
	defer provider.Close()
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	endpoints, err := provider.Endpoints(ctx)
	if err != nil {
		return []health.Finding{health.Failure(flags, "compare --"+flags+"-oidc-issuer with the issuer in the provider's discovery document, and allow this machine to connect to it, or set --provider-internal-url if it needs another address",
			"nobody can log in to %s at %s: %v", target, issuer, err)}
	}
	return []health.Finding{health.Well(flags, "people log in to %s at %s", target, endpoints.Authorization)}
}
