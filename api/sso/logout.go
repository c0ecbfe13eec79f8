package sso

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// A logout's URL leaves out an ID token that would exceed these limits. Many groups make a token that large.
	maxLogoutURLBytes, maxEntraLogoutURLBytes = 4000, 2000
	// maxHintCookieBytes leaves room for an ID token of about 2 KiB.
	maxHintCookieBytes = 3 << 10
	// hintLife is longer than most providers remember a login.
	hintLife = 30 * 24 * time.Hour
)

// LogoutHint identifies a login at the provider. The browser keeps it in an encrypted cookie, because that login outlives the session.
type LogoutHint struct {
	UserID   string `json:"user"`
	SID      string `json:"sid,omitempty"`
	AuthTime int64  `json:"auth_time,omitempty"` // a session.Time
	IDToken  string `json:"id_token,omitempty"`  // Okta rejects a logout without it
}

// StoredLogin returns the login that a session's stored ID token names.
func (c *Client) StoredLogin(idToken string) session.Auth {
	return c.cfg.Issuer.StoredLogin(idToken, c.Now())
}

// hintCookie returns the name of the cookie with a LogoutHint. The prefix "__Host-" would send it to every path.
func (c *Client) hintCookie() string {
	if c.cfg.Secure {
		return "__Secure-hint-" + c.cfg.Cookie
	}
	return "hint-" + c.cfg.Cookie
}

// KeepHint stores a hint in the browser, which sends it only to the logout's path.
func (c *Client) KeepHint(w http.ResponseWriter, path string, hint LogoutHint) error {
	sealed, err := c.cfg.Seals.Seal(c.cfg.Purpose+" hint", hint)
	if err != nil {
		return err
	}
	if len(sealed) > maxHintCookieBytes && hint.IDToken != "" {
		hint.IDToken = ""
		return c.KeepHint(w, path, hint)
	}
	c.setCookie(w, c.hintCookie(), sealed, path, hintLife)
	return nil
}

// DropHint deletes the cookie of KeepHint.
func (c *Client) DropHint(w http.ResponseWriter, path string) {
	c.setCookie(w, c.hintCookie(), "", path, 0)
}

// Hints returns the browser's hints. It has several if another host has set one for the whole domain.
func (c *Client) Hints(r *http.Request) (hints []LogoutHint) {
	for _, cookie := range r.CookiesNamed(c.hintCookie()) {
		var hint LogoutHint
		if _, ok := c.cfg.Seals.Open(c.cfg.Purpose+" hint", cookie.Value, &hint); ok {
			hints = append(hints, hint)
		}
	}
	return hints
}

// logoutCookie returns the name of the cookie of RememberLogout. It must not begin like those of the attempts.
func (c *Client) logoutCookie() string {
	if c.cfg.Secure {
		return "__Host-out-" + c.cfg.Cookie
	}
	return "out-" + c.cfg.Cookie
}

// RememberLogout marks a browser that has logged out, until ForgetLogout. The provider may still know that browser.
func (c *Client) RememberLogout(w http.ResponseWriter) {
	c.setCookie(w, c.logoutCookie(), "1", "/", hintLife)
}

// ForgetLogout removes the mark of RememberLogout.
func (c *Client) ForgetLogout(w http.ResponseWriter) { c.setCookie(w, c.logoutCookie(), "", "/", 0) }

// HasLoggedOut reports whether the browser has the mark of RememberLogout.
func (c *Client) HasLoggedOut(r *http.Request) bool { return len(r.CookiesNamed(c.logoutCookie())) > 0 }

// LogoutURL returns where a browser ends its login at the provider (OpenID Connect RP-Initiated Logout 1.0), or "" if the provider
// has no such page. The ID token may be empty.
func (c *Client) LogoutURL(ctx context.Context, idToken, back string) (string, error) {
	endpoints, err := c.endpoints(ctx)
	if err != nil || endpoints.EndSession == "" {
		return "", err
	}
	to, err := url.Parse(endpoints.EndSession)
	if err != nil {
		return "", err
	}
	query := to.Query()
	query.Set("client_id", c.cfg.ClientID)
	query.Set("post_logout_redirect_uri", back)
	query.Set("logout_uri", back) // Cognito's name for it
	to.RawQuery = query.Encode()
	limit := maxLogoutURLBytes
	if c.cfg.Issuer.IsEntra() {
		limit = maxEntraLogoutURLBytes
	}
	if hint := "&id_token_hint=" + url.QueryEscape(idToken); idToken != "" && len(to.String())+len(hint) < limit {
		to.RawQuery += hint
	}
	return to.String(), nil
}
