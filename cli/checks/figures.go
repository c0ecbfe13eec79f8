package checks

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
)

// Metrics that `holdfast check` and `doctor` read. Without a key, they know nothing else.
const (
	seriesMembers         = "holdfast_cluster_members"
	seriesTolerance       = "holdfast_cluster_failure_tolerance"
	seriesLag             = "holdfast_cluster_member_lag_entries"
	seriesFresh           = "holdfast_cluster_freshness_age_seconds"
	seriesStorageLost     = "holdfast_storage_lost"
	seriesHTTPCertificate = "holdfast_http_certificate_not_after_timestamp_seconds"
	SeriesCertificate     = "holdfast_cluster_certificate_not_after_timestamp_seconds"
	seriesDiskFree        = "holdfast_disk_free_bytes"
	seriesDiskLow         = "holdfast_disk_low"
	seriesDiskNeeded      = "holdfast_disk_needed_bytes"
	seriesDiskSize        = "holdfast_disk_size_bytes"
)

// judge compares what the nodes say with the limits. The status is nil without a key. Figures that no node reported are left out.
func (l *limits) judge(nodes []probed, status *clusterstatus.Status, now time.Time) (found []health.Finding, printed []string) {
	add := func(level clusterstatus.Level, subject, format string, args ...any) {
		found = append(found, health.Finding{Level: level, Subject: subject, Text: fmt.Sprintf(format, args...)})
	}
	f, all := l.figures(), countNodes(nodes)
	leader, unhealthy := "", []string(nil)
	for _, n := range nodes {
		f.addMetrics(n, now)
		if !n.alive && allMembersAreReady(nodes) {
			unhealthy = append(unhealthy, n.addr+" is no member's address: if its node was removed, take it out of --addr")
		} else if n.problem != "" {
			unhealthy = append(unhealthy, n.problem)
		}
		if n.leads {
			leader = n.addr
		}
		if n.metric(seriesStorageLost) > 0 && status == nil {
			add(health.Bad, "storage", "%s has lost its storage", n.addr)
		}
	}
	var quorum health.Quorum
	if status != nil {
		if members := f.addMembers(status); len(members) >= len(unhealthy) {
			unhealthy, all = members, len(status.Members)
		}
		if warning := health.StorageWarning(*status); warning != "" {
			add(health.Bad, "storage", "%s", warning)
		}
		for _, m := range status.Members {
			for _, f := range m.Findings {
				if f.Level == health.Bad {
					add(health.Bad, f.Subject, "%s reports that %s", m.ID, f.Text)
				}
			}
		}
		leader = status.Leader
		quorum, _ = health.QuorumOf(*status)
	}
	if quorum.Lost() { // without a leader all voters are unhealthy
		unhealthy = quorum.Down
	}
	f[down].add(float64(len(unhealthy)), "the cluster")
	switch level := f[down].level(); {
	case len(unhealthy) == 0:
		add(health.OK, "nodes", "%d %s healthy", all, output.Plural(all, "node"))
	case len(unhealthy) < all && level == health.OK: // fewer than --warn-down
		add(health.OK, "nodes", "%d of %d nodes healthy", all-len(unhealthy), all)
	case len(unhealthy) >= all:
		add(health.Bad, "nodes", "%s", strings.Join(unhealthy, ", "))
	default:
		add(level, "nodes", "%s", strings.Join(unhealthy, ", "))
	}
	// If the failure tolerance is known, it came from the status or the leader, which both cover the whole cluster.
	if members := clusterSize(nodes); f[tolerance].who == "" && (members == 0 || members > all) {
		add(health.OK, "nodes", "any nodes that --addr doesn't list were not checked")
	}
	if leader != "" {
		add(health.OK, "leader", "%s is the leader", leader)
	} else if status != nil {
		add(health.Bad, "leader", "there is no leader")
	}
	printed = []string{fmt.Sprintf("nodes=%d;;;0", all)}
	for i := range f {
		if f[i].who == "" {
			continue
		}
		printed = append(printed, f[i].String())
		if level := f[i].level(); i == tolerance {
			add(level, "tolerance", "survives the loss of %.0f more %s", f[i].value, output.Plural(int(f[i].value), "node"))
		} else if i != down && level != health.OK {
			add(level, f[i].label, f[i].text, f[i].who, f[i].describe(f[i].value))
		}
	}
	if quorum.Lost() { // everything else follows from that
		found = []health.Finding{{Level: health.Bad, Subject: health.MajorityLost, Text: quorum.LostText()}}
	}
	return found, printed
}

// clusterSize returns the number of members according to the nodes' metrics. It returns 0 if --admin-addr hides those.
func clusterSize(nodes []probed) (members int) {
	for _, n := range nodes {
		if said := n.metric(seriesMembers); said > float64(members) {
			members = int(said)
		}
	}
	return members
}

// allMembersAreReady reports whether every member has responded at one of the addresses. A removed node is never ready.
func allMembersAreReady(nodes []probed) bool {
	ready := slices.DeleteFunc(slices.Clone(nodes), func(n probed) bool { return !n.alive || n.problem != "" })
	members := clusterSize(ready)
	return members > 0 && countNodes(ready) >= members
}

// addMembers adds the figures of the members that run, and returns why members are not healthy.
func (f *figures) addMembers(s *clusterstatus.Status) (unhealthy []string) {
	f[tolerance].add(float64(s.FailureTolerance), "the cluster")
	for _, m := range s.Members {
		if !m.Healthy {
			unhealthy = append(unhealthy, m.ID+" "+cmp.Or(m.Detail, "is not healthy"))
		}
		if m.State == clusterstatus.StateDown {
			continue
		}
		f[lag].add(float64(m.Lag), m.ID)
		if m.LastContactMS >= 0 {
			f[fresh].add(float64(m.LastContactMS)/1000, m.ID)
		}
		f[disk].add(math.Floor(float64(m.DiskFreeBytes)*100/float64(m.DiskSizeBytes)), m.ID)
	}
	return unhealthy
}

// addMetrics adds the figures of a node. The leader also knows those of the cluster.
func (f *figures) addMetrics(n probed, now time.Time) {
	if n.leads {
		f[tolerance].add(n.metric(seriesTolerance), "the cluster")
		f[lag].add(n.metric(seriesLag), "a member")
	}
	if age := n.metric(seriesFresh); age >= 0 {
		f[fresh].add(age, n.addr)
	}
	f[disk].add(math.Floor(n.metric(seriesDiskFree)*100/n.metric(seriesDiskSize)), n.addr)
	for name, until := range map[string]float64{
		"the certificate of ": n.tlsUntil, "the HTTP certificate of ": n.metric(seriesHTTPCertificate), "the cluster certificate of ": n.metric(SeriesCertificate),
	} {
		if until > 0 {
			f[certificate].add(until-float64(now.Unix()), name+n.addr)
		}
	}
}
