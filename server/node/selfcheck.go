package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/server/credentials"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	selfCheckInterval = time.Minute
	// fileCheckInterval is how often a node looks for changes to its keys, certificates, and settings.
	fileCheckInterval = time.Second
	// fileCheckTimeout is how long a request for the status waits for that look. The files may be on a hung mount.
	fileCheckTimeout = 250 * time.Millisecond
	// compactMinFree is the smallest free space in a file for which a compaction is recommended, unless the node lacks room.
	compactMinFree = 256 << 20
	// slowAppend is the average duration of an append to the log that is reported. Every write waits for the disks of a majority.
	slowAppend = 10 * time.Millisecond
	// safeRetention is the shortest --event-retention that lets a webhook's receiver be down for a day.
	safeRetention = 24 * time.Hour
)

// checkSelf looks once a minute for problems that only this node can see. It logs each once, and the other nodes show them.
func (s *Server) checkSelf(ctx context.Context) {
	logged := make(map[string]bool)
	for {
		for _, f := range slices.Concat(s.updateProblems(), s.checkRetention()) {
			if key := f.Subject + f.Remedy; !logged[key] {
				logged[key] = true
				logProblem(s.log, f)
			}
		}
		if !lifecycle.Pause(ctx, selfCheckInterval) {
			return
		}
	}
}

// watchFiles repeats the self-check as soon as a file has changed, because operators run holdfast doctor right after an edit.
func (s *Server) watchFiles(ctx context.Context) {
	tick := time.NewTicker(fileCheckInterval)
	defer tick.Stop()
	seen := ""
	for {
		done := make(chan struct{})
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case done = <-s.fileChecks:
		}
		if now := s.credentials.Fingerprint(); now != seen {
			seen = now
			s.credentials.RenewCertificate()
			s.updateProblems()
		}
		close(done)
	}
}

