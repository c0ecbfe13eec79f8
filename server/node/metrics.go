package node

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/service/provider"
)

// registerMetrics registers the statistics of packages that must not import Prometheus. Each scrape reads them once.
func (s *Server) registerMetrics() error {
	collect := func(metrics chan<- prometheus.Metric) {
		to := scrape(metrics)
		s.exportTable(to)
		s.exportSessions(to)
		s.exportBacklog(to)
		s.exportDisk(to)
		s.exportFiles(to)
		s.exportWebhooks(to)
		s.exportScrubs(to)
		if s.cfg.SnapshotSchedule > 0 { // alerts take a node with these metrics for one that should write archives regularly
			s.exportArchives(to)
		}
	}
	if err := s.registry.Register(prometheus.CollectorFunc(collect)); err != nil {
		return fmt.Errorf("register metrics: %w", err)
	}
	return nil
}

// scrape receives metrics without labels.
type scrape chan<- prometheus.Metric

func (to scrape) gauge(name, help string, value float64) {
	to <- prometheus.MustNewConstMetric(prometheus.NewDesc("holdfast_"+name, help, nil, nil), prometheus.GaugeValue, value)
}

func (to scrape) counter(name, help string, value uint64) {
	to <- prometheus.MustNewConstMetric(prometheus.NewDesc("holdfast_"+name, help, nil, nil), prometheus.CounterValue, float64(value))
}

// info sends a metric that is always 1 and has the given labels.
func (to scrape) info(name, help string, labels prometheus.Labels) {
	to <- prometheus.MustNewConstMetric(prometheus.NewDesc("holdfast_"+name, help, nil, labels), prometheus.GaugeValue, 1)
}

func number(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// unixSeconds returns 0 for the zero time.
func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixNano()) / 1e9
}

func newFlushHistogram() prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "holdfast_storage_flush_duration_seconds", Help: "Seconds per flush to table.db, including fsync.",
		Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
	})
}

func (s *Server) exportTable(to scrape) {
	t := s.table.Stats()
	to.gauge("storage_memory_bytes", "Bytes written to memory and not yet flushed.", float64(t.MemoryBytes))
	to.gauge("storage_file_bytes", "Size of table.db in bytes.", float64(t.FileBytes))
	to.gauge("storage_file_free_pages", "Unused pages in table.db, usually 4096 bytes each.", float64(t.FreePages))
	to.gauge("storage_open_reads", "Open bbolt read transactions.", float64(t.OpenReads))
	to.counter("storage_flushes_total", "Flushes to table.db.", t.Flushes)
	to.gauge("storage_last_flush_seconds", "Duration of the last flush in seconds.", t.FlushTook)
	to.gauge("storage_durable_index", "Last log index flushed to table.db.", float64(t.Durable))
}

// exportSessions exports the statistics of the state machine, which are the same on every node that has applied the same log,
// and what this node's session service has done since the process started.
func (s *Server) exportSessions(to scrape) {
	state, _ := s.machine.Stats() // zeros if the table cannot be read; such a node stops itself
	to.gauge("sessions_live", "Stored sessions, including expired ones that await a sweep.", float64(state.Sessions))
	to.gauge("sessions_items", "Stored items, including Redis values.", float64(state.Items))
	to.gauge("sessions_users", "Users with at least one session.", float64(state.Users))
	to.gauge("sessions_events", "Stored events.", float64(state.Events))
	to.counter("sessions_created_total", "Sessions created since the cluster began.", state.Created)
	to.counter("sessions_revoked_total", "Sessions ended by a logout, a revocation or a limit.", state.Revoked)
	to.counter("sessions_expired_total", "Sessions that expired.", state.Expired)

	own := s.sessions.Figures()
	to.counter("sweeper_sweeps_total", "Sweeps this node has proposed.", own.Sweeps)
	to.counter("sweeper_expired_total", "Expired sessions and items that this node's sweeps removed.", own.Swept)
	to.counter("touches_applied_total", "Touches that took effect.", own.Touches)
	to.counter("touches_lost_total", "Touches that were committed only after the expiry that they were to extend.", own.TouchesLost)
}

// exportBacklog exports the lengths of this node's queues.
func (s *Server) exportBacklog(to scrape) {
	b, _ := s.sessions.Backlog()
	to.gauge("sweeper_due_sessions", "Expired sessions and items awaiting removal, capped at 10000 each.", float64(b.Due))
	to.gauge("sweeper_oldest_due_seconds", "Seconds the oldest expired session or item has waited for removal.", b.OldestDue.Seconds())
	to.gauge("touches_waiting", "Touches waiting to be sent.", float64(b.Touches))
	to.gauge("sessions_idempotency_keys", "Idempotency keys with a stored outcome.", float64(b.IdempotencyKeys))
	q := s.features.Events.Queues()
	to.gauge("events_queued", "Events queued for all streams.", float64(q.Events))
	to.gauge("events_longest_queue", "Events queued for the slowest stream, which is closed at 1024.", float64(q.Longest))
	to.counter("events_streams_dropped_total", "Streams closed because their clients were too slow.", q.Dropped)
}

