package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/session/duration"
)

// Explain returns what keeps a node from starting or, if it has started, from becoming ready. It may take seconds.
type Explain func(ctx context.Context, cfg config.Config, started bool) []health.Finding

// explainTimeout limits how long Explain may delay the exit. It reads files whose file system may hang.
const explainTimeout = 10 * time.Second

// ErrRemoved is what Serve returns instead of output.ErrReported if the node was removed, and a restart would change nothing.
var ErrRemoved = fmt.Errorf("%w: this node was removed", output.ErrReported)

// Serve runs a node until ctx ends or the process gets a signal. Other programs parse stderr as a log. So Serve logs an
// error as one message, and returns output.ErrReported instead of the error. After a failure it also logs what explain finds.
func Serve(ctx context.Context, cfg config.Config, notes []settings.Note, explain Explain, stderr io.Writer) error {
	registry := prometheus.NewRegistry()
	log, flush, err := openLog(cfg, stderr, registry)
	if err != nil {
		return err
	}
	ctx, stop := lifecycle.Interruptible(ctx, flush)
	defer stop()
	defer flush()
	for _, note := range notes {
		log.Warn("a setting may not have the intended effect", "reason", note.Text, "remedy", note.Remedy)
	}
	addProcessor()
	if cfg.AdminAddr == "" {
		runtime.MemProfileRate = 0 // only the admin port serves the profile, which costs 1% of the processor time
	}
	hangups := lifecycle.Signals(syscall.SIGHUP)
	scrubs, keyRequests := lifecycle.UserSignals()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	err = errors.Join(cluster.InstallMetrics(registry), datadir.RejectUnfinished(cfg.DataDir))
	var s *Server
	if err == nil {
		s, err = Open(cfg, log, registry)
	}
	if err == nil {
		s.explain = explain
		stopReloading, stopScrubs := lifecycle.OnEach(hangups, s.Reload), lifecycle.OnEach(scrubs, s.scrubber.Now)
		stopKeyRequests := lifecycle.OnEach(keyRequests, s.WriteKeyFile)
		err = s.Run(ctx)
		s.awaitTasks(func() { stopKeyRequests(); stopReloading(); stopScrubs() })
		err = prepareRejoin(cfg, errors.Join(err, s.closeInTime()))
	}
	if errors.Is(err, syscall.EINTR) {
		log.Warn("the file system interrupted a write, which is no fault of the disk: the next start continues", "error", err)
		flush()
		err = continueAfter(ctx, err, lifecycle.StartAgain)
	}
	if err != nil {
		log.Error("failed", "error", output.OneLine([]error{err}).Error())
		if !errors.Is(err, errStillOpen) {
			lifecycle.Within(explainTimeout, func() { logFindings(log, "this node cannot start", explain(context.WithoutCancel(ctx), cfg, false)) })
		}
		if errors.Is(err, cluster.ErrRemoved) && cfg.WhenRemoved != config.WhenRemovedRejoin {
			return ErrRemoved
		}
		return output.ErrReported
	}
	log.Info("stopped")
	return nil
}

// openLog returns a logger that never blocks, and a function to call before the process exits.
func openLog(cfg config.Config, stderr io.Writer, registry *prometheus.Registry) (log *slog.Logger, flush func(), err error) {
	direct, err := cfg.Logger(stderr)
	if err != nil {
		return nil, nil, err
	}
	queue := lifecycle.NewOutput(stderr, func(dropped uint64) {
		direct.Error("dropped log lines because stderr was blocked or closed", "lines", dropped, "remedy", "check the program that reads this log")
	})
	registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "holdfast_log_lines_dropped_total", Help: "Log lines dropped because stderr was blocked or closed.",
	}, func() float64 { return float64(queue.Dropped()) }))
	log, _ = cfg.Logger(queue) // the flags were checked above
	// Libraries that use package log, such as net/http, would otherwise write to stderr directly.
	slog.SetDefault(log)
	slog.SetLogLoggerLevel(slog.LevelWarn)
	return log, queue.Flush, nil
}

// continueAfter starts this process again after an interrupted write: bbolt does not repeat an fdatasync that returned EINTR, as
// on some network drives, and cannot go on after one. If somebody stops the node, that is no failure: the log has all writes.
func continueAfter(ctx context.Context, interrupted error, startAgain func() error) error {
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(time.Second): // the next write may be interrupted, too
		return errors.Join(interrupted, startAgain())
	}
}

// logFindings logs why a node is down. `systemctl status` shows the first reason, also between two restarts.
func logFindings(log *slog.Logger, message string, found []health.Finding) {
	for _, f := range found {
		log.Error(message, "check", f.Subject, "reason", f.Text, "remedy", f.Remedy)
	}
	if len(found) > 0 {
		_, _ = daemon.SdNotify(false, "STATUS="+output.OneLine([]error{errors.New(found[0].Text + ": " + found[0].Remedy)}).Error())
	}
}

// addProcessor gives the Go runtime one processor (a P) more than there are cores. A flush runs on a thread of low priority,
// which occupies a P even while it waits for a core. On a machine with two cores, requests would otherwise wait for the other P,
// and for both while the garbage collector works.
func addProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
}

// errStillOpen means that this process still has the ports and files of its node open. The checks of Explain would take it for
// another process that is in the way.
var errStillOpen = errors.New("closing was aborted")

// closeInTime calls Close and stops waiting after twice --disk-timeout, so that a hanging disk does not keep the process
// from ending. No acknowledged write is lost, because the log already contains them all.
func (s *Server) closeInTime() error {
	var err error
	if !lifecycle.Within(2*s.cfg.DiskTimeout, func() { err = s.Close() }) {
		return fmt.Errorf("%w: it took longer than %s", errStillOpen, duration.Format(2*s.cfg.DiskTimeout))
	}
	return err
}

// Reload does what SIGHUP does: it rereads the keys, the certificate and the cluster keys. If a file is invalid, its previous content stays in use,
// and the other files are still read.
func (s *Server) Reload() {
	s.credentials.Reload()
	defer s.updateProblems()
	s.closeRevoked()
	if err := s.node.ReloadKeys(); err != nil {
		s.log.Error("reload failed: keeping the previous cluster keys", "error", err)
	}
}

// WriteKeyFile does what SIGUSR2 does: it writes the cluster keys in use to disk, if the key file no longer has them.
func (s *Server) WriteKeyFile() {
	defer s.updateProblems()
	switch path, err := s.node.WriteKeyFile(); {
	case err != nil:
		s.log.Error("the cluster key in use can't be written", "error", err, "remedy", "let this node write to the file's folder, and send SIGUSR2 again")
	case path == "":
		s.log.Info("nothing was written, because the cluster key file has the key in use", "file", s.cfg.ClusterKeyFile)
	default:
		s.log.Info("wrote the cluster key in use", "file", path)
	}
}
