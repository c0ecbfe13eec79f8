package twin

import (
	"encoding/hex"
	"net/http"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

var providerRoutes = map[string]handler{
	"PUT /api/sessions/current/provider-tokens/{$}": (*call).setProviderTokens,
	"POST /api/sessions/current/access-token/{$}":   (*call).accessToken,
}

type providerTokens struct {
	holdfast.ProviderTokens
	since time.Time
}

// backendSession returns the session of a request that needs a service key and the user's own token.
func (c *call) backendSession() (*session, error) {
	if err := c.needKey(); err != nil {
		return nil, err
	}
	found, err := c.session()
	if err != nil {
		return nil, err
	}
	return found, c.refuseImpersonator(found)
}

func (c *call) setProviderTokens() (reply, error) {
	found, err := c.backendSession()
	if err != nil {
		return reply{}, err
	}
	var tokens holdfast.ProviderTokens
	if err := c.read(&tokens); err != nil {
		return reply{}, err
	}
	if tokens.AccessToken == "" {
		return reply{}, invalid("access_token is missing")
	}
	found.provider = providerTokens{tokens, c.twin.log.now()}
	return reply{status: http.StatusNoContent}, nil
}

// accessToken calls no provider. It refreshes an expired token by making one up.
func (c *call) accessToken() (reply, error) {
	found, err := c.backendSession()
	if err != nil {
		return reply{}, err
	}
	p, now := &found.provider, c.twin.log.now()
	expired := p.ExpiresIn > 0 && now.Sub(p.since) >= time.Duration(p.ExpiresIn)*time.Second
	if p.AccessToken == "" || expired && p.RefreshToken == "" {
		return reply{}, refuse(http.StatusConflict, holdfast.CodeNoProviderTokens, "the session has no valid tokens of the identity provider")
	}
	if expired {
		p.AccessToken, p.since = hex.EncodeToString(random(16)), now
	}
	body := map[string]any{"access_token": p.AccessToken, "expires_at": nil}
	if p.ExpiresIn > 0 {
		body["expires_at"] = p.since.Add(time.Duration(p.ExpiresIn) * time.Second)
	}
	return reply{body: body}, nil
}
