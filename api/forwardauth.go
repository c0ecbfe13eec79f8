package api

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

// ForwardAuth configures the routes under /auth/, with which a reverse proxy protects applications. They're off without Apps.
type ForwardAuth struct {
	Apps []App
	// Login logs users in. Without it, only sessions that a backend creates pass the check.
	Login *sso.Client
	// Allow lists who may log in: groups, verified email addresses, "@" and a domain of such addresses, or "*" for everyone.
	Allow []string
	// Groups are passed on to applications, like those in Allow. A person may be in hundreds of others.
	Groups []string
	// TrustedDomains are the domains whose email addresses count as verified, whatever the provider says.
	TrustedDomains []string
	// LogoutAtProvider makes a logout end the login at the provider, and that login's other sessions.
	LogoutAtProvider bool
}

// App is one address of an application. An application may have several.
type App struct {
	Name   string
	Origin string // scheme://host[:port], as browsers send it
}

// ParseApps parses the values of --auth-apps. It returns all faults at once.
func ParseApps(texts []string, insecure bool, cookie Cookie) (apps []App, err error) {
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
	origin, err := normaliseOrigin(address)
	if err == nil && !insecure && !strings.HasPrefix(origin, "https:") {
		err = errors.New("browsers reject the cookie over http: use https, or for a test set --insecure-cookies")
	}
	return App{name, origin}, err
}

func (a App) host() string {
	_, host, _ := strings.Cut(a.Origin, "://")
	return host
}

func (a App) hostname() string {
	name, _ := splitHost(a.host())
	return name
}

// appAt returns the application at a request's host. Proxies often leave out the port, which decides only between the addresses of
// one application.
func (f *ForwardAuth) appAt(host string) (found App, ok bool) {
	name, _ := splitHost(host)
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

// app returns the first address of the application with this name.
func (f *ForwardAuth) app(name string) (App, bool) {
	i := slices.IndexFunc(f.Apps, func(app App) bool { return app.Name == name })
	if i < 0 {
		return App{}, false
	}
	return f.Apps[i], true
}

// profileOf returns what an application learns about a person: only a verified address, and only the configured groups.
func (f *ForwardAuth) profileOf(app App, who *auth.Identity) session.Profile {
	p := session.Profile{App: app.Name}
	if who.EmailVerified {
		p.Email = who.Email
	}
	for _, group := range who.Groups {
		if slices.Contains(f.Groups, group) || slices.Contains(f.Allow, group) && !isAddress(group) {
			p.Groups = append(p.Groups, group)
		}
	}
	return p
}

// trusts reports whether an email address is in one of TrustedDomains.
func (f *ForwardAuth) trusts(email string) bool {
	name, domain, _ := strings.Cut(email, "@")
	return name != "" && slices.ContainsFunc(f.TrustedDomains, func(trusted string) bool { return sameASCII(trusted, domain) })
}

// isAddress reports whether an entry of Allow is about email addresses only. Google's groups look like addresses, so an entry with
// a name before the @ matches a group, too.
func isAddress(entry string) bool { return entry == "*" || strings.HasPrefix(entry, "@") }

// allows reports whether a person is listed in Allow.
func (f *ForwardAuth) allows(p *session.Profile) bool {
	domain := p.Email[max(0, strings.LastIndexByte(p.Email, '@')):]
	return slices.ContainsFunc(f.Allow, func(entry string) bool {
		byEmail := strings.Contains(entry, "@") && (sameASCII(entry, p.Email) || sameASCII(entry, domain))
		return entry == "*" || byEmail || !isAddress(entry) && slices.Contains(p.Groups, entry)
	})
}

// sameASCII reports whether two texts differ only in the case of ASCII letters. For strings.EqualFold, the Kelvin sign is a k.
func sameASCII(a, b string) bool { return len(a) == len(b) && strings.EqualFold(a, b) }

// requirements are what a check asks of a session. Each list is satisfied by any one of its entries.
type requirements struct {
	app             string
	groups, tenants []string
	levels          []string
	maxAge          time.Duration
	noRedirect      bool
	preflight       bool // CORS preflights pass without a session
}

// parseRequirements reads the query of a check. It rejects whatever it doesn't know, because an ignored typing error would let
// everyone in. It also requires "app", so that every working proxy configuration has a query: otherwise, Caddy sends the visitor's.
func parseRequirements(query string) (need requirements, err error) {
	var seen [7]bool
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		i := slices.Index([]string{"app", "groups", "tenant", "acr", "max_age", "preflight", "redirect"}, name)
		if query != "" && (i < 0 || seen[i] || value == "") {
			return need, session.ErrInvalidRequest.With("the check's URL has the parameter %q, but takes only app, groups, tenant, acr, max_age, preflight, and redirect, each once and with a value", truncate(name))
		}
		seen[max(i, 0)] = true
		switch name {
		case "app":
			need.app = value
		case "groups":
			need.groups, err = splitList(value)
		case "tenant":
			need.tenants, err = splitList(value)
		case "acr":
			need.levels, err = splitList(value)
		case "max_age":
			need.maxAge, err = parseMaxAge(value)
		case "preflight":
			need.preflight = value == "allow"
			if !need.preflight {
				err = errors.New("write preflight=allow, or leave it out")
			}
		case "redirect":
			var redirect bool
			redirect, err = strconv.ParseBool(value)
			need.noRedirect = !redirect
		}
		if err != nil {
			return need, session.ErrInvalidRequest.With("the parameter %s in the check's URL is invalid: %v", name, err)
		}
	}
	if need.app == "" {
		return need, session.ErrInvalidRequest.With("the check's URL must name the application, as in /auth/check?app=wiki")
	}
	return need, nil
}

