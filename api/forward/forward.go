// Package forward serves /auth/: the check with which a reverse proxy protects an application, and the login and logout for it.
// Start with Server.Check in check.go.
//
// It leaves the provider's protocol to package sso. The check never sets a cookie, and trusts only what a trusted proxy sends.
package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/session"
)

// Server has the handlers.
type Server struct {
	Config         Config
	Sessions       Sessions
	ProviderTokens ProviderTokens
	Signer         *tokens.Signer
	RequestTimeout time.Duration
	StrictCookie   bool // the session's cookie has SameSite=Strict
}

// Sessions is the part of the session service that logins, checks, and logouts use.
type Sessions interface {
	// Create creates a session. If the caller has sent the token of a session (Actor.Session), that session ends.
	Create(ctx context.Context, c session.Create) (session.Created, error)
	// List returns live sessions, newest first.
	List(ctx context.Context, l session.List) (session.Page, error)
	// CheckLogin returns session.ErrLoginInvalid if a logout has ended the login.
	CheckLogin(ctx context.Context, l session.Login, at session.Consistency) error
	// Recheck returns an error if this node knows that the actor's token or login JWT is no longer good. It doesn't wait.
	Recheck(a *session.Actor) error
	Get(ctx context.Context, token session.Token, client session.Client, touch bool, at session.Consistency) (session.View, error)
	Revoke(ctx context.Context, r session.Revoke) (session.Outcome, error)
}

// ProviderTokens keeps the tokens that an identity provider has issued for a session.
type ProviderTokens interface {
	// SetTokens stores an identity provider's tokens for the caller's session, and AccessToken returns them with an access token that
	// is valid, after a refresh if necessary. StoredTokens neither refreshes them nor checks the caller's rights.
	SetTokens(ctx context.Context, c session.SetTokens) (session.Outcome, error)
	AccessToken(ctx context.Context, a session.Actor, at session.Consistency) (session.ProviderTokens, session.View, error)
	StoredTokens(id session.ID) (session.ProviderTokens, error)
	// Confirm asks the provider about a session's user if that is due, and updates the session's profile.
	Confirm(ctx context.Context, of *session.Session) (session.Trust, error)
}

// Config configures the routes under /auth/, with which a reverse proxy protects applications. They're off without Apps.
type Config struct {
	Apps []App
	// Login logs users in. Without it, only sessions that a backend creates pass the check.
	Login *sso.Client
	// Allow lists who may log in: groups, verified email addresses, "@" and a domain of such addresses, or "*" for everyone.
	Allow []string
	// Groups are passed on to applications, like those in Allow. A person may be in hundreds of others.
	Groups []string
	// NameClaim is the claim with the login name. Claims are those for the headers X-Auth-Request-Claim-1 to -4.
	NameClaim string
	Claims    []string
	// Prefix replaces /auth in the paths that browsers open. It's empty, or a result of ParsePathPrefix.
	Prefix string
	// TrustedDomains are the domains whose email addresses count as verified, whatever the provider says.
	TrustedDomains []string
	// LogoutAtProvider makes a logout end the login at the provider, and that login's other sessions.
	LogoutAtProvider bool
	// ConfirmInterval is how often the provider must confirm a session that is in use. Zero is never.
	ConfirmInterval time.Duration
	// Bearer says which of the provider's JWTs stand in for a cookie.
	Bearer Bearer
}

// App is one address of an application. An application may have several.
type App struct {
	Name   string
	Origin string // scheme://host[:port], as browsers send it
}

// ParseApps parses the values of --auth-apps. It returns all faults at once.
func ParseApps(texts []string, insecure bool, cookie request.Cookie) (apps []App, err error) {
	var faults []error
	for _, text := range texts {
		app, err := parseApp(text, insecure)
		shares := func(other App) bool {
			return other.Name != app.Name && (cookie.Domain != "" || other.hostname() == app.hostname())
		}
		if err == nil && slices.ContainsFunc(apps, shares) {
			err = errors.New("would share its cookie with another application, because of --cookie-domain or because only the port differs: give both the same name, or a host of their own")
		}
		if err != nil {
			faults = append(faults, fmt.Errorf("auth-apps %q: %w", text, err))
			continue
		}
		apps = append(apps, app)
	}
	return apps, errors.Join(faults...)
}

