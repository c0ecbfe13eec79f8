package forward

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

// requirements are what a check asks of a session. Each list is satisfied by any one of its entries.
type requirements struct {
	app             string
	groups, tenants []string
	emails          []string // addresses, or "@" and a domain
	levels          []string
	maxAge          time.Duration
	noRedirect      bool
	bearer          bool // a JWT of the provider stands in for the cookie
	preflight       bool // CORS preflights pass without a session
	proxy           string
	ambiguousPath   bool // the proxy may have chosen the wrong requirements, so no session is enough
}

// checkParameters are the names in the query of a check.
var checkParameters = [...]string{"app", "groups", "emails", "tenant", "acr", "max_age", "bearer", "preflight", "redirect", "proxy"}

// parseRequirements reads the query of a check. It rejects whatever it doesn't know, because an ignored typing error would let
// everyone in. It also requires "app", so that every working proxy configuration has a query: otherwise, Caddy sends the visitor's.
func parseRequirements(query string) (need requirements, err error) {
	var seen [len(checkParameters)]bool
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		i := slices.Index(checkParameters[:], name)
		if query != "" && (i < 0 || seen[i] || value == "") {
			return need, session.ErrInvalidRequest.With("the check's URL has the parameter %q, but takes only these, each once and with a value: %s", request.Truncate(name), strings.Join(checkParameters[:], ", "))
		}
		seen[max(i, 0)] = true
		switch name {
		case "app":
			need.app = value
		case "groups":
			need.groups, err = splitList(value)
		case "emails":
			need.emails, err = parseEmails(value)
		case "tenant":
			need.tenants, err = splitList(value)
		case "acr":
			need.levels, err = splitList(value)
		case "max_age":
			need.maxAge, err = parseMaxAge(value)
		case "preflight":
			need.preflight, err = parseAllow(name, value)
		case "bearer":
			need.bearer, err = parseAllow(name, value)
		case "redirect":
			var redirect bool
			redirect, err = strconv.ParseBool(value)
			need.noRedirect = !redirect
		case "proxy":
			need.proxy, err = parseProxy(value)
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

func parseAllow(name, value string) (bool, error) {
	if value != "allow" {
		return false, fmt.Errorf("write %s=allow, or leave it out", name)
	}
	return true, nil
}

func parseProxy(value string) (string, error) {
	if value != proxyIngressNginx && value != proxyEnvoy {
		return "", fmt.Errorf("write proxy=%s, or for Envoy end path_prefix with %s", proxyIngressNginx, envoyMarker)
	}
	return value, nil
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

// parseEmails is like splitList, but a plus sign stands for itself. A colon stands for "@", which ingress-nginx doesn't allow in auth-url.
func parseEmails(value string) ([]string, error) {
	list, err := splitList(strings.ReplaceAll(strings.ReplaceAll(value, "+", "%2B"), ":", "@"))
	if slices.ContainsFunc(list, func(entry string) bool { return !strings.Contains(strings.TrimRight(entry, "@"), "@") }) {
		return nil, errors.New("each entry must be an address, or @ and a domain")
	}
	return list, err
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
		return 0, fmt.Errorf("must be a duration of at least %s, such as 15m", duration.Format(minMaxAge))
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

// forbids returns an error if the session's user lacks a group, an address, or a tenant. A new login wouldn't help.
func (need *requirements) forbids(s *session.Session) error {
	inGroup := slices.ContainsFunc(need.groups, func(group string) bool { return slices.Contains(s.Profile.Groups, group) })
	named := s.TenantID != "*" && slices.Contains(need.tenants, s.TenantID)
	inTenant := named || s.TenantID != "" && slices.Contains(need.tenants, "*")
	switch {
	case need.ambiguousPath:
		return session.ErrForbidden.With("The path of this address has an empty first segment, or a character that is encoded twice.")
	case need.groups != nil && !inGroup:
		return session.ErrForbidden.With("You aren't in a group that may open this page. If you have just joined one, log out and in again.")
	case need.emails != nil && !slices.ContainsFunc(need.emails, func(entry string) bool { return namesEmail(entry, s.Profile.Email) }):
		return session.ErrForbidden.With("Your email address may not open this page, or your identity provider hasn't verified it.")
	case need.tenants != nil && !inTenant:
		return session.ErrForbidden.With("Your organization may not open this page.")
	case s.Confined && s.TenantID != "" && !named: // that key can name any application, user, and group
		return session.ErrForbidden.With("A key that is limited to a tenant created this session, so the check's URL must name that tenant.")
	}
	return nil
}
