package node

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
)

// notifyWatchdog notifies systemd at the interval that WatchdogSec= in the unit requires, while checkAlive succeeds. Without
// WatchdogSec= it does nothing.
func (s *Server) notifyWatchdog(ctx context.Context) {
	within, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		s.log.Warn("the watchdog settings of systemd are invalid: no notifications are sent", "error", err, "until", "restart")
	}
	if within <= 0 {
		return
	}
	checkRepeatedly(ctx, within, s.checkAlive, func(err error) {
		if err != nil {
			s.log.Error("the liveness check failed: systemd's watchdog is not notified", "error", err)
			return
		}
		s.notify(daemon.SdNotifyWatchdog)
	})
}

// checkRepeatedly runs checkAlive three times within each interval and passes the result to a callback. If checkAlive
// hangs, there is no result. systemd then ends the process, because it gets no notification.
func checkRepeatedly(ctx context.Context, within time.Duration, checkAlive func() error, handle func(error)) {
	proofs := make(chan error, 1)
	for {
		go func() { proofs <- checkAlive() }()
		select {
		case err := <-proofs:
			handle(err)
		case <-ctx.Done():
			return
		}
		if !lifecycle.Pause(ctx, within/3) {
			return
		}
	}
}

// checkAlive returns an error if this node cannot serve /livez or read its table. It hangs if a lock that requests or
// commands need is never released. It does not check the other nodes: ending a node that has lost the quorum would take
// away a vote that the cluster needs.
func (s *Server) checkAlive() error {
	request, err := http.NewRequest(http.MethodGet, "/livez", nil)
	if err != nil {
		return err
	}
	response := statusWriter{header: make(http.Header)}
	s.api.Handler().ServeHTTP(&response, request)
	if response.status != http.StatusOK {
		return fmt.Errorf("/livez: status %d", response.status)
	}
	if _, _, err := s.table.Get([]byte("watchdog")); err != nil {
		return fmt.Errorf("read the table: %w", err)
	}
	_ = s.node.Checks() // this call hangs if a lock is never released; its result does not matter here
	return nil
}

// statusWriter is a ResponseWriter that keeps only the status.
type statusWriter struct {
	header http.Header
	status int
}

func (w *statusWriter) Header() http.Header                { return w.header }
func (w *statusWriter) WriteHeader(status int)             { w.status = status }
func (w *statusWriter) Write(body []byte) (n int, _ error) { return len(body), nil }
