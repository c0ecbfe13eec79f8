package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/textproto"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/forward"
	"github.com/holdfastdb/holdfast/api/httpconn"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/items"
	"github.com/holdfastdb/holdfast/api/operator"
)

// maxHTTP2HeadBytes is the limit that net/http applies to HTTP/2 heads. Its response to a larger head is not a problem
// document. The limit is therefore higher than httpconn.MaxHeadBytes, so that checkHeadSize can reject most large heads.
const maxHTTP2HeadBytes = 64 << 10

// http2WriteTimeout closes an HTTP/2 connection whose client has stopped reading. A response's deadline can't do that: it only
// queues a reset behind the blocked write. The timeout equals the longest pause that a backup's download may make.
const http2WriteTimeout = 30 * time.Second

// http2Config lets every stream of a connection fill its buffer. Otherwise, bodies that wait for memory would block the others.
// Go documents a limit of 4 MiB for the connection's buffer, but accepts more: TestMemory_RequestsThatHaveWaitedSucceed checks that.
var http2Config = http.HTTP2Config{
	MaxConcurrentStreams: 128, MaxReceiveBufferPerStream: 64 << 10, MaxReceiveBufferPerConnection: 128 * 64 << 10, WriteByteTimeout: http2WriteTimeout,
}

// Server is the public HTTP server of one node.
type Server struct {
	cfg      Config
	services Services
	sessions Sessions // that of services
	cluster  Cluster
	log      *slog.Logger

	items    items.Server
	forward  forward.Server
	operator operator.Server
	routes   *routes
	metrics  *metrics
	calls    *request.Node
	http     http.Server

	batchWorkers       atomic.Int64 // see maxBatchWorkers
	failuresLogged     *rate.Limiter
	failuresSuppressed atomic.Int64 // since the last line of the access log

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
	s := &Server{cfg: cfg, services: services, sessions: services.Sessions, cluster: cluster, log: cfg.Logger}
	s.failuresLogged = rate.NewLimiter(maxFailuresLogged, maxFailuresLogged)
	s.calls = request.NewNode(cfg.CallConfig, request.Services{
		Sessions: services.Sessions, Events: services.Events, Applied: cluster.Applied, OthersHaveRoom: s.othersHaveRoom, CutOff: s.cutOff,
	})
	s.items = items.Server{Store: services.Items}
	s.forward = forward.Server{
		Config: cfg.ForwardAuth, Sessions: services.Sessions, ProviderTokens: services.ProviderTokens, Signer: cfg.Tokens,
		RequestTimeout: cfg.RequestTimeout, StrictCookie: cfg.Cookie.SameSite == "strict",
	}
	s.operator = operator.Server{
		Parts: cfg.Parts, Cluster: cluster, Sessions: services.Sessions, Admin: services.Admin, Keys: cfg.Keys, NodeID: cfg.NodeID, RequestTimeout: cfg.RequestTimeout,
	}
	table := s.routeTable()
	s.routes = newRoutes(table)
	var err error
	if s.metrics, err = newMetrics(cfg.Metrics, append(table, s.routes.unknown), s.connections, cfg.Requests); err != nil {
		return nil, fmt.Errorf("api: register metrics: %w", err)
	}
	if err := errors.Join(cfg.Metrics.Register(newReadyCollector(s)), cfg.Metrics.Register(s.calls.Limited)); err != nil {
		return nil, fmt.Errorf("api: register metrics: %w", err)
	}
	s.http = http.Server{
		Handler:                      s.Handler(),
		DisableGeneralOptionsHandler: true, // handle OPTIONS * like any other request
		ReadHeaderTimeout:            cfg.HeaderTimeout,
		ReadTimeout:                  cfg.ReadTimeout,
		WriteTimeout:                 cfg.WriteTimeout,
		IdleTimeout:                  cfg.IdleTimeout,
		ConnState:                    httpconn.ConnState,
		MaxHeaderBytes:               maxHTTP2HeadBytes,
		HTTP2:                        new(http2Config),
		ErrorLog:                     slog.NewLogLogger(netHTTPLog{cfg.Logger.Handler()}, slog.LevelWarn),
	}
	if cfg.TLS != nil {
		s.http.TLSConfig = httpconn.WithALPN(cfg.TLS) // net/http enables HTTP/2 only if NextProtos lists it
	}
	return s, nil
}

// Handler returns the HTTP handler, for tests and for servers other than Serve. Malformed HTTP/1 heads (two body
// lengths, bare line feeds, folded headers) are rejected by Serve only, because a handler cannot see them.
func (s *Server) Handler() http.Handler {
	return withCORS(s.cfg.CORSOrigins, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(s.calls.Begin(w, r, nil)) }))
}

