package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session/duration"
)

// FreeDisk is the remedy for a disk that is nearly full.
const FreeDisk = "delete other programs' files and old backups from the data directory's disk, or grow the disk; keep the files in the data directory"

// LittleRoom returns the warning for a node that has less free space than room.Figures.Needed.
func LittleRoom(free, needed int64) Finding {
	return Warning("disk", FreeDisk, "%d MiB are free, but catching up, backups, and compaction may need %d MiB", free>>20, needed>>20+1)
}

// diskSmall is the free space on a member's disk, in percent, below which it is reported.
const diskSmall = 15

// membersFound judges each member by itself. It includes what the members have found in themselves, such as certificates that
// expire. Without a leader all members are unhealthy, which says nothing about them.
func membersFound(s clusterstatus.Status) (found []Finding) {
	enough := true
	slowLeader := slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.ID == s.Leader && m.Slow != "" })
	for _, m := range s.Members {
		for _, f := range m.Findings {
			f.Text = m.ID + " reports that " + f.Text
			found = append(found, f)
		}
		switch {
		case m.Healthy, !isLed(s), m.StorageLost != "": // storageFound reports the latter
		case m.Detail == clusterstatus.DetailStopped:
			found = append(found, Failure("member", "start it again, or run holdfast cluster remove "+output.ShellQuote(m.ID)+" if it's gone for good; if it doesn't come back, its log says why: "+
				CommandsFor(RuntimeOf(s), m.ID).Log, "%s is down. %s", m.ID, describeUnreachable(m)))
		case m.Detail == clusterstatus.DetailRemoved:
			found = append(found, Warning("member", "disable its service; to add it again, empty its data directory first", "%s %s", m.ID, m.Detail))
		case m.State == clusterstatus.StateDown:
			port := m.ClusterAddr[strings.LastIndex(m.ClusterAddr, ":")+1:]
			found = append(found, Failure("member", "start it with its data; if a node with another ID has replaced it, run holdfast cluster remove "+
				output.ShellQuote(m.ID)+"; if it is running, open TCP port "+port+" to it in the firewalls; if it stops again, its log says why: "+
				CommandsFor(RuntimeOf(s), m.ID).Log+"; if its disk is lost, start an empty node with the same ID",
				"%s is down. %s", m.ID, describeUnreachable(m)))
		case m.Slow != "" && m.ID == s.Leader:
			found = append(found, Failure("member", "run holdfast cluster transfer-leadership; then "+clusterstatus.SlowRemedy(m.Slow), "the leader %s %s", m.ID, m.Detail))
		case m.Slow != "":
			found = append(found, Warning("member", clusterstatus.SlowRemedy(m.Slow), "%s %s", m.ID, m.Detail))
		case slowLeader: // it makes its followers stale
		default:
			found = append(found, Warning("member", "if this persists, read its log: "+CommandsFor(m.Runtime, m.ID).Log, "%s is not healthy: %s", m.ID, cmp.Or(m.Detail, "reason unknown")))
		}
		if free := m.DiskFreeBytes * 100 / max(1, m.DiskSizeBytes); m.DiskLow {
			enough = false
			found = append(found, Failure("disk", FreeDisk, "the disk of %s is nearly full: it rejects logins and updates", m.ID))
		} else if slices.ContainsFunc(m.Findings, func(f Finding) bool { return f.Subject == "disk" }) {
			enough = false
		} else if m.DiskSizeBytes > 0 && free < diskSmall {
			enough = false
			found = append(found, Warning("disk", FreeDisk, "the disk of %s is %d %% free", m.ID, free))
		}
	}
	if enough && slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.DiskSizeBytes > 0 }) {
		found = append(found, Well("disk", "all members that report their disks have enough free space"))
	}
	return found
}