func parseApp(text string, insecure bool) (App, error) {
	name, address, _ := strings.Cut(text, "=")
	if name == "" || session.ValidApp(name) != nil || !strings.HasPrefix(strings.ToLower(address), "http") {
		return App{}, errors.New("must be NAME=URL with a name in lowercase, such as wiki=https://wiki.example.com")
	}
	origin, err := request.NormalizeOrigin(address)
	if err == nil && !insecure && !strings.HasPrefix(origin, "https:") {
		err = errors.New("browsers reject the cookie over http: use https, or for a test set --insecure-cookies")
	}
	return App{name, origin}, err
}

// defaultPrefix begins the paths in routeTable.
const defaultPrefix = "/auth"

// The pages that browsers open, after the prefix.
const (
	loginPage    = "/login"
	callbackPage = "/callback"
	logoutPage   = "/logout"
)

var (
	validPrefix = regexp.MustCompile(`^(/\.?[\w~-][\w.~-]*)+$`)
	takenPrefix = regexp.MustCompile(`^/(api|auth/check|cluster|debug|errors|metrics)(/|$)`)
)

// ParsePathPrefix parses the value of --auth-path-prefix.
func ParsePathPrefix(text string) (string, error) {
	prefix := "/" + strings.Trim(text, "/")
	switch {
	case !validPrefix.MatchString(prefix):
		return "", fmt.Errorf(`auth-path-prefix %q: must be a path of letters, digits, "-", "_", and ".", such as /holdfast`, text)
	case takenPrefix.MatchString(prefix):
		return "", fmt.Errorf("auth-path-prefix %q: Holdfast has other routes there: choose another path, such as /holdfast", text)
	}
	return prefix, nil
}

func (f *Config) path(page string) string { return cmp.Or(f.Prefix, defaultPrefix) + page }

// CallbackURL returns where the provider sends browsers back to an application.
func (f *Config) CallbackURL(app App) string { return app.Origin + f.path(callbackPage) }

// RoutePath replaces Prefix with /auth in a request's path, so that routeTable matches it. The check always stays at /auth/check.
// Load balancers keep visitors away from that exact path, so a prefixed copy would be public.
func (f *Config) RoutePath(path string) string {
	if page, ok := strings.CutPrefix(path, f.Prefix); ok && f.Prefix != "" {
		switch strings.TrimSuffix(page, "/") {
		case loginPage, callbackPage, logoutPage:
			return defaultPrefix + page
		}
	}
	return path
}

func (a App) host() string {
	_, host, _ := strings.Cut(a.Origin, "://")
	return host
}

func (a App) hostname() string {
	name, _ := request.SplitHost(a.host())
	return name
}

// appAt returns the application at a request's host. Proxies often leave out the port, which decides only between the addresses of
// one application.
func (f *Config) appAt(host string) (found App, ok bool) {
	name, _ := request.SplitHost(host)
	for _, app := range f.Apps {
		if strings.EqualFold(app.host(), host) {
			return app, true
		}
		if !ok && strings.EqualFold(app.hostname(), name) {
			found, ok = app, true
		}
	}
	return found, ok
}

// App returns the first address of the application with this name.
func (f *Config) App(name string) (App, bool) {
	i := slices.IndexFunc(f.Apps, func(app App) bool { return app.Name == name })
	if i < 0 {
		return App{}, false
	}
	return f.Apps[i], true
}

