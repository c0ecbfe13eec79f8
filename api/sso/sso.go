// Package sso logs browsers in at an OpenID provider, by the authorization code flow with PKCE, and refreshes their tokens. The
// console and forward authentication both use it.
//
// It knows nothing of sessions or roles: the caller decides who may enter.
//
// # Invariants
//
//   - A login that has begun is stored only in an encrypted cookie of its own, so any node can finish it, and tabs don't
//     disturb each other.
//   - The client secret goes only to the token endpoint of the configured issuer, and never follows a redirect.
package sso

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"golang.org/x/oauth2"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/httpclient"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// timeout limits the requests to the provider for one step of a login.
	timeout = 10 * time.Second
	// discoveryKept is how long the provider's endpoints are cached. Otherwise, any visitor could make nodes call the provider.
	discoveryKept = time.Minute
)

// OpenID describes a client at an OpenID provider.
type OpenID struct {
	// Issuer is the provider's address, exactly as in its discovery document, and says how its claims are read.
	Issuer auth.Issuer
	// InternalURLs are the addresses at which this node calls providers, if browsers use other ones.
	InternalURLs []auth.InternalURL
	// ClientID and Secret come from the provider. Without a secret, only PKCE protects the login.
	ClientID, Secret string
	// Scopes are what a login asks for; none selects the usual ones.
	Scopes []string
	// Params are further parameters of every login, such as audience.
	Params map[string]string
	// GroupsClaim is the name of the claim with the person's groups or roles.
	GroupsClaim string
	// Claims are further claims that the caller reads.
	Claims []string
	// NeedsGroups adds the scope "groups" to Scopes if the provider supports it. Dex and Okta send no groups without it.
	NeedsGroups bool
	// NeedsRefresh adds the scope "offline_access" in the same way. Most providers issue no refresh token without it.
	NeedsRefresh bool
}

// Config configures a Client.
type Config struct {
	OpenID
	// Flags is the first word of the flags that messages name: "console" or "auth".
	Flags string
	// Cookie begins the names of the cookies with logins that have begun, and Purpose separates their encryption from others.
	Cookie, Purpose string
	Secure          bool // browsers use HTTPS
	Seals           Sealer
	// Now returns the time, which should differ little between the nodes.
	Now func() time.Time
	// TokenClock is the clock by which ID tokens expire. The default is the wall clock, as for login JWTs.
	TokenClock func() time.Time
	Transport  http.RoundTripper // as in auth.LoginConfig
	Logger     *slog.Logger
}

// Client talks to one provider. Any goroutine may use it.
type Client struct {
	cfg        Config
	provider   *auth.Provider
	http       *http.Client
	discovered atomic.Pointer[discovery]
	rejections *rejections
}

type discovery struct {
	auth.Endpoints
	at time.Time
}

// Failure is why a login failed, in words for the person at the browser.
type Failure struct {
	Status  int
	Problem string
	Remedy  string
}

func (f *Failure) Error() string { return f.Problem }

// Open returns a Client. It sends no request yet. The caller must call Close.
func Open(cfg Config) (*Client, error) {
	provider, err := auth.OpenProvider(auth.LoginConfig{
		Issuers: []auth.Issuer{cfg.Issuer}, InternalURLs: cfg.InternalURLs, Transport: cfg.Transport, Now: cfg.TokenClock, Logger: cfg.Logger,
	}, cfg.ClientID)
	if err != nil {
		return nil, err
	}
	return &Client{cfg: cfg, provider: provider, rejections: newRejections(cfg.Now), http: httpclient.New(provider.Transport(), timeout)}, nil
}

// Close aborts running downloads and waits for their goroutines.
func (c *Client) Close() error { return c.provider.Close() }

// Client returns the provider's issuer and the client ID.
func (c *Client) Client() (issuer, clientID string) { return c.cfg.Issuer.Issuer, c.cfg.ClientID }

// Now returns the time by which logins expire.
func (c *Client) Now() time.Time { return c.cfg.Now() }

// Host returns the provider's host, by which people know it.
func (c *Client) Host() string {
	issuer, err := url.Parse(c.cfg.Issuer.Issuer)
	if err != nil || issuer.Host == "" {
		return c.cfg.Issuer.Issuer
	}
	return issuer.Host
}

// Discover returns what the provider's discovery document says.
func (c *Client) Discover(ctx context.Context) (auth.Endpoints, error) {
	if known := c.discovered.Load(); known != nil && time.Since(known.at) < discoveryKept {
		return known.Endpoints, nil
	}
	endpoints, err := c.provider.Endpoints(ctx)
	if err == nil {
		c.discovered.Store(&discovery{endpoints, time.Now()})
	}
	return endpoints, err
}

// endpoints is Discover with an error for the person at the browser.
func (c *Client) endpoints(ctx context.Context) (auth.Endpoints, error) {
	endpoints, err := c.Discover(ctx)
	if err != nil {
		return endpoints, &Failure{
			http.StatusBadGateway, fmt.Sprintf("%s doesn't respond as an OpenID provider: %v.", c.Host(), err),
			fmt.Sprintf("Try again. If it keeps failing, check --%s-oidc-issuer, or set --provider-internal-url if nodes need another address than browsers.", c.cfg.Flags),
		}
	}
	return endpoints, nil
}

// oauth returns the settings for requests to the provider.
func (c *Client) oauth(endpoints *auth.Endpoints, callback string, scopes []string) *oauth2.Config {
	style := oauth2.AuthStyleInHeader // never AuthStyleAutoDetect, which sends a single-use token twice
	if endpoints.SecretInBody || c.cfg.Secret == "" {
		style = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{
		ClientID: c.cfg.ClientID, ClientSecret: c.cfg.Secret, RedirectURL: callback, Scopes: scopes,
		Endpoint: oauth2.Endpoint{AuthURL: endpoints.Authorization, TokenURL: endpoints.Token, AuthStyle: style},
	}
}

func (c *Client) tokens(issued *oauth2.Token) session.ProviderTokens {
	return session.ProviderTokens{Issuer: c.cfg.Issuer.Issuer, ClientID: c.cfg.ClientID, Access: issued.AccessToken, Refresh: issued.RefreshToken}
}

func lifetimesOf(issued *oauth2.Token) (lifetimes session.Lifetimes) {
	if !issued.Expiry.IsZero() {
		lifetimes.Access = max(time.Until(issued.Expiry).Round(time.Second), time.Second)
	}
	for _, name := range session.RefreshLifetimeFields {
		if lifetime, ok := session.ParseLifetime(fmt.Sprint(issued.Extra(name))); ok {
			lifetimes.Refresh = lifetime
		}
	}
	return lifetimes
}