// votersFound checks what the cluster survives. The loss of any one zone should leave a majority of the voters, unless an operator
// has taken the votes of a region to have all voters in another.
func votersFound(s clusterstatus.Status) []Finding {
	zones, voters, demoted := make(map[string]int), 0, false
	for _, m := range s.Members {
		demoted = demoted || m.Demoted
		if m.Voter {
			voters++
			zones[m.Zone]++
		}
	}
	found := []Finding{Well("tolerance", "survives the loss of %d more %s", s.FailureTolerance, output.Plural(s.FailureTolerance, "node"))}
	if len(s.Members) == 1 {
		found[0] = Warning("tolerance", "if that's intended, keep backups on another disk; to survive a failure, grow to three nodes", "this is a single node, so requests fail while it's down")
	} else if s.FailureTolerance == 0 {
		found[0] = Warning("tolerance", "start the nodes that are down, remove those that were replaced, or add voters: three voters survive the loss of one, five the loss of two", "the loss of one more voter stops all writes")
	}
	if voters > 0 && voters%2 == 0 {
		found = append(found, Warning("voters", "remove a voter that was replaced; otherwise add or demote one voter (holdfast cluster demote): an even number tolerates no more failures than one voter fewer", "there are %d voters, an even number", voters))
	}
	if demoted || voters < 3 || zones[""] == voters {
		return found
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		n := zones[zone]
		if voters-n < voters/2+1 {
			return append(found, Warning("zones", "spread the voters: three voters in three zones survive the loss of one zone", "%d of %d voters are in zone %q: its loss stops all writes", n, voters, zone))
		}
	}
	if zones[""] > 0 || slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.Voter && !m.Healthy }) {
		return found // such a voter may be in any zone, or missing from the majority
	}
	return append(found, Well("zones", "the loss of any one zone leaves a majority of the %d voters", voters))
}

// group returns the members that respond, by a value. It leaves out members without the value.
func group(s clusterstatus.Status, of func(clusterstatus.Member) string) map[string][]string {
	groups := make(map[string][]string)
	for _, m := range s.Members {
		if value := of(m); value != "" && m.State != clusterstatus.StateDown {
			groups[value] = append(groups[value], m.ID)
		}
	}
	return groups
}

func describeGroups(groups map[string][]string) string {
	var texts []string
	for _, value := range slices.Sorted(maps.Keys(groups)) {
		texts = append(texts, fmt.Sprintf("%s: %s", strings.Join(groups[value], ", "), value))
	}
	return strings.Join(texts, "; ")
}

// differ reports whether members that respond have different values although they are alike. Empty values do not count.
func differ(s clusterstatus.Status, alike, value func(clusterstatus.Member) string) bool {
	first := make(map[string]string)
	return slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool {
		key, v := alike(m), value(m)
		if v == "" || m.State == clusterstatus.StateDown {
			return false
		}
		first[key] = cmp.Or(first[key], v)
		return first[key] != v
	})
}

// describeAgreement names the members whose states, which don't differ, could be compared: those at the same index as another.
// It returns "" if there are none.
func describeAgreement(s clusterstatus.Status, index func(clusterstatus.Member) string) string {
	var compared []string
	for _, ids := range group(s, index) {
		if len(ids) > 1 {
			compared = append(compared, ids...)
		}
	}
	switch slices.Sort(compared); len(compared) {
	case 0:
		return ""
	case len(s.Members):
		return "the states of all members agree"
	}
	return "the states of " + strings.Join(compared, ", ") + " agree; the others could not be compared"
}

