package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/httpconn"
	"github.com/holdfastdb/holdfast/api/limit"
)

// maxHTTP2HeadBytes is the limit that net/http applies to HTTP/2 heads. Its answer to a larger head is not a problem
// document. The limit is therefore higher than httpconn.MaxHeadBytes, so that checkHeadSize can refuse most large heads.
const maxHTTP2HeadBytes = 64 << 10

// Server is the public HTTP server of one node.
type Server struct {
	cfg      Config
	services Services
	sessions Sessions // that of services
	cluster  Cluster
	log      *slog.Logger

	routes  *routes
	metrics *metrics
	cookies cookieJar
	origins *http.CrossOriginProtection
	proxies proxies
	limits  rateLimits
	notes   noteLimiter

	refusedLogins *rate.Limiter // limits noteRefusedLogin
	nodeHeader    []string
	logAll        bool

	http       http.Server
	draining   atomic.Bool
	streams    context.Context // ends with Drain, because open event streams would delay the shutdown
	endStreams context.CancelFunc

	mu        sync.Mutex
	listeners []*httpconn.Listener
}

// New returns a server that is not listening yet: call Serve.
func New(cfg Config, services Services, cluster Cluster) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if services.Sessions == nil || cluster == nil {
		return nil, errors.New("api: sessions and cluster must not be nil")
	}
	cfg.setDefaults()
	cfg.normalise()
	s := &Server{
		cfg: cfg, services: services, sessions: services.Sessions, cluster: cluster, log: cfg.Logger,
		cookies: newCookieJar(cfg.Cookie, cfg.InsecureCookies), origins: http.NewCrossOriginProtection(),
		proxies: cfg.TrustedProxies, nodeHeader: []string{cfg.NodeID},
		logAll: cfg.AccessLog == AccessLogAll, refusedLogins: rate.NewLimiter(refusedLoginRate, refusedLoginBurst),
	}
	s.streams, s.endStreams = context.WithCancel(context.Background())
	for _, origin := range slices.Concat(cfg.TrustedOrigins, cfg.CORSOrigins) {
		if err := s.origins.AddTrustedOrigin(origin); err != nil {
			return nil, err // unreachable after Validate
		}
	}
	if cfg.RatePerAddress > 0 {
		s.limits.addresses = limit.NewAddresses(cfg.RatePerAddress, cfg.RateBurst)
	}
	if cfg.CreateRate > 0 {
		s.limits.creates = limit.NewAddresses(cfg.CreateRate, rateBurst(cfg.CreateRate))
	}
	if cfg.BadTokenRate > 0 {
		s.limits.badTokens = limit.NewAddresses(cfg.BadTokenRate, rateBurst(cfg.BadTokenRate))
	}
	table := routeTable()
	s.routes = newRoutes(table)
	var err error
	if s.metrics, err = newMetrics(cfg.Metrics, append(table, s.routes.unknown), s.connections, cfg.Requests); err != nil {
		return nil, fmt.Errorf("api: register metrics: %w", err)
	}
	if err := cfg.Metrics.Register(newReadyCollector(s)); err != nil {
		return nil, fmt.Errorf("api: register metrics: %w", err)
	}
	s.http = http.Server{
		Handler:                      s.Handler(),
		DisableGeneralOptionsHandler: true, // answer OPTIONS * like any other request
		ReadHeaderTimeout:            cfg.HeaderTimeout,
		ReadTimeout:                  cfg.ReadTimeout,
		WriteTimeout:                 cfg.WriteTimeout,
		IdleTimeout:                  cfg.IdleTimeout,
		ConnState:                    httpconn.ConnState,
		MaxHeaderBytes:               maxHTTP2HeadBytes,
		HTTP2:                        &http.HTTP2Config{MaxConcurrentStreams: 128},
		ErrorLog:                     slog.NewLogLogger(netHTTPLog{cfg.Logger.Handler()}, slog.LevelWarn),
	}
	if cfg.TLS != nil {
		s.http.TLSConfig = httpconn.WithALPN(cfg.TLS) // net/http enables HTTP/2 only if NextProtos lists it
	}
	return s, nil
}

// Handler returns the HTTP handler, for tests and for servers other than Serve. Malformed HTTP/1 heads (two body
// lengths, bare line feeds, folded headers) are refused by Serve only, because a handler cannot see them.
func (s *Server) Handler() http.Handler {
	return withCORS(s.cfg.CORSOrigins, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, nil) }))
}

