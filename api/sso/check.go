package sso

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"golang.org/x/oauth2"
)

// RejectsClient reports whether the provider surely rejects the client's ID or secret, or maybe does. It redeems a code that doesn't
// exist, so a provider that looks at the code first gives nothing away.
func (c *Client) RejectsClient(ctx context.Context, callback string) (surely, maybe bool) {
	endpoints, err := c.Discover(ctx)
	if err != nil {
		return false, false
	}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, c.http)
	_, err = c.oauth(&endpoints, callback, nil).Exchange(ctx, "holdfast-doctor", oauth2.VerifierOption(oauth2.GenerateVerifier()))
	rejected, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return false, false
	}
	return blamesClient(rejected), rejected.Response.StatusCode == http.StatusUnauthorized && rejected.ErrorCode != "invalid_grant"
}

// blamesClient reports whether a response proves that the client's ID or secret is wrong. Only the standard's code does so by itself:
// unauthorized_client is Keycloak's code for a wrong secret, and Gitea's for almost everything.
func blamesClient(rejected *oauth2.RetrieveError) bool {
	switch rejected.ErrorCode + ": " + strings.ToLower(rejected.ErrorDescription) {
	case "unauthorized_client: invalid client or invalid client credentials", "unauthorized_client: invalid client secret":
		return true
	case "access_denied: unauthorized": // Auth0
		return rejected.Response.StatusCode == http.StatusUnauthorized
	}
	return rejected.ErrorCode == "invalid_client"
}