// checkFiles makes watchFiles look now, and waits briefly for it.
func (s *Server) checkFiles(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, fileCheckTimeout)
	defer cancel()
	done := make(chan struct{})
	select {
	case s.fileChecks <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

func (s *Server) updateProblems() []health.Finding {
	s.checking.Lock()
	defer s.checking.Unlock()
	found := s.findOwnProblems()
	s.problems.Store(&found)
	return found
}

func logProblem(log *slog.Logger, f health.Finding) {
	log.Warn("this node has a problem", "check", f.Subject, "reason", f.Text, "remedy", f.Remedy)
}

// checkRetention warns about a short --event-retention. The log always gets the warning, but it's a finding only while
// the cluster has webhooks.
func (s *Server) checkRetention() []health.Finding {
	if s.cfg.EventRetention >= safeRetention {
		return nil
	}
	return []health.Finding{health.Warning("event-retention", "if you use webhooks, set --event-retention to 24h or more",
		"it keeps events for only %v, so webhooks may miss events while their receivers are down", duration.Format(s.cfg.EventRetention))}
}

func (s *Server) findOwnProblems() []health.Finding {
	v := vitals{Vitals: s.node.Vitals(), httpCertificate: s.credentials.CertificateExpiry()}
	v.openFiles, v.maxFiles = countFiles()
	var found []health.Finding
	if v.maxFiles == 0 || v.openFiles < v.maxFiles { // without a descriptor, every file would seem unreadable
		found = slices.Concat(s.credentials.Outdated(), s.checkClusterKey())
	}
	if s.features.Blinding.CheckValues() != nil {
		found = append(found, health.Failure("redis", "give this node the cluster key file of the others; if that key is lost, follow docs/recovery.md#if-you-lose-the-cluster-key",
			"it can't read Redis values or provider tokens, so its Redis port returns LOADING, and logins of forward authentication fail"))
	}
	if plain := s.cfg.PlaintextProviders(); len(plain) > 0 {
		found = append(found, health.Warning("issuer", "use https:// URLs in --jwt-issuer and --jwt-jwks-url",
			"the login provider at %s has no TLS, so anyone on the network path can steal logins or replace its signing keys", strings.Join(plain, " and ")))
	}
	if s.webhooks.Load().Figures().Webhooks > 0 {
		found = append(found, s.checkRetention()...)
	}
	if s.cfg.TLSOptional {
		found = append(found, health.TLSOptional())
	}
	if s.cfg.ClusterCA != "" && !s.cfg.ClusterCAOnly {
		found = append(found, health.Warning("certificate", "set --cluster-ca-only once all nodes have a --cluster-cert",
			"it accepts nodes without a certificate from --cluster-ca, so these certificates add no protection yet"))
	}
	disk, worthwhile := s.room.Measure(), int64(compactMinFree)
	if disk.Size > 0 && disk.Free < disk.Needed() {
		worthwhile = min(worthwhile, disk.Floor())
	}
	for _, file := range []struct {
		name       string
		size, free int64
	}{
		{datadir.TableFile, disk.TableUsed + disk.TableUnused, disk.TableUnused},
		{cluster.LogFile, s.logFileBytes(), s.node.LogFreeBytes()},
	} {
		if file.free > worthwhile && file.free > file.size/2 {
			found = append(found, health.Warning("compact", "to free the disk space, stop this node, run holdfast compact, and start it again",
				"%d of %d MiB of %s are unused", file.free>>20, file.size>>20, file.name))
		}
	}
	return append(found, v.judge(time.Now())...)
}

// checkClusterKey finds out whether this node could start again with its cluster key file.
func (s *Server) checkClusterKey() (found []health.Finding) {
	rescued := filepath.Join(s.cfg.DataDir, cluster.RescuedKeyFile)
	_, missing := os.Stat(rescued)
	switch err := s.node.CheckKeyFile(); {
	case err != nil && missing == nil:
		return append(found, health.Failure("cluster-key", "don't restart it; the key in use is in "+rescued+": copy it into the key file or the secret, and reload", "it can't start again: %v", err))
	case err != nil:
		return append(found, health.Failure("cluster-key", "don't restart it; have it write the key in use with kill -USR2 PID or "+health.CommandsFor(runtimeOnce(), s.cfg.NodeID).WriteKey+
			", and give that key to whatever manages the file", "it can't start again: %v", err))
	case s.node.KeyFileChanged():
		return append(found, credentials.NotReloaded("cluster-key-file", s.cfg.ClusterKeyFile))
	case missing == nil:
		return append(found, health.Warning("cluster-key", "delete the file", "%s has the cluster key, so anyone with a copy of the data directory gets it", rescued))
	}
	return nil
}

// vitals are the measurements in which a node looks for problems. A zero value means that there is no measurement.
type vitals struct {
	cluster.Vitals
	httpCertificate     time.Time // when it expires
	openFiles, maxFiles uint64
}

func (v vitals) judge(now time.Time) (found []health.Finding) {
	expiry := func(name, remedy string, at time.Time) {
		if f := health.Expiry("certificate", name, remedy, at, now); !at.IsZero() && f.Level != health.OK {
			found = append(found, f)
		}
	}
	expiry("the cluster certificate", "renew the file of --cluster-cert; without that flag, check the clock: the node renews the certificate ten days before it expires", v.CertificateExpiry)
	if v.MeanAppend >= slowAppend {
		found = append(found, health.Warning("fsync", "use a local SSD with power-loss protection that no other busy program uses", "an append to the log takes %s on average", v.MeanAppend.Round(time.Microsecond)))
	}
	for _, peer := range v.Uncertified {
		found = append(found, health.Warning("certificate", "give that node a --cluster-cert before --cluster-ca-only is set: it would be rejected",
			"no valid certificate of --cluster-ca was seen from %s", peer))
	}
	expiry("the HTTP certificate", "renew the file of --tls-cert", v.httpCertificate)
	if v.openFiles > v.maxFiles/10*8 {
		found = append(found, health.Warning("open-files", "raise the limit (LimitNOFILE in the systemd unit), or lower --max-conns", "%d files are open; the limit is %d", v.openFiles, v.maxFiles))
	}
	return found
}