// exportDisk describes the disk that holds the data directory, and the size of the log's file.
func (s *Server) exportDisk(to scrape) {
	disk := s.room.Measure()
	to.gauge("disk_free_bytes", "Free bytes available to the data directory.", float64(disk.Free))
	to.gauge("disk_needed_bytes", "Free bytes that the node may need to catch up, back up, or compact.", float64(disk.Needed()))
	to.gauge("disk_size_bytes", "Size of the data directory's disk in bytes.", float64(disk.Size))
	to.gauge("disk_low", "1 while the node rejects writes because the disk is nearly full.", number(s.disk.Low()))
	to.gauge("disk_low_mark_bytes", "Free bytes below which the disk counts as nearly full.", float64(s.cfg.DiskLowBytes))
	reserve := s.disk.Reserve
	to.gauge("disk_reserve_bytes", "Size in bytes of the reserve file (--disk-reserve-bytes); 0 if it does not exist.",
		number(reserve.Kept.Load())*float64(reserve.Size))
	to.counter("disk_reserve_released_total", "Times the reserve file was deleted to free space.", reserve.Released.Load())
	to.gauge("storage_lost", "1 if the node's files have disappeared from its data directory, or the directory is read-only.", number(s.storage.Lost() != ""))
	to.gauge("log_file_bytes", "Size of raft.db in bytes.", float64(s.logFileBytes()))
}

// logFileBytes returns the size of the log's file, or 0 if it is unknown.
func (s *Server) logFileBytes() int64 {
	stat, err := os.Stat(filepath.Join(s.cfg.DataDir, cluster.LogFile))
	if err != nil {
		return 0
	}
	return stat.Size()
}

// exportFiles exports the version of this node, the expiry time of its TLS certificate and the digest of its keys file.
func (s *Server) exportFiles(to scrape) {
	to.info("build_info", "Always 1. The labels give the Holdfast and Go versions.", prometheus.Labels{"version": s.cfg.Version, "go_version": runtime.Version()})
	if expiry := s.credentials.CertificateExpiry(); !expiry.IsZero() {
		to.gauge("http_certificate_not_after_timestamp_seconds", "When the --tls-cert certificate expires, in Unix seconds.", float64(expiry.Unix()))
	}
	if digest := s.credentials.Keys.Digest(); digest != "" {
		to.info("http_keys_info", "Always 1. The label is a hash of --keys-file and must match on all nodes.",
			prometheus.Labels{"digest": digest})
	}
}

func (s *Server) exportWebhooks(to scrape) {
	f := s.webhooks.Load().Figures()
	to.gauge("webhooks_active", "Webhooks this node is delivering to.", float64(f.Webhooks))
	to.gauge("webhooks_down", "Webhooks whose receiver is down, so all their events are waiting.", float64(f.Down))
	to.gauge("webhooks_waiting_users", "Users with undelivered events.", float64(f.Waiting))
	to.gauge("webhooks_oldest_waiting_seconds", "Age of the oldest undelivered event, in seconds.", f.Oldest.Seconds())
	to.counter("webhooks_delivered_total", "Events that receivers have accepted from this node.", f.Delivered)
	to.counter("webhooks_failures_total", "Failed delivery attempts.", f.Failed)
	to.counter("webhooks_given_up_total", "Events moved to the failed list after 24 hours of retries.", f.GivenUp)
}

func (s *Server) exportScrubs(to scrape) {
	f := s.scrubber.Figures()
	to.gauge("scrub_last_start_timestamp_seconds", "When the last scrub started, in Unix seconds; 0 before this process's first scrub.", unixSeconds(f.Began))
	to.gauge("scrub_last_success_timestamp_seconds", "When the last clean scrub finished, in Unix seconds; 0 before this process's first scrub.", unixSeconds(f.Succeeded))
	to.gauge("scrub_last_duration_seconds", "Seconds the last clean scrub took.", f.Took.Seconds())
	to.counter("scrub_successes_total", "Scrubs that found no corruption.", f.Successes)
	to.counter("scrub_failures_total", "Scrubs that found corruption, which stops the node.", f.Failures)
}

func (s *Server) exportArchives(to scrape) {
	f := s.schedule.Figures()
	to.gauge("archive_last_success_timestamp_seconds", "When the newest backup without known damage was written, in Unix seconds; 0 if there is none.", math.Floor(unixSeconds(f.Newest)))
	to.gauge("archive_bytes", "Size in bytes of the newest backup in --snapshot-dir.", float64(f.Bytes))
	to.gauge("archive_seconds", "Seconds it took to write the newest backup; 0 if an earlier process wrote it.", f.Took.Seconds())
	to.counter("archive_failures_total", "Failed attempts to write a backup to --snapshot-dir.", f.Failures)
	to.counter("archives_total", "Backups this process has written to --snapshot-dir.", f.Written)
}

// countRefreshes returns the function for service.Config.OnRefresh.
func countRefreshes(registry *prometheus.Registry) (func(result string), error) {
	refreshes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_provider_refreshes_total", Help: "Refreshes of access tokens at the identity provider, by result: refreshed, failed, rejected (the session ended), or lost (it has no tokens now).",
	}, []string{"result"})
	for _, result := range provider.RefreshResults {
		refreshes.WithLabelValues(result)
	}
	return func(result string) { refreshes.WithLabelValues(result).Inc() }, registry.Register(refreshes)
}
