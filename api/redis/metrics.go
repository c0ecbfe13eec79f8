package redis

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// longWait is how long a request to the store takes before its connection counts as waiting.
const longWait = 100 * time.Millisecond

// resultCounts counts the executions of one command.
type resultCounts struct{ ok, failed prometheus.Counter }

func (r *resultCounts) add(failed bool) {
	if failed {
		r.failed.Inc()
		return
	}
	r.ok.Inc()
}

func (s *Server) registerMetrics() error {
	commands := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_redis_commands_total", Help: "Redis commands by name and result (ok or error).",
	}, []string{"command", "result"})
	counts := func(name string) resultCounts {
		return resultCounts{ok: commands.WithLabelValues(name, "ok"), failed: commands.WithLabelValues(name, "error")}
	}
	for name, cmd := range s.commands {
		cmd.counts = counts(name)
	}
	s.unknown.counts, s.probe.counts = counts(s.unknown.name), counts(s.probe.name)
	s.rejected = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_redis_refused_total", Help: "Unsupported Redis commands of authenticated clients, by name, or script, too_large, or other.",
	}, []string{"command"})
	s.rejected.WithLabelValues(otherLabel)
	var faults []error
	for _, collector := range []prometheus.Collector{
		commands, s.rejected,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "holdfast_redis_connections", Help: "Open Redis connections.",
		}, func() float64 { return float64(s.connections()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "holdfast_redis_waiting_commands", Help: "Redis connections whose command has waited over 100 ms for the cluster.",
		}, func() float64 { return float64(s.waiting()) }),
	} {
		faults = append(faults, s.cfg.Metrics.Register(collector))
	}
	return errors.Join(faults...)
}

// waiting returns the number of connections whose command has been waiting for longWait.
func (s *Server) waiting() int {
	since := time.Now().Add(-longWait).UnixNano()
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for c := range s.conns {
		if began := c.busy.Load(); began != 0 && began < since {
			n++
		}
	}
	return n
}

// connections returns the number of open connections.
func (s *Server) connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}
