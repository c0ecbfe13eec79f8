package checks

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/server/health"
)

const (
	replaceSample = "replace the proxy's files with those in deploy/forward-auth of this release"
	// maxPageBytes is how much of a page is searched for a header's value.
	maxPageBytes = 1 << 20
)

// parseSite parses the value of --url.
func parseSite(text string) (*url.URL, error) {
	page, err := url.Parse(text)
	if err != nil || page.Host == "" || page.Scheme != "http" && page.Scheme != "https" || page.User != nil {
		return nil, errors.New("url: write the address of a page without a password, such as https://wiki.example.com/admin")
	}
	return page, nil
}

// ExamineSite requests a page behind forward authentication as a visitor without a login. It sends only GET requests, and
// never names a user, because an application that trusts the name might create an account.
func (d *Doctor) ExamineSite(ctx context.Context) []health.Finding {
	page, _ := parseSite(d.URL) // Check has reported the error
	s := site{origin: page.Scheme + "://" + page.Host, path: cmp.Or(page.EscapedPath(), "/")}
	plain := s.visit(ctx, s.path, "", "")
	switch {
	case plain.err != nil:
		return []health.Finding{plain.failure()}
	case plain.status >= http.StatusInternalServerError:
		return []health.Finding{health.Failure("site", "read the logs of the proxy and the nodes", "%s%s responds with %d", s.origin, s.path, plain.status)}
	case plain.demandsLogin():
		return []health.Finding{health.Well("site", "%s%s requires a login", s.origin, s.path), s.login(ctx, plain.loginPath()), s.capitals(ctx), s.dotSegments(ctx)}
	}
	public := health.Warning("site", "if the path isn't meant to be public, add the check to it",
		"%s%s responds with %d, and doesn't send visitors to Holdfast's login", s.origin, s.path, plain.status)
	return []health.Finding{public, s.forgedHeaders(ctx, plain), s.dotSegments(ctx)}
}

// site is a page that doctor visits.
type site struct{ origin, path string }

type visit struct {
	status   int
	location string
	content  string // the headers and the body
	err      error
}

// shows reports whether the response has the text, even if it's spelled like a variable of CGI.
func (v visit) shows(text string) bool {
	return strings.Contains(strings.ToLower(strings.ReplaceAll(v.content, "_", "-")), strings.ToLower(text))
}

func (v visit) demandsLogin() bool { return v.loginPath() != "" }

// loginPath returns the path of Holdfast's login if the response redirects there, and otherwise "".
func (v visit) loginPath() string {
	to, err := url.Parse(v.location)
	if err != nil || v.status/100 != 3 || !strings.HasSuffix(to.Path, "/login") {
		return ""
	}
	if to.Path != "/auth/login" && !to.Query().Has("rd") { // without --auth-path-prefix, it may be the application's own
		return ""
	}
	return to.EscapedPath()
}

// visit requests a path as a browser would, with one more header unless its name is empty.
func (s site) visit(ctx context.Context, path, header, value string) visit {
	ctx, cancel := context.WithTimeout(ctx, 3*doctorTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.origin+path, nil)
	if err != nil {
		return visit{err: err}
	}
	request.Header.Set("Accept", "text/html")
	if header != "" {
		request.Header[header] = []string{value}
	}
	response, err := remote.AskClient.Do(request)
	if err != nil {
		return visit{err: err}
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxPageBytes)) // a page that never ends still has a status
	return visit{status: response.StatusCode, location: response.Header.Get("Location"), content: fmt.Sprint(response.Header) + string(body)}
}

func (v visit) failure() health.Finding {
	remedy := "check the address, and that this machine can reach it"
	if remote.NeedsChange(v.err) {
		remedy = "check the URL and the site's certificate; for a private CA, set SSL_CERT_FILE"
	}
	return health.Failure("site", remedy, "%v", v.err)
}

// login checks that the proxy passes the login's path to the nodes, and that they redirect to a provider.
func (s site) login(ctx context.Context, path string) health.Finding {
	prefix := strings.TrimSuffix(path, "/login")
	v := s.visit(ctx, path, "", "")
	to, _ := url.Parse(v.location)
	switch {
	case v.err != nil:
		return v.failure()
	case to == nil || !to.Query().Has("code_challenge"):
		return health.Failure("login", fmt.Sprintf("pass %s, %s/callback, and %[2]s/logout to the nodes without the check, and run doctor on a node", path, prefix),
			"%s%s responds with %d, and doesn't lead to a provider", s.origin, path, v.status)
	}
	return health.Well("login", "visitors log in at %s", to.Host)
}

// capitals checks that a protected path is protected in capitals too. Many applications ignore the difference.
func (s site) capitals(ctx context.Context) health.Finding {
	path := strings.ToUpper(s.path)
	switch v := s.visit(ctx, path, "", ""); {
	case v.err != nil:
		return v.failure()
	case v.status/100 == 2:
		return health.Failure("paths", "match paths without regard to case: "+replaceSample, "%s opens without a login", path)
	case v.status >= http.StatusInternalServerError:
		return health.Warning("paths", "start the application, and run this again", "%s responds with %d, so it may open without a login", path, v.status)
	}
	return health.Well("paths", "%s doesn't open without a login; whether it requires the same groups can't be seen without one", path)
}

// dotSegments checks that the proxy rejects paths that it and the application may resolve differently.
func (s site) dotSegments(ctx context.Context) health.Finding {
	for _, tail := range []string{"/../x", "/%2e%2e/x", "/..%2fx"} {
		path := strings.TrimSuffix(s.path, "/") + "/x" + tail
		switch v := s.visit(ctx, path, "", ""); {
		case v.err != nil:
			return v.failure()
		case v.status/100 == 3 && v.location == strings.TrimSuffix(s.path, "/")+"/x": // the browser asks again, for the resolved path
		case v.status != http.StatusBadRequest && v.status != http.StatusForbidden:
			return health.Failure("paths", replaceSample, "%s gets %d instead of 400, so such a path may reach a page without its check", path, v.status)
		}
	}
	return health.Well("paths", "paths with dot segments don't get through")
}

// forgedHeaders checks that a visitor's identity headers don't reach the application on a path without the check.
func (s site) forgedHeaders(ctx context.Context, plain visit) health.Finding {
	rejected := true
	for header := range strings.FieldsSeq(`X-Auth-Request-Tenant X_Auth_Request_Tenant X-Forwarded-Groups Remote-Groups
		X-Forwarded-User X-Forwarded-Email Remote-User Remote-Email X-WebAuth-User`) {
		value := "doctor-" + rand.Text()
		if strings.HasSuffix(header, "-User") || strings.HasSuffix(header, "-Email") {
			value = "" // names nobody, but a page that shows the request's headers lists it
		}
		v, trace := s.visit(ctx, s.path, header, value), cmp.Or(value, header)
		switch {
		case v.err != nil:
			return v.failure()
		case v.shows(trace) && !plain.shows(trace) && (value != "" || v.status == plain.status):
			return health.Failure("headers", replaceSample, "a visitor's header %s reaches the application; if the application trusts it, anyone can claim to be any user", header)
		}
		rejected = rejected && (value == "" || v.status == http.StatusBadRequest || v.status == http.StatusForbidden)
	}
	if rejected {
		return health.Well("headers", "a visitor's identity headers are rejected")
	}
	return health.Warning("headers", "to find out, run this for a public page that shows the request's headers",
		"a visitor's identity headers aren't rejected, and whether the proxy removes them can't be seen on this page")
}
