package devcluster

import (
	"errors"
	"html/template"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
)

// With --forward-auth, these ports have the example application and its identity provider.
const (
	devAppPort      = 8100
	devProviderPort = 8125
)

func (c *localCluster) appURL() string      { return "http://" + loopback(c.port(devAppPort, -1)) }
func (c *localCluster) providerURL() string { return "http://" + loopback(c.port(devProviderPort, -1)) }

// forwardAuthFlags are the servers' flags for the example application.
func (c *localCluster) forwardAuthFlags() []string {
	return []string{
		"--auth-apps", "demo=" + c.appURL(), "--auth-allow", "staff", "--auth-groups", "admins",
		"--auth-oidc-issuer", c.providerURL(), "--auth-oidc-client-id", "demo", "--auth-oidc-logout",
	}
}

// serveForwardAuth starts the example application and the provider. The caller must call "stop".
func (c *localCluster) serveForwardAuth() (stop func() error, err error) {
	key, err := c.files.readLogin()
	if err != nil {
		return nil, err
	}
	app, err := net.Listen("tcp", loopback(c.port(devAppPort, -1)))
	if err != nil {
		return nil, err
	}
	provider, err := net.Listen("tcp", loopback(c.port(devProviderPort, -1)))
	if err != nil {
		return nil, errors.Join(err, app.Close())
	}
	mux := http.NewServeMux()
	for _, path := range []string{"/auth/login", "/auth/callback", "/auth/logout"} {
		mux.Handle(path, c.balancer.server.Handler)
	}
	mux.HandleFunc("/", c.protect("app=demo"))
	mux.HandleFunc("/admin", c.protect("app=demo&groups=admins"))
	servers := map[net.Listener]*http.Server{
		app:      {Handler: mux, ReadHeaderTimeout: 5 * time.Second},
		provider: {Handler: devprovider.New(c.providerURL(), key), ReadHeaderTimeout: 5 * time.Second},
	}
	var serving sync.WaitGroup
	for listener, server := range servers {
		serving.Go(func() { _ = server.Serve(listener) }) // it fails only once "stop" has closed the listener
	}
	return func() error {
		defer serving.Wait()
		return errors.Join(servers[app].Close(), servers[provider].Close())
	}, nil
}

var appPage = template.Must(template.New("app").Parse(`<!doctype html><html lang="en"><meta charset="utf-8"><title>Demo</title>
<body style="font:1rem/1.5 system-ui;max-width:44rem;margin:10vh auto"><h1>Hello {{.Get "X-Auth-Request-User"}}</h1>
<p>This application has no login code. The proxy in front of it has added these headers to your request:</p>
<pre style="white-space:pre-wrap;word-break:break-all">{{range $name, $values := .}}{{$name}}: {{index $values 0}}
{{end}}</pre><p><a href="/">Start page</a> · <a href="/admin">Page for admins</a> · <a href="/auth/logout">Log out</a></p>`))

// protect does what nginx, Caddy, or Traefik would: it calls the check, and shows either its response or the application.
func (c *localCluster) protect(requirements string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		check := (&http.Request{Method: http.MethodGet, URL: &url.URL{Scheme: "http", Path: "/auth/check", RawQuery: requirements}, Host: r.Host, Header: r.Header.Clone()}).WithContext(r.Context())
		client, _, _ := net.SplitHostPort(r.RemoteAddr)
		check.Header.Set("X-Forwarded-For", client)
		check.Header.Set("X-Forwarded-Method", r.Method)
		check.Header.Set("X-Forwarded-Uri", r.URL.RequestURI())
		verdict, err := c.balancer.RoundTrip(check)
		if err != nil {
			balancerProblem(w, r, err)
			return
		}
		defer verdict.Body.Close()
		if verdict.StatusCode != http.StatusOK {
			maps.Copy(w.Header(), verdict.Header)
			w.WriteHeader(verdict.StatusCode)
			_, _ = io.Copy(w, verdict.Body) // an error means that the browser has disconnected
			return
		}
		maps.DeleteFunc(verdict.Header, func(name string, _ []string) bool {
			return !strings.HasPrefix(name, "X-Auth-Request-") && name != "Authorization"
		})
		w.Header().Set("Cache-Control", "no-store")
		_ = appPage.Execute(w, verdict.Header) // as above
	}
}
