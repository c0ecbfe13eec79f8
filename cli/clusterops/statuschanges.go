package clusterops

import (
	"cmp"
	"fmt"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
)

// changes describes what has changed since w, an earlier poll of the cluster. It leaves out figures that change all the
// time, such as indexes.
func (w *statusPoller) changes(now *statusPoller) []string {
	switch {
	case now.status == nil && w.status == nil && w.silence != "":
		return nil
	case now.status == nil:
		return []string{"no node responds: " + output.Printable(now.silence)}
	case !w.seen:
		return describeCluster(*now.status)
	case w.status == nil:
		return append([]string{fmt.Sprintf("%s responds", now.from)}, describeCluster(*now.status)...)
	}
	changes := statusChanges(*w.status, *now.status)
	if w.from != now.from {
		changes = append([]string{fmt.Sprintf("%s does not respond or knows no leader; now asking %s", w.from, now.from)}, changes...)
	}
	return changes
}

// describeCluster describes a cluster that was not seen before.
func describeCluster(s clusterstatus.Status) []string {
	said := []string{fmt.Sprintf("cluster %s, term %d, leader %s", output.Printable(s.Cluster), s.Term, leaderName(s))}
	for _, m := range s.Members {
		said = append(said, fmt.Sprintf("%s is %s%s%s", output.Printable(m.ID), output.Printable(m.State), withoutVote(m), reason(m)))
	}
	return append(said, health.Verdict(s))
}

func statusChanges(old, now clusterstatus.Status) []string {
	var said []string
	say := func(format string, args ...any) { said = append(said, fmt.Sprintf(format, args...)) }
	if old.Cluster != now.Cluster {
		say("the cluster is %s (was %s): a restored backup, or another cluster", output.Printable(now.Cluster), output.Printable(old.Cluster))
	}
	if old.Leader != now.Leader {
		say("leader %s (was %s), term %d", leaderName(now), leaderName(old), now.Term)
	} else if old.Term != now.Term {
		say("term %d (was %d), the leader is still %s", now.Term, old.Term, leaderName(now))
	}
	if old.FeatureLevel != now.FeatureLevel {
		say("feature level %d (was %d)", now.FeatureLevel, old.FeatureLevel)
	}
	before := make(map[string]clusterstatus.Member, len(old.Members))
	for _, m := range old.Members {
		before[m.ID] = m
	}
	for _, m := range now.Members {
		was, known := before[m.ID]
		delete(before, m.ID)
		if !known {
			say("%s is new: %s%s%s", output.Printable(m.ID), output.Printable(m.State), withoutVote(m), reason(m))
			continue
		}
		said = append(said, memberChanges(was, m)...)
	}
	for _, m := range old.Members { // range over the slice, because the order of a map is random
		if _, gone := before[m.ID]; gone {
			say("%s is no longer a member", output.Printable(m.ID))
		}
	}
	if was, is := health.Verdict(old), health.Verdict(now); was != is {
		say("%s", is)
	}
	return said
}

func memberChanges(was, m clusterstatus.Member) []string {
	var said []string
	say := func(format string, args ...any) {
		said = append(said, output.Printable(m.ID)+" "+fmt.Sprintf(format, args...))
	}
	if was.State != m.State {
		say("is %s (was %s)%s", output.Printable(m.State), output.Printable(was.State), reason(m))
	} else if was.Healthy != m.Healthy {
		say("is %s", map[bool]string{true: "healthy again", false: "not healthy" + reason(m)}[m.Healthy])
	}
	if was.Voter != m.Voter {
		say("%s", map[bool]string{true: "is a voter now", false: "is no longer a voter"}[m.Voter])
	}
	if was.Demoted != m.Demoted {
		say("%s", map[bool]string{true: "was demoted by an operator", false: "is no longer demoted"}[m.Demoted])
	}
	if m.State == clusterstatus.StateDown || was.State == clusterstatus.StateDown && was.Version == "" {
		return said // a node that is down does not report the fields below, so there is nothing to compare
	}
	for _, field := range []struct{ name, was, is string }{
		{"version", was.Version, m.Version},
		{"role", was.Role, m.Role},
		{"zone", was.Zone, m.Zone},
		{"http address", was.HTTPAddr, m.HTTPAddr},
		{"cluster address", was.ClusterAddr, m.ClusterAddr},
	} {
		if field.was != field.is {
			say("has %s %s (was %s)", field.name, output.Printable(cmp.Or(field.is, "none")), output.Printable(cmp.Or(field.was, "none")))
		}
	}
	return said
}

func withoutVote(m clusterstatus.Member) string {
	if m.Voter {
		return ""
	}
	return ", non-voter"
}

func reason(m clusterstatus.Member) string {
	if m.Healthy || m.Detail == "" {
		return ""
	}
	return ": " + output.Printable(m.Detail)
}
