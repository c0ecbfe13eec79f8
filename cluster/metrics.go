package cluster

import (
	"errors"
	"fmt"
	"time"

	metrics "github.com/hashicorp/go-metrics/compat"
	metricsprom "github.com/hashicorp/go-metrics/compat/prometheus"
	"github.com/prometheus/client_golang/prometheus"
)

// InstallMetrics registers the metrics of Raft, raft-boltdb and memberlist. The
// registration applies to the whole process: call InstallMetrics once, before Open. The
// libraries use one of two versions of go-metrics, depending on a build tag. The compat
// package selects the same version.
func InstallMetrics(reg prometheus.Registerer) error {
	sink, err := metricsprom.NewPrometheusSinkFrom(metricsprom.PrometheusOpts{
		Registerer: reg,
		Name:       "holdfast_libraries",
	})
	if err != nil {
		return fmt.Errorf("install metrics: %w", err)
	}
	config := metrics.DefaultConfig("holdfast")
	config.EnableHostname = false
	config.EnableRuntimeMetrics = false
	if _, err := metrics.NewGlobal(config, sink); err != nil {
		return fmt.Errorf("install metrics: %w", err)
	}
	return nil
}

// nodeMetrics are the metrics that this package itself records.
type nodeMetrics struct {
	registerer prometheus.Registerer
	all        []prometheus.Collector

	batchCommands prometheus.Histogram
	commits       prometheus.Histogram
	appends       prometheus.Histogram
	pauses        prometheus.Histogram
	failures      *prometheus.CounterVec
	forwarded     prometheus.Counter
	retries       prometheus.Counter
	rounds        prometheus.Counter
	elections     prometheus.Counter
	leaders       prometheus.Counter
}

func newNodeMetrics(n *Node, registerer prometheus.Registerer) (*nodeMetrics, error) {
	m := &nodeMetrics{registerer: registerer}
	m.makeHistograms()
	m.makeCounters(n)
	m.makeGauges(n)
	m.all = append(m.all, newMemberCollector(n))
	if registerer == nil {
		return m, nil
	}
	var faults []error
	for _, c := range m.all {
		faults = append(faults, registerer.Register(c))
	}
	if err := errors.Join(faults...); err != nil {
		m.close()
		return nil, fmt.Errorf("register metrics: %w", err)
	}
	return m, nil
}

func (m *nodeMetrics) makeHistograms() {
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		h := prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "holdfast", Subsystem: "cluster", Name: name, Help: help, Buckets: buckets,
		})
		m.all = append(m.all, h)
		return h
	}
	short := []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5}
	m.batchCommands = histogram("batch_commands", "Commands per log entry or forwarded batch.", prometheus.ExponentialBuckets(1, 2, 10))
	m.commits = histogram("commit_duration_seconds",
		"Seconds from proposal to result for each committed command.", short)
	m.appends = histogram("log_append_duration_seconds",
		"Seconds per log append, including fsync.", append([]float64{.0001, .00025}, short...))
	m.pauses = histogram("write_pause_seconds",
		"Seconds per pause in which this node couldn't reach a leader.",
		[]float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300})
}

