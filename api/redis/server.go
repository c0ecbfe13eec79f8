package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Server serves the Redis port of one node.
type Server struct {
	rejected *prometheus.CounterVec
	cfg      Config
	finalKey func(key string) bool // nil if no deletion is final
	commands map[string]*command
	unknown  *command // counts the commands that were rejected
	probe    *command // counts the unknown ones among probes instead
	scripts  *scripts
	started  time.Time
	nodes    atomic.Pointer[nodes]
	names    masterNames
	growing  atomic.Int64 // bytes of the changes in progress that can grow values

	ctx      context.Context // ends when the connections must be closed at once
	cancel   context.CancelFunc
	stopping atomic.Bool
	stopped  atomic.Pointer[time.Time] // when Shutdown was called; set before stopping
	lastID   atomic.Int64
	running  sync.WaitGroup // the goroutines of all connections

	mu        sync.Mutex
	listeners []net.Listener
	conns     map[*conn]time.Time // the open connections, and when they began
}

// New returns a server that is not listening yet: call Serve.
func New(cfg Config) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.setDefaults()
	s := &Server{
		cfg: cfg, finalKey: FinalKeys(cfg.FinalDelete),
		commands: commandTable(), unknown: &command{name: "unknown"}, probe: &command{name: "probe"}, scripts: newScripts(),
		started: time.Now(), conns: make(map[*conn]time.Time),
	}
	s.nodes.Store(new(nodes))
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if err := s.registerMetrics(); err != nil {
		return nil, fmt.Errorf("redis: register metrics: %w", err)
	}
	return s, nil
}

// Serve accepts connections on ln until Shutdown is called. Then it closes ln and returns nil.
func (s *Server) Serve(ln net.Listener) error {
	s.mu.Lock()
	s.listeners = append(s.listeners, ln)
	s.mu.Unlock()
	for !s.stopping.Load() {
		raw, err := ln.Accept()
		switch {
		case err == nil:
			s.accept(raw)
		case s.stopping.Load():
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("serve %s: %w", ln.Addr(), err)
		default: // such as too many open files
			s.cfg.Logger.Warn("accepting a redis connection failed", "error", err)
			select {
			case <-time.After(acceptPause):
			case <-s.ctx.Done():
			}
		}
	}
	_ = ln.Close()
	return nil
}

// accept starts serving a connection, if there is room for it.
func (s *Server) accept(raw net.Conn) {
	c := s.newConn(raw)
	s.mu.Lock()
	full := len(s.conns) >= s.cfg.MaxConnections && !s.evict()
	if !full {
		s.conns[c] = time.Now()
		s.running.Go(c.serve)
	}
	s.mu.Unlock()
	if full {
		_ = raw.SetWriteDeadline(time.Now().Add(time.Second))
		if s.cfg.TLS == nil {
			_, _ = raw.Write([]byte("-" + errMaxClients + "\r\n"))
		}
		c.close()
	}
}

// evict closes the oldest connection that has not authenticated. So strangers cannot keep clients out. It reports false if
// there is none that had enough time. The caller holds s.mu.
func (s *Server) evict() bool {
	var oldest *conn
	for c, began := range s.conns {
		if c.grant.Load() == nil && (oldest == nil || began.Before(s.conns[oldest])) {
			oldest = c
		}
	}
	if oldest == nil || time.Since(s.conns[oldest]) < minEvictedAge {
		return false
	}
	delete(s.conns, oldest)
	oldest.abort()
	return true
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// each calls f for all open connections.
func (s *Server) each(f func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		f(c)
	}
}

// CloseIdle closes the connections on which no command is under way. A stale node calls it, so that subscribers and pools move to
// another node.
func (s *Server) CloseIdle() {
	s.each(func(c *conn) { _ = c.net.SetReadDeadline(time.Now()) })
}

// Shutdown stops listening and closes each connection once its client has been quiet for a moment, so that no command is
// lost. A new connection gets time to end by itself, and one that is never quiet ends after maxBusyTime. When ctx ends, Shutdown closes the remaining
// connections. It returns after all of them have ended.
func (s *Server) Shutdown(ctx context.Context) error {
	now := time.Now()
	s.stopped.CompareAndSwap(nil, &now)
	s.stopping.Store(true)
	s.mu.Lock()
	listeners := s.listeners
	s.mu.Unlock()
	var faults []error
	for _, ln := range listeners {
		if err := ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			faults = append(faults, err)
		}
	}
	s.each(func(c *conn) { _ = c.net.SetReadDeadline(time.Now().Add(c.quietBeforeClose())) })
	ended := make(chan struct{})
	go func() {
		s.running.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
		faults = append(faults, fmt.Errorf("some redis connections were not idle in time: %w", ctx.Err()))
		s.each(func(c *conn) { c.abort() })
	}
	s.cancel()
	<-ended
	return errors.Join(faults...)
}

// CloseRevoked closes the connections whose keys are no longer valid. Call it after the keys file was reloaded.
func (s *Server) CloseRevoked() {
	s.each(func(c *conn) {
		if grant := c.grant.Load(); grant != nil && grant.revoked() {
			c.abort()
		}
	})
}
