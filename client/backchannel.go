package holdfast

import (
	"context"
	"net/http"
	"net/url"
)

// BackchannelLogout forwards an identity provider's logout token (OpenID Connect Back-Channel Logout 1.0) to the
// cluster. Forwarding the same token again changes nothing.
func (c *Client) BackchannelLogout(ctx context.Context, logoutToken string) (*Revoked, error) {
	form := &content{"application/x-www-form-urlencoded", []byte(url.Values{"logout_token": {logoutToken}}.Encode())}
	a, err := c.service(nil).write(ctx, writeRequest{method: http.MethodPost, path: "/api/backchannel-logout/"}, form, terms{})
	revoked, err := decode[Revoked](a, err)
	if err == nil {
		revoked.Index = a.index()
	}
	return revoked, err
}
