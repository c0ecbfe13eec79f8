package console

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/api/httpconn"
	"github.com/holdfastdb/holdfast/api/limit"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/session"
)

// Limits of the console's port. Staff are few, so these are much lower than those of the API's port.
const (
	maxConnections = 1024
	headTimeout    = 5 * time.Second
	readTimeout    = 10 * time.Second
	writeTimeout   = 15 * time.Second // package api replaces it on its routes
	stallTimeout   = 30 * time.Second // of an HTTP/2 connection, whose blocked writes no response's deadline ends
	idleTimeout    = 2 * time.Minute
)

// Server is the HTTP server of the web console. Each node with --console-addr has one.
type Server struct {
	cfg      Config
	secure   bool // browsers reach the console by HTTPS
	files    map[string]*file
	styles   []string // paths of the style sheets for the login page
	icon     string   // path of the icon
	seals    sso.Sealer
	ended    *endedLogins
	company  *company // nil without an OpenID provider
	failures *limit.Addresses
	rejected *rate.Limiter  // limits the entries about failed logins in the audit trail, which anybody could cause
	faults   rate.Sometimes // limits the warnings about failed logins in the log
	recorder *recorder
	origins  *http.CrossOriginProtection
	mux      *http.ServeMux
	http     http.Server
}

// New returns a server that is not listening yet: call Serve. The caller must call Close.
func New(cfg Config) (*Server, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{
		cfg: cfg, secure: cfg.TLS != nil || strings.HasPrefix(cfg.URL, "https:"), seals: cfg.SealKeys,
		failures: limit.NewAddresses(1, 10), rejected: rate.NewLimiter(rate.Every(time.Minute), 5), faults: rate.Sometimes{First: 5, Interval: time.Minute}, origins: http.NewCrossOriginProtection(),
	}
	if cfg.URL != "" {
		if err := s.origins.AddTrustedOrigin(cfg.URL); err != nil {
			return nil, fmt.Errorf("console: %w", err)
		}
	}
	var err error
	if s.files, err = builtFiles(); err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	s.styles, s.icon = pageFiles(s.files)
	if s.company, err = s.openCompany(); err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	s.ended = newEndedLogins(cfg.Documents)
	s.recorder = newRecorder(cfg.PendingFile, s.store, cfg.Logger)
	for _, r := range s.recorder.pending() {
		if r.Ended != nil {
			s.ended.endHere(*r.Ended)
		}
	}
	s.mux = s.routes()
	s.http = http.Server{
		Handler:           s,
		ReadHeaderTimeout: headTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		HTTP2:          &http.HTTP2Config{WriteByteTimeout: stallTimeout},
		MaxHeaderBytes: httpconn.MaxHeadBytes, ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
	}
	if cfg.TLS != nil {
		s.http.TLSConfig = httpconn.WithALPN(cfg.TLS)
	}
	return s, nil
}

func (s *Server) routes() *http.ServeMux {
	mux := http.NewServeMux()
	index := s.serveFile("index.html", http.StatusOK)
	mux.HandleFunc("GET /{$}", index)
	for _, list := range lists {
		mux.HandleFunc("GET "+list+"/{id}", index)
	}
	for _, page := range pages[1:] {
		mux.HandleFunc("GET "+page, index)
		mux.HandleFunc("GET "+page+"/{$}", index)
	}
	for name := range s.files {
		if name != "index.html" {
			mux.HandleFunc("GET /"+name, s.serveFile(name, http.StatusOK))
		}
	}
	mux.HandleFunc("GET /login", s.showLogin)
	mux.HandleFunc("POST /login", s.logIn)
	mux.HandleFunc("POST /login/links/{$}", s.createLink)
	mux.HandleFunc("POST /login/links", s.createLink)
	mux.HandleFunc("GET /login/sso", s.beginCompanyLogin)
	mux.HandleFunc("GET /login/sso/callback", s.endCompanyLogin)
	mux.HandleFunc("POST /logout", s.logout)
	mux.HandleFunc("GET /console/me/{$}", s.showStaff)
	mux.HandleFunc("/api/", s.serveAPI)
	mux.HandleFunc("/cluster/", s.serveAPI)
	mux.HandleFunc("GET /assets/", http.NotFound)
	mux.HandleFunc("/", s.serveFile("index.html", http.StatusNotFound)) // the page says that there is nothing
	return mux
}

// ServeHTTP serves one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if len(r.TransferEncoding) > 0 { // httpconn can't find the next request's head
		w.Header().Set("Connection", "close")
	}
	setSecurityHeaders(w.Header())
	if err := s.origins.Check(r); err != nil || isForeignRead(r) {
		problem(w, http.StatusForbidden, session.ErrCrossOrigin.With(
			"A page of another origin sent this request (Origin %.100q, Host %.100q). "+
				"If a proxy is in front of the console, set --console-url to its address.", r.Header.Get("Origin"), r.Host))
		return
	}
	s.mux.ServeHTTP(w, r)
}

// isForeignRead reports whether a page of another origin reads from the API. It does not see the response, but could cause
// downloads in the name of whoever has logged in: browsers send the cookie also for pages of other ports of the same host.
func isForeignRead(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "", "same-origin", "none":
		return false
	}
	return strings.HasPrefix(r.URL.Path, "/api/") || strings.HasPrefix(r.URL.Path, "/cluster/")
}

// setSecurityHeaders restricts what the pages can load, and who can embed them. The referrer policy is not no-referrer,
// because browsers then hide the origin of a form, and older ones send nothing else that tells it.
func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "+
		"base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Cache-Control", "no-store")
}

// Serve accepts connections until Shutdown is called. Then it returns nil.
func (s *Server) Serve(ln net.Listener) error {
	limited := httpconn.Limit(ln, maxConnections, rejectHead)
	serving := net.Listener(limited)
	if s.cfg.TLS != nil {
		serving = limited.TLS(s.http.TLSConfig, false, headTimeout, s.cfg.Logger)
	}
	err := s.http.Serve(serving)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve the console on %s: %w", ln.Addr(), err)
}

// rejectHead returns the response to a request that httpconn has rejected.
func rejectHead(why httpconn.Rejection) []byte {
	status, text := "400 Bad Request", "The request is not valid HTTP/1.1."
	switch why {
	case httpconn.HeadTooLarge:
		status, text = "431 Request Header Fields Too Large", "The request's headers are too large. Delete this site's cookies."
	case httpconn.PlainOnTLSPort:
		text = "The console requires HTTPS. Open it with https://."
	}
	return fmt.Appendf(nil, "HTTP/1.1 %s\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n%s\n", status, text)
}

// Shutdown stops listening and waits for open requests until ctx ends. Then it closes the remaining connections.
func (s *Server) Shutdown(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	return err
}

// Close stops what runs in the background. The caller must have called Shutdown, if it has called Serve.
func (s *Server) Close() error {
	s.recorder.close()
	return s.company.close()
}