// profileOf returns what an application learns about a person: only a verified address, and only the configured groups.
func (f *Config) profileOf(app App, who *auth.Identity) session.Profile {
	p := session.Profile{App: app.Name}
	if who.EmailVerified || f.trusts(who.Email) {
		p.Email = who.Email
	}
	p.Name = who.Text(f.NameClaim, session.MaxNameBytes)
	for _, name := range f.Claims {
		if value := who.Text(name, session.MaxClaimBytes); value != "" && p.Claim(name) == "" {
			p.Claims = append(p.Claims, session.Claim{Name: name, Value: value})
		}
	}
	for _, group := range who.Groups {
		if slices.Contains(f.Groups, group) || slices.Contains(f.Allow, group) && !isAddress(group) {
			p.Groups = append(p.Groups, group)
		}
	}
	return p
}

// trusts reports whether an email address is in one of TrustedDomains.
func (f *Config) trusts(email string) bool {
	name, domain, _ := strings.Cut(email, "@")
	return name != "" && slices.ContainsFunc(f.TrustedDomains, func(trusted string) bool { return session.EqualFoldASCII(trusted, domain) })
}

// isAddress reports whether an entry of Allow is about email addresses only. Google's groups look like addresses, so an entry with
// a name before the @ matches a group, too.
func isAddress(entry string) bool { return entry == "*" || strings.HasPrefix(entry, "@") }

// allows reports whether a person is listed in Allow.
func (f *Config) allows(p *session.Profile) bool {
	return slices.ContainsFunc(f.Allow, func(entry string) bool {
		return entry == "*" || namesEmail(entry, p.Email) || !isAddress(entry) && slices.Contains(p.Groups, entry)
	})
}

// namesEmail reports whether an entry is the email address, or "@" and its domain.
func namesEmail(entry, email string) bool {
	domain := email[max(0, strings.LastIndexByte(email, '@')):]
	return strings.Contains(entry, "@") && (session.EqualFoldASCII(entry, email) || session.EqualFoldASCII(entry, domain))
}

// forwardedHost returns the host that the browser has asked for.
func forwardedHost(c *request.Call) string {
	if hosts := c.Request.Header["X-Forwarded-Host"]; len(hosts) > 0 && c.FromProxy() {
		first, _, _ := strings.Cut(hosts[0], ",")
		return strings.TrimSpace(first)
	}
	return c.Request.Host
}

// cookieSession returns the live session in the caller's cookie, or nil if there is none.
func (s *Server) cookieSession(c *request.Call, touch bool) (*session.View, error) {
	if !c.Caller.ValidToken {
		return nil, nil
	}
	view, err := s.Sessions.Get(c.Ctx, c.Caller.Token, c.Client, touch, c.CookieConsistency())
	if errors.Is(err, session.ErrSessionInvalid) {
		return nil, nil
	}
	return &view, err
}

// isNavigation reports whether a browser is about to show the response as a whole page. Browsers send Sec-Fetch-Mode only over HTTPS.
func isNavigation(h http.Header, method string) bool {
	if method != http.MethodGet || h["Sec-Purpose"] != nil { // the browser may only be guessing which link comes next
		return false
	}
	if h["Sec-Fetch-Mode"] == nil {
		return request.AcceptsHTML(h) && h["X-Requested-With"] == nil
	}
	dest := h.Get("Sec-Fetch-Dest")
	return h.Get("Sec-Fetch-Mode") == "navigate" && (dest == "document" || dest == "empty") // "empty" if a service worker passes it on
}

// inFrame reports whether a browser is about to show the response in a frame.
func inFrame(h http.Header) bool {
	return h.Get("Sec-Fetch-Dest") == "iframe" || h.Get("Sec-Fetch-Dest") == "frame"
}

// canLogIn reports whether a request may be redirected to the login. A frame in another site's page would get none of the cookies.
func canLogIn(h http.Header, method string) bool {
	site := h.Get("Sec-Fetch-Site")
	return isNavigation(h, method) || method == http.MethodGet && inFrame(h) && (site == "same-site" || site == "same-origin")
}