// splitList splits a parameter at commas. A comma within an entry is written %2C.
func splitList(value string) (list []string, err error) {
	list = strings.Split(value, ",")
	for i := range list {
		if list[i], err = url.QueryUnescape(list[i]); err != nil || list[i] == "" {
			return nil, errors.New("separate the entries with single commas, and percent-encode special characters")
		}
	}
	return list, nil
}

// minMaxAge leaves a user time to get from the provider's login page to the application.
const minMaxAge = 10 * time.Second

// parseMaxAge accepts a duration, or seconds as in OpenID Connect.
func parseMaxAge(value string) (time.Duration, error) {
	if strings.Trim(value, "0123456789") == "" {
		value += "s"
	}
	age, err := duration.Parse(value)
	if err != nil || age < minMaxAge {
		return 0, fmt.Errorf("must be a duration of at least %s, such as 15m", minMaxAge)
	}
	return age, nil
}

// hasLevel and isRecent report whether a login satisfies the requirements that a new login could satisfy.
func (need *requirements) hasLevel(login *session.Auth) bool {
	return need.levels == nil || slices.Contains(need.levels, login.Level)
}

func (need *requirements) isRecent(login *session.Auth, now session.Time) bool {
	return need.maxAge == 0 || login.Time != 0 && now.Sub(login.Time) <= need.maxAge
}

// forbids returns an error if the session's user lacks a group or a tenant. A new login wouldn't help.
func (need *requirements) forbids(s *session.Session) error {
	inGroup := slices.ContainsFunc(need.groups, func(group string) bool { return slices.Contains(s.Profile.Groups, group) })
	named := s.TenantID != "*" && slices.Contains(need.tenants, s.TenantID)
	inTenant := named || s.TenantID != "" && slices.Contains(need.tenants, "*")
	switch {
	case need.groups != nil && !inGroup:
		return session.ErrForbidden.With("You aren't in a group that may open this page. If you have just joined one, log out and in again.")
	case need.tenants != nil && !inTenant:
		return session.ErrForbidden.With("Your organization may not open this page.")
	case s.Confined && s.TenantID != "" && !named: // that key can name any application, user, and group
		return session.ErrForbidden.With("A key that is limited to a tenant created this session, so the check's URL must name that tenant.")
	}
	return nil
}

// forwardedHost returns the host that the browser has asked for.
func (c *call) forwardedHost() string {
	if hosts := c.r.Header["X-Forwarded-Host"]; len(hosts) > 0 && c.s.proxies.trustsPeer(c.r) {
		first, _, _ := strings.Cut(hosts[0], ",")
		return strings.TrimSpace(first)
	}
	return c.r.Host
}

// cookieCaller identifies a browser by its cookie alone. The request's other headers are meant for the application.
func (c *call) cookieCaller() (caller, error) {
	c.client = session.Client{IP: c.s.ClientIP(c.r), UserAgent: userAgent(c.r.Header)}
	if err := c.s.limits.checkRequests(c); err != nil {
		return caller{}, err
	}
	text, there, err := c.tokenCookie()
	if err != nil || !there {
		return caller{}, err
	}
	who := caller{credential: credentialSession, fromCookie: true}
	who.parseToken(text)
	return who, nil
}

// cookieSession returns the live session in the caller's cookie, or nil if there is none.
func (s *Server) cookieSession(c *call, who *caller, touch bool) (*session.View, error) {
	if !who.validToken {
		return nil, nil
	}
	at := session.Consistency{InvalidTokens: c.invalidTokens(who)}
	if text, _ := cookie(c.r.Header[headerCookie], s.cookies.index); text != "" {
		at.AtLeast, _ = session.ParseIndex(text) // an invalid one is ignored, because a check can't delete it
	}
	view, err := s.sessions.Get(c.ctx, who.token, c.client, touch, at)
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
		return acceptsHTML(h) && h["X-Requested-With"] == nil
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

func acceptsHTML(h http.Header) bool { return strings.Contains(h.Get("Accept"), "text/html") }