// Differences compares what should be the same on all members.
func Differences(s clusterstatus.Status) (found []Finding) {
	version := func(m clusterstatus.Member) string { return m.Version }
	hash := func(m clusterstatus.Member) string { return m.StateHash }
	index := func(m clusterstatus.Member) string { return strings.Split(m.StateHash, ":")[0] }
	everywhere := func(clusterstatus.Member) string { return "" }
	versions := describeGroups(group(s, version))
	keys := describeGroups(group(s, func(m clusterstatus.Member) string { return strings.Join(m.ClusterKeys, " and ") }))
	alike := "all running nodes"
	if differ(s, everywhere, version) {
		alike = "running nodes of the same release"
	}
	for _, c := range []struct {
		differ  bool
		well    string // empty if there was nothing to compare
		problem Finding
	}{
		{
			differ(s, everywhere, version), fmt.Sprintf("%s; feature level %d", versions, s.FeatureLevel),
			Warning("versions", alignVersions(s), "the nodes run different releases: %s", versions),
		},
		{
			differ(s, everywhere, func(m clusterstatus.Member) string { return cmp.Or(m.KeysDigest, "none") }), "all running nodes have the same keys file",
			Failure("keys-file", "copy one keys file to all nodes, and send SIGHUP to every server: until then some nodes reject keys that others accept", "the nodes' keys files differ"),
		},
		{
			strings.Contains(keys, ";") || strings.Contains(keys, " and "), "all running nodes have the same cluster key",
			Warning("cluster-key", "run holdfast cluster-key rotate to finish the rotation: until then anyone who has the old key can join as a node", "more than one cluster key is valid: %s", keys),
		},
		{ // each release may compute the digest from other flags
			differ(s, version, func(m clusterstatus.Member) string { return m.PolicyDigest }), alike + " have the same flags for sessions and logins",
			Warning("flags", "give all nodes the same flags", "the nodes have different flags for sessions, logins or --max-staleness"),
		},
		{ // at different indexes, different hashes are normal
			differ(s, index, hash), describeAgreement(s, index),
			Failure("state-hash", "restart no node, and keep all data; if a node stops itself because its data differs, its log says what to do", "the states of the members differ: %s", describeGroups(group(s, hash))),
		},
	} {
		if c.differ {
			found = append(found, c.problem)
		} else if c.well != "" {
			found = append(found, Well(c.problem.Subject, "%s", c.well))
		}
	}
	return append(found, Upgrade(s)...)
}

// Differ reports whether Differences has a problem with this subject.
func Differ(s clusterstatus.Status, subject string) bool {
	return slices.ContainsFunc(Differences(s), func(f Finding) bool { return f.Subject == subject && f.Level != OK })
}

// clocksApart is the difference between two clocks that is reported. Nodes whose clocks differ by a minute reject valid login JWTs.
const clocksApart = time.Second

// logClockAhead is the lead of the log's clock that is reported.
const logClockAhead = 5 * time.Second

func clocksFound(s clusterstatus.Status) []Finding {
	found := wallClocksFound(s)
	ahead := time.Duration(s.LogClockAheadMS) * time.Millisecond
	if ahead < logClockAhead {
		return found
	}
	gap := duration.Format(ahead.Round(time.Second))
	return append(slices.DeleteFunc(found, func(f Finding) bool { return f.Level == OK }), Warning("clocks",
		"if the nodes' clocks are right now, restore a backup into a new cluster, or stop all nodes for "+gap+": the log's clock never goes back",
		"the log's clock is %s ahead of most nodes' clocks: the times of events are that much too late, "+
			`and after "log out everywhere", the user's new login JWTs are rejected for that long`, gap))
}

func wallClocksFound(s clusterstatus.Status) []Finding {
	clocks, read := make(map[time.Time]string), 0
	for _, m := range s.Members {
		if at, err := time.Parse(time.RFC3339Nano, m.Clock); err == nil && m.State != clusterstatus.StateDown {
			clocks[at] = m.ID
			read++
		}
	}
	if read < 2 {
		return nil
	}
	times := slices.SortedFunc(maps.Keys(clocks), time.Time.Compare)
	first, last := times[0], times[len(times)-1]
	apart := last.Sub(first).Round(time.Millisecond)
	if apart < clocksApart {
		return []Finding{Well("clocks", "the running members' clocks differ by at most %s", duration.Format(apart))}
	}
	return []Finding{Warning("clocks", "run chronyd or systemd-timesyncd on both: with a wrong clock a node may reject login JWTs; sessions are not affected",
		"the clock of %s is %s ahead of that of %s", clocks[last], duration.Format(apart), clocks[first])}
}
