package forward

import (
	"net/http"
	"regexp"
	"strings"
	"unicode"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// The values of the check's parameter "proxy", which says how the proxy describes the visitor's request. Without the parameter, the
// proxy uses X-Forwarded headers. The check never guesses, because each proxy passes on a visitor's copies of the others' headers.
const (
	proxyIngressNginx = "ingress-nginx"
	proxyEnvoy        = "envoy"
)

// envoyMarker ends the check's URL for Envoy, which appends the visitor's path and query. The marker is in the query, and not in the
// path, because load balancers normalize a path before they block it: /auth/check/../x would get past them.
const envoyMarker = "&proxy=" + proxyEnvoy + "&uri="

// checkRequest is the visitor's request, as the proxy describes it, and what the proxy requires.
type checkRequest struct {
	app               App
	need              requirements
	method, host, uri string
	key               *auth.Key // the proxy's; nil unless it asks for the provider's access token
}

// readCheck reads what the proxy has added to the visitor's headers.
func (s *Server) readCheck(c *request.Call) (r checkRequest, err error) {
	if !c.FromProxy() {
		return r, session.ErrForbidden.With("only proxies may call the check: add %s to --trusted-proxies", c.Address())
	}
	query, appended := cutEnvoyURI(c.Request.URL.RawQuery)
	if r.need, err = parseRequirements(query); err != nil {
		return r, err
	}
	switch r.need.proxy {
	case proxyIngressNginx:
		err = r.readIngressNginx(c.Request.Header)
	case proxyEnvoy:
		err = r.readEnvoy(c.Request, appended)
	default:
		err = r.readForwarded(c)
	}
	if err != nil {
		return r, err
	}
	var known bool
	if r.app, known = s.Config.appAt(r.host); !known {
		r.app, _ = s.Config.App(r.need.app)
	}
	if r.app.Name != r.need.app {
		return r, session.ErrInvalidRequest.With("--auth-apps has no application %q at the host %s", request.Truncate(r.need.app), request.Truncate(r.host))
	}
	if r.need.bearer && len(s.Config.Bearer.Audiences[r.app.Name]) == 0 {
		return r, session.ErrInvalidRequest.With("the check's URL has bearer=allow, but --auth-bearer-audiences has no audience for %s", r.app.Name)
	}
	text, there, err := c.HeaderValue(headerProxyKey)
	if err != nil || !there {
		return r, err
	}
	switch key := c.FindKey("Bearer", text); {
	case key != nil && (key.Role == auth.RoleService || c.IsOperator()):
		r.key = key
	case c.KeysOutdated():
		err = auth.ErrOutdated
	default: // not 401, which proxies take for a missing login
		err = session.ErrForbidden.With("the header %s has no valid service key", headerProxyKey)
	}
	return r, err
}

func (r *checkRequest) readForwarded(c *request.Call) error {
	r.method, r.host, r.uri = c.Request.Header.Get("X-Forwarded-Method"), forwardedHost(c), c.Request.Header.Get("X-Forwarded-Uri")
	if len(c.Request.Header["X-Forwarded-Method"]) != 1 || r.method == "" || r.uri == "" {
		return session.ErrInvalidRequest.With("the proxy must set the headers X-Forwarded-Method and X-Forwarded-Uri")
	}
	return nil
}

// readIngressNginx reads the headers that ingress-nginx sets for auth-url. It doesn't use url.Parse, which would change the path, and
// would let a Host with "?" or "#" hide it.
func (r *checkRequest) readIngressNginx(h http.Header) error {
	_, address, _ := strings.Cut(h.Get("X-Original-Url"), "://")
	host, path, hasPath := strings.Cut(address, "/")
	r.method, r.host, r.uri = h.Get("X-Original-Method"), host, "/"+path
	if len(h["X-Original-Method"]) != 1 || len(h["X-Original-Url"]) != 1 || r.method == "" || !hasPath {
		return session.ErrInvalidRequest.With("with proxy=ingress-nginx, the proxy must set the headers X-Original-Method and X-Original-URL")
	}
	if r.need.preflight {
		return session.ErrInvalidRequest.With("ingress-nginx can't reject a preflight with a body: replace preflight=allow with the annotation enable-cors")
	}
	delete(h, identityPrefix+"Redirect") // ingress-nginx always sends it, and rejectForgedIdentity would take it for the visitor's
	r.need.noRedirect = true             // nginx would turn 302 into 500
	r.need.ambiguousPath = ambiguousPath.MatchString(r.uri)
	return nil
}

// cutEnvoyURI splits the query of a check into the operator's part and what Envoy has appended, if anything. A visitor's path begins
// with a slash, so a marker after a slash may be the visitor's, and doesn't count.
func cutEnvoyURI(query string) (own, appended string) {
	before, appended, found := strings.Cut(query, envoyMarker)
	if !found || strings.Contains(before, "/") {
		return query, ""
	}
	return before + "&proxy=" + proxyEnvoy, appended
}

// readEnvoy reads a request of Envoy's HTTP authorization, which has the visitor's method and Host.
func (r *checkRequest) readEnvoy(sent *http.Request, appended string) error {
	if appended == "" {
		return session.ErrInvalidRequest.With("Envoy's path_prefix must end with %s, and a slash in its query must be written %%2F", envoyMarker)
	}
	r.method, r.host, r.uri = sent.Method, sent.Host, appended
	r.need.ambiguousPath = ambiguousPath.MatchString(r.uri)
	return nil
}

// RouteMethod returns the method in routeTable for a request. Envoy calls the check with the visitor's method, whatever that is.
func RouteMethod(r *http.Request, path string) string {
	if r.Method != http.MethodGet && strings.TrimSuffix(path, "/") == "/auth/check" && strings.Contains(r.URL.RawQuery, envoyMarker) {
		return http.MethodGet
	}
	return r.Method
}

// ambiguousPath matches a path that an application may read differently than the proxy: with a letter or digit that is encoded twice,
// with an empty first segment, or without a slash in front. The samples for the other proxies reject these themselves, which an
// Ingress or a gateway's policy can't.
var ambiguousPath = regexp.MustCompile(`(?i)^[^?]*%(25)+([235]?%)?(3\d|[46][1-9a-f]|[57][\da])|^/(;[^/?]*)?(/|\\|%(25)*(2f|5c))|^[^/]`)

// SignIn serves GET /auth/login. ingress-nginx redirects every 401 of the check there, so the login must make the distinction that
// demandLogin makes for other proxies. Otherwise, each background request would begin a login, and leave a cookie.
func (s *Server) SignIn(c *request.Call) error {
	if c.Request.URL.Query().Get("proxy") == proxyIngressNginx && !canLogIn(c.Request.Header, c.Request.Method) {
		return session.ErrSessionInvalid
	}
	return s.beginLogin(c)
}

// rejectForgedIdentity rejects a visitor's header that an application could mistake for one of ours. Proxies replace the exact names,
// but CGI, PHP, and WSGI read X_Auth_Request_User as the same header. An application that comes from oauth2-proxy may also trust
// names that we don't send. Our own headers for the login name and the claims are rejected too, because a proxy
// might not be configured to replace them.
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
			return session.ErrForbidden.With("Only the proxy may set the header %s.", request.Truncate(name))
		}
	}
	return nil
}