// Serve accepts connections on ln, with TLS if configured, until Shutdown is called. Then it closes ln and returns nil.
func (s *Server) Serve(ln net.Listener) error {
	limited := httpconn.Limit(ln, s.cfg.MaxConns, func(why httpconn.Rejection) []byte {
		status, response := s.calls.RejectHead(why)
		s.metrics.count(s.routes.unknown, 0, status)
		return response
	})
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

// Drain prepares a shutdown: /readyz responds with 503, event streams end, and each connection closes after its next response.
// Requests are still served.
func (s *Server) Drain() { s.calls.Drain() }

// ClientIP returns the IP address of the client that sent a request, also if a trusted proxy has forwarded it.
func (s *Server) ClientIP(r *http.Request) string { return s.calls.ClientIP(r) }

// Shutdown stops listening and waits for open requests until ctx ends. Then it closes the remaining connections. On
// Linux no established connection is dropped without a response.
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

// serve handles one call: it finds the route and runs the handler. If one of these steps fails, serve responds with a problem document.
func (s *Server) serve(c *request.Call) {
	defer c.End()
	sent := c.Request.Context()
	s.metrics.inFlight.Add(1)
	var endSpan func(Traced)
	defer func() { s.finishCall(c, endSpan, recover()) }()
	err := s.admit(c)
	endSpan = s.trace(c)
	if err == nil {
		err = s.handle(c)
	}
	if err != nil && belongsAlone(sent, err) {
		err = c.Send(http.StatusTooEarly, nil)
	}
	if err != nil {
		c.NoteRejectedLogin(err)
		c.Fail(err)
	}
}

// finishCall completes a call: it responds with 500 after a panic, and writes the metrics and the logs.
func (s *Server) finishCall(c *request.Call, endSpan func(Traced), broken any) {
	defer s.metrics.inFlight.Add(-1)
	if broken != nil && broken != http.ErrAbortHandler {
		c.Fail(fmt.Errorf("panic: %v\n%s", broken, debug.Stack()))
	}
	s.metrics.observe(c)
	s.writeAccessLog(c)
	if endSpan != nil {
		endSpan(spanOf(c))
	}
	if broken != nil && (broken == http.ErrAbortHandler || c.Size == 0) {
		// Abort the connection, so that the client does not take a partial response for a complete one.
		panic(http.ErrAbortHandler)
	}
}

// admit finds the route and makes the checks that precede every handler.
func (s *Server) admit(c *request.Call) error {
	c.Route = s.routes.unknown
	if c.Request.URL.Host != "" {
		if err := s.checkHost(c.Request); err != nil {
			return err
		}
	}
	if err := s.routes.find(c, s.cfg.ForwardAuth.RoutePath(c.Request.URL.EscapedPath())); err != nil {
		return err
	}
	if c.Request.ProtoMajor == 2 {
		trimValues(c.Request.Header)
		return checkHeadSize(c.Request)
	}
	return nil
}

// handle checks that the caller may use the route, and runs the route's handler. If the call belongs in the audit trail,
// HandleAudited records it first. Calls that have only a session token are never audited.
func (s *Server) handle(c *request.Call) error {
	if c.Staff != nil && c.Staff.LastKnown && !c.Route.WhileStale {
		return auth.ErrStaffOutdated
	}
	entry, err := s.operator.AuditEntry(c)
	if err != nil {
		return err
	}
	if entry != nil {
		return s.operator.HandleAudited(c, *entry)
	}
	return c.Run()
}

// ServeStaff serves a request of the API for a member of the staff, with the rights that the routes open to the role. It
// ignores credentials in the request's headers. The caller has authenticated the person, and has checked that a write does
// not come from another origin. It cancels the request's context when the person's login ends, because an event stream would
// go on.
func (s *Server) ServeStaff(w http.ResponseWriter, r *http.Request, staff auth.Staff) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(s.cfg.WriteTimeout)) // the console doesn't know RequestTimeout
	s.serve(s.calls.Begin(w, r, &staff))
}

// trimValues removes the white space around header values, which net/http does only for HTTP/1.
func trimValues(header http.Header) {
	for _, values := range header {
		for i, value := range values {
			if trimmed := textproto.TrimString(value); trimmed != value { // the calls of a batch share values, so don't write needlessly
				values[i] = trimmed
			}
		}
	}
}

// checkHeadSize applies the limits of httpconn to a request that net/http has parsed. HTTP/2 needs this check, because package
// httpconn checks only heads of HTTP/1.
func checkHeadSize(r *http.Request) error {
	size, headers := len(r.Method)+len(r.RequestURI)+len(r.Host)+24, 1 // with Host
	for name, values := range r.Header {
		headers += len(values)
		for _, value := range values {
			size += len(name) + len(value) + 4
		}
	}
	if size > httpconn.MaxHeadBytes || headers > httpconn.MaxHeaders {
		return request.ErrHeadTooLarge
	}
	return nil
}
