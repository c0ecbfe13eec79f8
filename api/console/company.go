package console

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/session"
)

const (
	callbackPath = "/login/sso/callback"
	// maxNextBytes limits the path that a login at the provider leads to, because it is part of a cookie.
	maxNextBytes = 512
	// maxMatchesBytes limits the matches in the cookie, because browsers ignore cookies of more than 4 KiB. One match is
	// sufficient for a role.
	maxMatchesBytes = 1 << 10
)

// OpenID configures single sign-on.
type OpenID struct {
	sso.OpenID
	// Operators and Support are groups or verified email addresses. Others may not use the console.
	Operators, Support []string
}

// company is the company's OpenID provider.
type company struct {
	*sso.Client
	OpenID
}

// openCompany returns nil if single sign-on is off.
func (s *Server) openCompany() (*company, error) {
	if s.cfg.OpenID.Issuer.Issuer == "" {
		return nil, nil
	}
	client, err := sso.Open(sso.Config{
		OpenID: s.cfg.OpenID.OpenID, Flags: "console", Cookie: companyCookie, Purpose: "company login v1", Secure: s.secure,
		Seals: s.seals, Now: s.cfg.Now, Logger: s.cfg.Logger,
	})
	return &company{client, s.cfg.OpenID}, err
}

func (c *company) close() error {
	if c == nil {
		return nil
	}
	return c.Close()
}

// host returns the provider's host for the login page, or "" if there is no provider.
func (c *company) host() string {
	if c == nil {
		return ""
	}
	return c.Host()
}

// role returns the highest role that these entries of the lists give, or false if they give none.
func (c *company) role(matches []string) (auth.Role, bool) {
	in := func(list []string) bool {
		return slices.ContainsFunc(matches, func(match string) bool { return slices.Contains(list, match) })
	}
	switch {
	case c == nil:
	case in(c.Operators):
		return auth.RoleOperator, true
	case in(c.Support):
		return auth.RoleSupport, true
	}
	return "", false
}

// matches returns the entries of the lists of operators and support staff that a person matches: by a group, or by a
// verified e-mail address.
func (c *company) matches(who auth.Identity) []string {
	var found []string
	size := 0
	for _, entry := range slices.Concat(c.Operators, c.Support) {
		byEmail := who.EmailVerified && strings.EqualFold(entry, who.Email)
		if !byEmail && !slices.Contains(who.Groups, entry) || slices.Contains(found, entry) {
			continue
		}
		if size += len(entry); size > maxMatchesBytes {
			break
		}
		found = append(found, entry)
	}
	return found
}

var errNoCompany = &failedLogin{Status: http.StatusNotFound, Problem: "This node has no single sign-on.", Remedy: "Log in with a key, or start the node with --console-oidc-issuer."}

// errNotBegun explains why the provider's response does not log anybody in.
var errNotBegun = &failedLogin{
	Status: http.StatusBadRequest, Problem: "This login can't be completed.",
	Remedy: "It was already completed, is more than an hour old, or began in another browser. Log in again. If that fails too, open the console at the address in --console-url, and allow its cookies.",
}

// beginCompanyLogin serves GET /login/sso: it sends the browser to the provider.
func (s *Server) beginCompanyLogin(w http.ResponseWriter, r *http.Request) {
	if s.company == nil {
		s.showFailure(w, r, errNoCompany)
		return
	}
	next := nextPage(r.URL.Query().Get("next"))
	if len(next) > maxNextBytes {
		next = "/"
	}
	// After a login without rights, the provider would send back the same person.
	s.sendToProvider(w, r, &sso.Attempt{Next: next, Choose: r.URL.Query().Has("again")})
}

func (s *Server) sendToProvider(w http.ResponseWriter, r *http.Request, begun *sso.Attempt) {
	if err := s.company.Begin(w, r, s.cfg.URL+callbackPath, begun); err != nil {
		s.showFailure(w, r, err)
	}
}

// endCompanyLogin serves GET /login/sso/callback, to which the provider sends the browser back.
func (s *Server) endCompanyLogin(w http.ResponseWriter, r *http.Request) {
	if s.company == nil {
		s.showFailure(w, r, errNoCompany)
		return
	}
	begun := s.company.Take(w, r)
	if begun == nil {
		// Somebody may have gone back to the provider's page after the login. Only the next request shows whether they are
		// logged in: browsers do not send a SameSite=Strict cookie when another site, or a redirect, leads here.
		w.Header().Set("Refresh", "0; url=/login?late")
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = fmt.Fprintf(w, `<!doctype html><html lang="en"><title>Holdfast</title><link rel="icon" href="%s"><a href="/login?late">Continue</a>`, s.icon)
		return
	}
	if next := begun.Retry(r.URL.Query()); next != nil {
		s.sendToProvider(w, r, next)
		return
	}
	l, err := s.companyLogin(r, begun)
	if other, ok := errors.AsType[*otherAccount](err); ok && other.next != nil {
		s.sendToProvider(w, r, other.next)
		return
	}
	if err == nil {
		err = s.begin(w, r, l, "openid", begun.Next)
	}
	if err != nil {
		r.Form = url.Values{"next": {begun.Next}} // where the buttons of the page lead
		s.showFailure(w, r, err)
	}
}

// otherAccount is a failedLogin after which the person can only try another account at the provider.
type otherAccount struct {
	next *sso.Attempt // the login to begin instead of showing the failure, or nil
	failedLogin
}

func (o *otherAccount) Unwrap() error { return &o.failedLogin }

// companyLogin returns the login of the person whom the provider has sent back.
func (s *Server) companyLogin(r *http.Request, begun *sso.Attempt) (*login, error) {
	who, err := s.company.Finish(r, s.cfg.ClientIP(r), s.cfg.URL+callbackPath, begun)
	if err != nil {
		return nil, err
	}
	l := &login{Person: sso.Person(who.Identity), Matches: s.company.matches(who.Identity)}
	switch {
	case len(l.Matches) > 0:
		return l, nil
	case who.NoUserInfo != nil:
		return nil, who.NoUserInfo
	case s.rejected.Allow():
		s.record(r, record{Action: "console.login", Failure: session.CodeForbidden, Method: "openid"}, auth.Staff{Person: l.Person})
	}
	return nil, &otherAccount{s.company.ChooseAgain(begun, who.Identity), failedLogin{
		Status: http.StatusForbidden, Problem: fmt.Sprintf("You are logged in at %s as %s, but you may not use this console.", s.company.Host(), l.Person),
		Remedy: s.company.Explain(who.Identity, slices.Concat(s.company.Operators, s.company.Support)) +
			" An operator can add a group or a verified address to --console-operators or --console-support.",
	}}
}