func (m *nodeMetrics) makeCounters(n *Node) {
	opts := func(name, help string) prometheus.CounterOpts {
		return prometheus.CounterOpts{Namespace: "holdfast", Subsystem: "cluster", Name: name, Help: help}
	}
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(opts(name, help))
		m.all = append(m.all, c)
		return c
	}
	read := func(name, help string, value func() float64) {
		m.all = append(m.all, prometheus.NewCounterFunc(opts(name, help), value))
	}
	m.failures = prometheus.NewCounterVec(opts("failed_proposals_total", "Failed commands by reason: no_leader, outcome_unknown, overloaded, draining, or disk_low."), []string{"reason"})
	for _, e := range []*Error{ErrNoLeader, ErrOutcomeUnknown, ErrOverloaded, ErrDraining} {
		m.failures.WithLabelValues(e.Unavailable())
	}
	m.all = append(m.all, m.failures)
	m.forwarded = counter("forwarded_commands_total", "Commands sent to the leader by this node.")
	m.retries = counter("retried_attempts_total", "Commit attempts that failed or had an unknown outcome.")
	m.rounds = counter("freshness_rounds_total", "Times this node confirmed its leadership with a majority.")
	m.elections = counter("elections_won_total", "Elections won by this node.")
	m.leaders = counter("leader_changes_total", "Leader changes that this node has seen, including its first leader.")
	read("write_pause_seconds_total", "Total seconds this node couldn't reach a leader, including an ongoing pause.",
		func() float64 { return n.pauses.sum().Seconds() })
	read("state_hash_comparisons_total", "State hash comparisons between this leader and a member.",
		func() float64 { return float64(n.membership.followers.comparisons.Load()) })
	read("state_hash_mismatches_total", "State hash comparisons that found a difference.",
		func() float64 { return float64(n.membership.followers.mismatches.Load()) })
	read("snapshots_total", "Times this node flushed table.db to truncate the Raft log.",
		func() float64 { return float64(n.counts.Taken.Load()) })
	read("states_sent_total", "Snapshots sent to members too far behind to use the log.",
		func() float64 { return float64(n.counts.Exported.Load()) })
	read("states_received_total", "Snapshots that this node received from a leader.",
		func() float64 { return float64(n.counts.Installed.Load()) })
}

func (m *nodeMetrics) makeGauges(n *Node) {
	gauge := func(name, help string, value func() float64) {
		m.all = append(m.all, prometheus.NewGaugeFunc(
			prometheus.GaugeOpts{Namespace: "holdfast", Subsystem: "cluster", Name: name, Help: help}, value))
	}
	flag := func(name, help string, value func() bool) {
		gauge(name, help, func() float64 { return number(value()) })
	}
	gauge("freshness_age_seconds", "Seconds since this node last confirmed that it is up to date; -1 if it never has.", func() float64 {
		if n.freshness.lastProof.Load() == nil {
			return -1
		}
		return n.freshness.freshAge().Seconds()
	})
	gauge("state_hash_age_seconds", "On the leader: seconds since the least recently checked member's state hash was compared; 0 elsewhere.", func() float64 {
		return n.membership.comparedAge().Seconds()
	})
	gauge("log_file_free_bytes", "Bytes in raft.db that holdfast compact can reclaim.",
		func() float64 { return float64(n.logFreeBytes()) })
	gauge("applied_index", "Last log index applied to the state machine.", func() float64 { return float64(n.mark.applied()) })
	gauge("lag_entries", "Log entries this node is behind the leader.", n.freshness.lag)
	gauge("term", "Current Raft term.", func() float64 {
		if r := n.raft.Load(); r != nil {
			return float64(r.CurrentTerm())
		}
		return 0
	})
	gauge("feature_level", "The cluster's current feature level.", func() float64 {
		reached, _ := n.machine.Level()
		return float64(reached)
	})
	gauge("feature_level_known", "Highest feature level this node supports.", func() float64 {
		_, known := n.machine.Level()
		return float64(known)
	})
	gauge("index_waiters", "Requests waiting for this node to apply a log entry, such as the client's last write.", func() float64 { return float64(n.mark.waiting.Load()) })
	gauge("queued_commands", "Commands waiting for a leader or a batch.", func() float64 { return float64(n.queuedCommands()) })
	flag("leading", "1 on the leader.", n.leading)
	flag("leader_known", "1 if this node knows the leader.", func() bool { _, ok := n.leader(); return ok })
	flag("member", "1 if this node is in the cluster's configuration.", func() bool { return n.configured(n.cfg.NodeID) })
}

func number(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// committed records the result of one proposal.
func (m *nodeMetrics) committed(began time.Time, err error) {
	if err == nil {
		m.commits.Observe(time.Since(began).Seconds())
		return
	}
	if known, ok := errors.AsType[*Error](err); ok {
		m.failures.WithLabelValues(known.Unavailable()).Inc()
	}
}

func (m *nodeMetrics) close() {
	if m.registerer == nil {
		return
	}
	for _, c := range m.all {
		m.registerer.Unregister(c)
	}
}
