package holdfast

import (
	"context"
	"net/http"
)

// ProviderTokens are the tokens that an identity provider has issued for a session's user.
type ProviderTokens struct {
	AccessToken  string `json:"access_token"`
	RefreshToken string `json:"refresh_token,omitempty"`
	ExpiresIn    int64  `json:"expires_in,omitempty"` // seconds until the access token expires; 0 if unknown
	// RefreshExpiresIn is the same for the refresh token. With it, the session outlives a refresh token that has expired.
	RefreshExpiresIn int64 `json:"refresh_expires_in,omitempty"`
	// A refresh token needs the values that the nodes have in --auth-oidc-issuer and --auth-oidc-client-id.
	Issuer   string `json:"issuer,omitempty"`
	ClientID string `json:"client_id,omitempty"`
}

// SetProviderTokens stores the provider's tokens with the session. They're encrypted, never reach a browser or a backup, and end
// with the session. It needs a service key.
func (s *UserSession) SetProviderTokens(ctx context.Context, tokens ProviderTokens, options ...Option) error {
	w := writeRequest{method: http.MethodPut, path: sessionsPath + "current/provider-tokens/", subject: s.subject()}
	_, err := s.caller.writeJSON(ctx, w, tokens, s.caller.terms.with(options))
	return err
}

// AccessToken returns a valid access token of the provider, which the cluster refreshes if necessary. Call it for each use. After
// ErrNoProviderTokens and ErrProviderFailed, the session is still valid. It needs a service key.
func (s *UserSession) AccessToken(ctx context.Context, options ...Option) (string, error) {
	t := s.caller.terms.with(options)
	r := &request{method: http.MethodPost, path: sessionsPath + "current/access-token/", header: s.caller.consistencyHeader(s.subject(), t)}
	tokens, err := decode[ProviderTokens](s.caller.call(ctx, r, t))
	if err != nil {
		return "", err
	}
	return tokens.AccessToken, nil
}
