package httpconn

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"
)

const (
	// handshakeGrace is how long a shutdown waits for TCP handshakes that have begun: several round trips within a data
	// centre.
	handshakeGrace = 50 * time.Millisecond
	// acceptTimeout is how long a shutdown waits until the server has accepted all established connections. On a busy
	// machine, and at the limit of open connections, that takes longer than the handshakes.
	acceptTimeout = 5 * time.Second
	// firstRequestGrace is how long a shutdown waits for the first request of a new connection.
	firstRequestGrace = time.Second
	// requestPollInterval is how often a shutdown checks for requests without a response.
	requestPollInterval = 2 * time.Millisecond
)

// Finish stops accepting connections and serves the requests on all established ones:
//
//	refuse new connections → accept the established connections → close the listeners → serve all requests
//
// Without these steps, closing a listener would reset the connections that wait to be accepted, and net/http would drop
// requests that arrive during its own shutdown. A client cannot tell whether such a request was executed, so a load
// balancer must not repeat it unless it is idempotent. A refused connection is safe: no request was sent, and the load
// balancer can use another node. With these steps a node can restart behind a load balancer without health checks, and
// no write fails.
func Finish(ctx context.Context, listeners []*Listener, log *slog.Logger) {
	for _, ln := range listeners {
		if err := refuseNewConnections(ln.raw); err != nil && !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, net.ErrClosed) {
			log.Warn("the kernel cannot reject new connections (Linux 5.7 and later can): the shutdown may reset connections that are not accepted yet", "error", err)
		}
	}
	sleep(ctx, handshakeGrace)
	awaitAccepted(ctx, listeners)
	for _, ln := range listeners {
		ln.finished.Store(true)
		if err := ln.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			log.Warn("closing a listener failed", "error", err)
		}
	}
	for _, ln := range listeners {
		select {
		case <-ln.lastAccept:
		case <-ctx.Done():
		}
		for ln.hasOpenRequests() && sleep(ctx, requestPollInterval) {
		}
	}
}

// awaitAccepted waits until the server has accepted every established connection. It gives up after acceptTimeout. If
// the kernel does not report how many connections wait to be accepted, it returns at once.
func awaitAccepted(ctx context.Context, listeners []*Listener) {
	ctx, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	for _, ln := range listeners {
		for {
			waiting, err := notAccepted(ln.raw)
			if err != nil || waiting == 0 || !sleep(ctx, requestPollInterval) {
				break
			}
		}
	}
}

// sleep waits for d. It reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