// Serve accepts connections on ln, with TLS if configured, until Shutdown is called. Then it closes ln and returns nil.
func (s *Server) Serve(ln net.Listener) error {
	limited := httpconn.Limit(ln, s.cfg.MaxConns, s.refusalAnswer)
	s.mu.Lock()
	s.listeners = append(s.listeners, limited)
	s.mu.Unlock()
	serving := net.Listener(limited)
	if s.cfg.TLS != nil {
		serving = limited.TLS(s.http.TLSConfig, s.cfg.TLSOptional, s.cfg.HeaderTimeout, s.log)
	}
	err := s.http.Serve(serving)
	limited.EndAccept()
	if errors.Is(err, http.ErrServerClosed) || limited.Finished() && errors.Is(err, net.ErrClosed) {
		return nil
	}
	return fmt.Errorf("serve %s: %w", ln.Addr(), err)
}

// connections returns the number of open connections.
func (s *Server) connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := 0
	for _, ln := range s.listeners {
		open += ln.Connections()
	}
	return open
}

// Drain prepares a shutdown: /readyz answers 503, event streams end, and each connection closes after its next answer.
// Requests are still served.
func (s *Server) Drain() {
	s.draining.Store(true)
	s.endStreams()
}

// Shutdown stops listening and waits for open requests until ctx ends. Then it closes the remaining connections. On
// Linux no established connection is dropped without an answer.
func (s *Server) Shutdown(ctx context.Context) error {
	s.Drain()
	s.mu.Lock()
	listeners := s.listeners
	s.mu.Unlock()
	httpconn.Finish(ctx, listeners, s.log)
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("some requests were not finished in time: %w", err), s.http.Close())
	}
	return err
}

// serve handles one request: it creates the call, finds the route and runs the handler. If one of these steps fails,
// serve answers with a problem document. The argument "staff" is nil unless the request comes from the console.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, staff *auth.Staff) {
	began := time.Now()
	c := &call{s: s, w: w, r: r, started: began, requestID: newRequestID(), staff: staff}
	c.deadline.parent, c.deadline.at = r.Context(), began.Add(s.cfg.RequestTimeout)
	c.ctx = &c.deadline
	defer c.deadline.stop()
	if staff != nil {
		c.setRole(staff.Key, staff.Role)
	}
	s.metrics.inFlight.Add(1)
	defer s.finishCall(c)
	err := s.admit(c)
	if s.cfg.Tracer != nil {
		s.trace(c)
	}
	if err == nil {
		err = s.handle(c)
	}
	if err != nil {
		c.noteRefusedLogin(err)
		c.fail(err)
	}
}

// finishCall completes a call: it answers a panic with 500, and writes the metrics and the logs.
func (s *Server) finishCall(c *call) {
	defer s.metrics.inFlight.Add(-1)
	broken := recover()
	if broken != nil && broken != http.ErrAbortHandler {
		c.fail(fmt.Errorf("panic: %v\n%s", broken, debug.Stack()))
	}
	s.metrics.observe(c)
	s.writeAccessLog(c)
	if c.endSpan != nil {
		c.endSpan(c.traced())
	}
	if broken != nil && (broken == http.ErrAbortHandler || c.size == 0) {
		// Abort the connection, so that the client does not take a partial answer for a complete one.
		panic(http.ErrAbortHandler)
	}
}

// admit finds the route and makes the checks that precede every handler.
func (s *Server) admit(c *call) error {
	c.route = s.routes.unknown
	if c.r.URL.Host != "" {
		if err := s.checkHost(c.r); err != nil {
			return err
		}
	}
	if err := s.routes.find(c); err != nil {
		return err
	}
	if c.r.TLS != nil {
		return checkHeadSize(c.r)
	}
	return nil
}

// handle checks that the caller may use the route, and runs the route's handler. If the call belongs in the audit trail,
// handleAudited records it first. Calls that have only a session token are never audited.
func (s *Server) handle(c *call) error {
	if c.staff != nil && c.staff.LastKnown && !c.route.WhileStale {
		return auth.ErrOutdated
	}
	entry, err := s.auditEntry(c)
	if err != nil {
		return err
	}
	if entry != nil {
		return s.handleAudited(c, *entry)
	}
	if err := c.checkStaff(); err != nil {
		return err
	}
	return s.runHandler(c)
}

// runHandler runs the handler of the call's route, if the caller has the key that the route needs.
func (s *Server) runHandler(c *call) error {
	if c.route.needsOperator() {
		who, err := c.identify()
		if err == nil {
			err = who.needOperator()
		}
		if err != nil {
			return err
		}
		if c.route.remembered {
			return s.handleOnce(c, &who)
		}
	}
	return c.route.handle(s, c)
}

func (c *call) routeName() string {
	if c.route == nil {
		return "unknown"
	}
	return c.route.Path
}
