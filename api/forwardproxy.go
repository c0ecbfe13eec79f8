package api

import (
	"net/http"
	"strings"
	"unicode"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// checkRequest is the visitor's request, as the proxy describes it, and what the proxy requires.
type checkRequest struct {
	app               App
	need              requirements
	method, host, uri string
	key               *auth.Key // the proxy's; nil unless it asks for the provider's access token
}

// readCheck reads what the proxy has added to the visitor's headers.
func (s *Server) readCheck(c *call) (r checkRequest, err error) {
	if !s.proxies.trustsPeer(c.r) {
		return r, session.ErrForbidden.With("only proxies may call the check: add %s to --trusted-proxies", s.proxies.clientIP(c.r))
	}
	if r.need, err = parseRequirements(c.r.URL.RawQuery); err != nil {
		return r, err
	}
	r.method, r.host, r.uri = c.r.Header.Get("X-Forwarded-Method"), c.forwardedHost(), c.r.Header.Get("X-Forwarded-Uri")
	if len(c.r.Header["X-Forwarded-Method"]) != 1 || r.method == "" || r.uri == "" {
		return r, session.ErrInvalidRequest.With("the proxy must set the headers X-Forwarded-Method and X-Forwarded-Uri")
	}
	var known bool
	if r.app, known = s.cfg.ForwardAuth.appAt(r.host); !known {
		r.app, _ = s.cfg.ForwardAuth.app(r.need.app)
	}
	if r.app.Name != r.need.app {
		return r, session.ErrInvalidRequest.With("--auth-apps has no application %q at the host %s", truncate(r.need.app), truncate(r.host))
	}
	if r.need.bearer && len(s.cfg.ForwardAuth.Bearer.Audiences[r.app.Name]) == 0 {
		return r, session.ErrInvalidRequest.With("the check's URL has bearer=allow, but --auth-bearer-audiences has no audience for %s", r.app.Name)
	}
	text, there, err := c.header(headerProxyKey)
	if err != nil || !there {
		return r, err
	}
	key, ok := c.findKey("Bearer", text)
	switch {
	case ok && !c.support:
		r.key = &key
	case s.cfg.Keys != nil && s.cfg.Keys.Outdated():
		err = auth.ErrOutdated
	default: // not 401, which proxies take for a missing login
		err = session.ErrForbidden.With("the header %s has no valid service key", headerProxyKey)
	}
	return r, err
}

// rejectForgedIdentity rejects a visitor's header that an application could mistake for one of ours. Proxies replace the exact names,
// but CGI, PHP, and WSGI read X_Auth_Request_User as the same header. An application that comes from oauth2-proxy may also trust
// names that we don't send. It also rejects headerName and claimHeaders, because the sample files of 0.5.0 don't replace them.
func rejectForgedIdentity(h http.Header) error {
	for name := range h {
		switch name {
		case headerUser, headerEmail, headerGroups, headerTenant, headerAccessToken:
			continue
		}
		if len(name) <= len(identityPrefix) || name[0] != 'X' {
			continue
		}
		dashed := strings.Map(func(r rune) rune {
			if unicode.IsLetter(r) {
				return r
			}
			return '-'
		}, name[:len(identityPrefix)])
		if strings.EqualFold(dashed, identityPrefix) {
			return session.ErrForbidden.With("Only the proxy may set the header %s.", truncate(name))
		}
	}
	return nil
}
