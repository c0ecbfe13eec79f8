package sso

import (
	"context"
	"errors"
	"net/http"

	"golang.org/x/oauth2"

	"github.com/holdfastdb/holdfast/api/auth"
)

// Discover reads the provider's discovery document.
func (c *Client) Discover(ctx context.Context) (auth.Endpoints, error) {
	return c.provider.Endpoints(ctx)
}

// RejectsClient reports whether the provider rejects the client's ID or secret. It redeems a code that doesn't exist, so a provider
// that looks at the code first gives nothing away.
func (c *Client) RejectsClient(ctx context.Context, callback string) bool {
	endpoints, err := c.endpoints(ctx)
	if err != nil {
		return false
	}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, c.http)
	_, err = c.oauth(&endpoints, callback, nil).Exchange(ctx, "holdfast-doctor", oauth2.VerifierOption(oauth2.GenerateVerifier()))
	rejected, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return false
	}
	code := rejected.ErrorCode
	return code == "invalid_client" || code == "unauthorized_client" || code == "" && rejected.Response.StatusCode == http.StatusUnauthorized
}
