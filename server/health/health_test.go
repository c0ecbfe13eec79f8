package health

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) string { return now.Add(-d).Format(time.RFC3339Nano) }

// healthy returns the status of three members in which nothing is wrong.
func healthy() clusterstatus.Status {
	s := testkit.ClusterOf("n1", testkit.MemberIn("n1", "leader"), testkit.MemberIn("n2", "follower"), testkit.MemberIn("n3", "follower"))
	for i := range s.Members {
		m := &s.Members[i]
		m.Zone, m.StateHash, m.Clock, m.DiskFreeBytes, m.DiskSizeBytes = string(rune('a'+i)), "9:aa", ago(0), 50, 100
		m.KeysDigest, m.ClusterKeys, m.ClusterAddr = "k", []string{"aa"}, m.ID+":7001"
	}
	s.Members[1].Archive = &clusterstatus.Archive{At: ago(time.Hour), ScheduleSeconds: 3600}
	return s
}

func down(m *clusterstatus.Member, reason string) {
	*m = clusterstatus.Member{ID: m.ID, ClusterAddr: m.ClusterAddr, Voter: true, State: clusterstatus.StateDown, Detail: "does not respond" + reason}
}

func lose(members ...*clusterstatus.Member) {
	for _, m := range members {
		m.Healthy, m.StorageLost = false, "raft.db is gone"
	}
}

func joining(m *clusterstatus.Member, reason string) {
	*m = clusterstatus.Member{ID: m.ID, State: clusterstatus.StateJoining, Detail: "is in no cluster yet: " + reason}
}

func TestReport_FindsProblemsWithRemedies(t *testing.T) {
	for _, c := range []struct {
		name    string
		spoil   func(s *clusterstatus.Status, one, two, three *clusterstatus.Member)
		level   clusterstatus.Level
		subject string
		says    string
		remedy  string
	}{
		{"a member is down", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) {
			down(three, ": connect: connection refused")
		}, Bad, "member", "n3 is down. n3 at n3:7001: connection refused", "start it with its data"},
		{"a member was drained", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) {
			down(three, "")
			three.Detail = clusterstatus.DetailStopped
		}, Bad, "member", "n3 is down. n3 at n3:7001: it was drained or stopped", "start it again"},
		{"a member lags", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) {
			three.Healthy, three.Detail = false, "9 entries behind"
		}, Warn, "member", "n3 is not healthy: 9 entries behind", "read its log"},
		{"an election", func(s *clusterstatus.Status, _, _, _ *clusterstatus.Member) { s.Leader = "" }, Bad, "leader", "there is no leader", "for the voters to elect a leader"},
		{"an election on a slow disk", func(s *clusterstatus.Status, _, two, _ *clusterstatus.Member) {
			s.Leader = ""
			two.Findings = []Finding{Warning("member", clusterstatus.SlowRemedy(clusterstatus.SlowDisk), "its disk is slow")}
		}, Bad, "leader", "slow disks delay the election on n2", "I/O credits"},
		{"a lost majority", func(s *clusterstatus.Status, _, two, three *clusterstatus.Member) {
			s.Leader = ""
			down(two, ": connect: connection refused")
			down(three, ": connect: connection refused")
		}, Bad, MajorityLost, "2 of 3 voters are down: n2, n3. Writes fail. n2 at n2:7001: connection refused.", "start 1 of them with their data"},
		{"a firewall", func(s *clusterstatus.Status, _, two, three *clusterstatus.Member) {
			s.Leader = ""
			down(two, "")
			down(three, "")
		}, Bad, MajorityLost, "n3 at n3:7001: no answer", "in the firewalls of both machines"},
		{"a firewall that refuses", func(s *clusterstatus.Status, one, two, three *clusterstatus.Member) {
			s.Leader = ""
			joining(one, "found 1 of 3 nodes; n2:7101: connection refused")
			joining(two, "found 1 of 3 nodes")
			joining(three, "found 1 of 3 nodes")
		}, Bad, "leader", "connection refused", "in the firewalls of both machines"},
		{"a firewall that denies the route", func(s *clusterstatus.Status, one, two, three *clusterstatus.Member) {
			s.Leader = ""
			joining(one, "found 1 of 3 nodes; n2:7101: no route to host")
			joining(two, "found 1 of 3 nodes")
			joining(three, "found 1 of 3 nodes")
		}, Bad, "leader", "no route to host", "in the firewalls of both machines"},
		{"a first start", func(s *clusterstatus.Status, one, two, three *clusterstatus.Member) {
			s.Leader = ""
			joining(one, "found 2 of 3 nodes; n3:7101: has another cluster key")
			joining(two, "found 2 of 3 nodes; n3:7101: has another cluster key")
			joining(three, "found 1 of 3 nodes")
		}, Bad, "leader", "n1, n2: found 2 of 3 nodes; n3:7101: has another cluster key", "copy the cluster key file of a node that is in the cluster"},
		{"lost storage", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) { lose(three) }, Bad, "storage", "the storage is lost: n3: raft.db is gone", "wait a minute"},
		{"lost storage of a majority", func(_ *clusterstatus.Status, _, two, three *clusterstatus.Member) { lose(two, three) }, Bad, "storage", "WILL LOSE SESSIONS", "restart no node"},
		{"lost storage while a member is down", func(_ *clusterstatus.Status, _, two, three *clusterstatus.Member) { lose(two); down(three, "") }, Bad, "storage", "WILL LOSE SESSIONS", "restart no node"},
		{"lost storage of all", func(_ *clusterstatus.Status, one, two, three *clusterstatus.Member) { lose(one, two, three) }, Bad, "storage", "WILL LOSE ALL SESSIONS", "restart no node"},
		{"a read-only disk", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) {
			three.StorageLost = clusterstatus.StorageReadOnly
		}, Bad, "storage", "n3: the file system of the data directory is read-only", "repair the disks"},
		{"nothing may be lost", func(s *clusterstatus.Status, _, _, _ *clusterstatus.Member) { s.FailureTolerance = 0 }, Warn, "tolerance", "one more voter", "add voters"},
		{"two voters", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) { three.Voter = false }, Warn, "voters", "there are 2", "add or demote"},
		{"two versions", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.Version = "v2" }, Warn, "versions", "n1, n3: v1; n2: v2", "upgrade the other nodes"},
		{"states that differ", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.StateHash = "9:bb" }, Bad, "state-hash", "n1, n3: 9:aa; n2: 9:bb", "keep all data"},
		{"keys files that differ", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.KeysDigest = "" }, Bad, "keys-file", "the nodes' keys files differ", "copy one keys file"},
		{"a rotation", func(_ *clusterstatus.Status, one, two, three *clusterstatus.Member) {
			one.ClusterKeys, two.ClusterKeys, three.ClusterKeys = []string{"aa", "bb"}, []string{"aa", "bb"}, []string{"aa", "bb"}
		}, Warn, "cluster-key", "n1, n2, n3: aa and bb", "finish the rotation"},
		{"clocks apart", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.Clock = ago(3 * time.Second) }, Warn, "clocks", "is 3s ahead of that of n2", "chronyd"},
		{"the log's clock", func(s *clusterstatus.Status, _, _, _ *clusterstatus.Member) { s.LogClockAheadMS = 7_200_100 }, Warn, "clocks", "the log's clock is 2h ahead", "stop all nodes for 2h"},
		{"a slow leader", func(_ *clusterstatus.Status, one, _, _ *clusterstatus.Member) { slowDisk(one) }, Bad, "member", "the leader n1 has a slow disk", "transfer-leadership"},
		{"a slow follower", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { slowDisk(two) }, Warn, "member", "n2 has a slow disk", "I/O credits"},
		{"two voters in one zone", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) { three.Zone = "a" }, Warn, "zones", `2 of 3 voters are in zone "a"`, "spread the voters"},
		{"a disk that fills", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) { three.DiskFreeBytes = 10 }, Warn, "disk", "the disk of n3 is 10 % free", "delete other programs' files"},
		{"little room", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) {
			three.DiskFreeBytes, three.Findings = 10, []Finding{LittleRoom(120<<20, 449<<20)}
		}, Warn, "disk", "n3 reports that 120 MiB are free", "delete other programs' files"},
		{"a full disk", func(_ *clusterstatus.Status, _, _, three *clusterstatus.Member) { three.DiskLow = true }, Bad, "disk", "the disk of n3 is nearly full", "delete other programs' files"},
		{"no backup", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.Archive = nil }, Warn, "archives", "no node has a backup", "--snapshot-schedule"},
		{"a late archive", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.Archive.At = ago(3 * time.Hour) }, Warn, "archives", "3h old, on n2", "read the logs"},
		{"a failed archive", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.Archive.Failing = true }, Warn, "archives", "the last backup of n2 failed", "--snapshot-dir"},
		{"a damaged archive", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) { two.Archive.Damaged = true }, Warn, "archives", "on n2, is damaged", "Save now"},
		{"what a member has found", func(_ *clusterstatus.Status, _, two, _ *clusterstatus.Member) {
			two.Findings = []Finding{Warning("reload", "systemctl reload holdfast", "keys.json was changed")}
		}, Warn, "reload", "n2 reports that keys.json was changed", "systemctl reload"},
	} {
		s := healthy()
		c.spoil(&s, &s.Members[0], &s.Members[1], &s.Members[2])
		seen := false
		for _, f := range Report(s, nil, now) {
			seen = seen || f.Level == c.level && f.Subject == c.subject && strings.Contains(f.Text, c.says) && strings.Contains(f.Remedy, c.remedy)
			if f.Level != OK && f.Remedy == "" {
				t.Errorf("%s: no remedy: %+v", c.name, f)
			}
		}
		if !seen {
			t.Errorf("%s is not in %+v", c.name, Report(s, nil, now))
		}
	}
}

func slowDisk(m *clusterstatus.Member) {
	m.Healthy, m.Slow, m.Detail = false, clusterstatus.SlowDisk, "has a slow disk: a write takes at least 4s, and 2ms on n3"
}

func TestReport_BlamesNoFollowerOfASlowLeader(t *testing.T) {
	s := healthy()
	slowDisk(&s.Members[0])
	s.Members[1].Healthy, s.Members[1].Detail = false, "12 entries behind"
	for _, f := range Report(s, nil, now) {
		if f.Level != OK && strings.HasPrefix(f.Text, "n2") {
			t.Errorf("%+v", f)
		}
	}
	if got, want := Verdict(s), "NOT healthy: the leader n1 has a slow disk; run holdfast doctor"; got != want {
		t.Errorf("the verdict is %q, want %q", got, want)
	}
}

func TestReport_HasNoFalseAlarms(t *testing.T) {
	for name, change := range map[string]func(s *clusterstatus.Status, m *clusterstatus.Member){
		"nothing":                     func(*clusterstatus.Status, *clusterstatus.Member) {},
		"a log clock that drifts":     func(s *clusterstatus.Status, _ *clusterstatus.Member) { s.LogClockAheadMS = 900 },
		"hashes of different entries": func(_ *clusterstatus.Status, m *clusterstatus.Member) { m.StateHash = "8:bb" },
		"the first archive": func(s *clusterstatus.Status, _ *clusterstatus.Member) {
			s.Members[1].Archive = &clusterstatus.Archive{Running: true}
		},
		"a weekly archive": func(s *clusterstatus.Status, _ *clusterstatus.Member) {
			s.Members[1].Archive = &clusterstatus.Archive{At: ago(72 * time.Hour), ScheduleSeconds: 604800}
		},
		"votes in one of the two regions": func(s *clusterstatus.Status, _ *clusterstatus.Member) {
			south := testkit.MemberIn("s1", "follower")
			south.Zone, south.Voter, south.Demoted, south.KeysDigest = "south", false, true, "k"
			s.Members[1].Zone, s.Members[2].Zone = "a", "a"
			s.Members = append(s.Members, south)
		},
	} {
		s := healthy()
		change(&s, &s.Members[2])
		for _, f := range Report(s, nil, now) {
			if f.Level != OK || f.Remedy != "" {
				t.Errorf("%s: %+v", name, f)
			}
		}
	}
}

func TestSummary_StatesProblemAndFailureTolerance(t *testing.T) {
	for _, c := range []struct {
		name             string
		change           func(s *clusterstatus.Status, m *clusterstatus.Member)
		summary, verdict string
	}{
		{"healthy", func(*clusterstatus.Status, *clusterstatus.Member) {}, "Healthy. The cluster tolerates one more node failure.", "healthy: survives the loss of 1 more node"},
		{"five voters", func(s *clusterstatus.Status, _ *clusterstatus.Member) { s.FailureTolerance = 2 }, "Healthy. The cluster tolerates 2 more node failures.", "healthy: survives the loss of 2 more nodes"},
		{"one is down", func(s *clusterstatus.Status, m *clusterstatus.Member) { s.FailureTolerance = 0; down(m, "") }, "n3 is down. Losing one more node would stop all writes.", "NOT healthy: n3 is down; run holdfast doctor"},
		{"one lags", func(_ *clusterstatus.Status, m *clusterstatus.Member) {
			m.Healthy, m.Detail = false, "9 entries behind"
		}, "n3 is not healthy. The cluster tolerates one more node failure.", "NOT healthy: n3 is not healthy; run holdfast doctor"},
		{"keys files differ", func(_ *clusterstatus.Status, m *clusterstatus.Member) { m.KeysDigest = "x" }, "The nodes' keys files differ. The cluster tolerates one more node failure.", "NOT healthy: the nodes' keys files differ; run holdfast doctor"},
		{"a certificate expires", func(_ *clusterstatus.Status, m *clusterstatus.Member) {
			m.Findings = []Finding{Expiry("certificate", "its certificate", "renew it", now, now)}
		}, "n3 reports that its certificate expired 0s ago. The cluster tolerates one more node failure.", "NOT healthy: n3 reports that its certificate expired 0s ago; run holdfast doctor"},
		{"an election", func(s *clusterstatus.Status, _ *clusterstatus.Member) { s.Leader = "" }, "No leader. Writes wait until the voters elect one.", "NOT healthy: there is no leader; run holdfast doctor"},
		{"a lost majority", func(s *clusterstatus.Status, m *clusterstatus.Member) {
			s.Leader = ""
			down(m, "")
			down(&s.Members[1], "")
		}, "No leader. Writes fail; 2 of 3 voters are down: n2, n3.", "NOT healthy: 2 of 3 voters are down; run holdfast doctor"},
		{"a single node", func(s *clusterstatus.Status, _ *clusterstatus.Member) {
			s.Members, s.FailureTolerance = s.Members[:1], 0
		}, "Healthy. This is a single node, so losing it stops everything.", "healthy: a single node, so requests fail while it's down"},
		{"a node that waits", func(s *clusterstatus.Status, m *clusterstatus.Member) {
			joining(m, "found 1 of 3 nodes")
			s.Leader, s.Members = "", s.Members[2:]
		}, "This node is not in a cluster yet.", "NOT healthy: in no cluster yet; run holdfast doctor"},
	} {
		s := healthy()
		c.change(&s, &s.Members[2])
		if got := Summary(s, Report(s, nil, now)); got != c.summary {
			t.Errorf("%s: %q, want %q", c.name, got, c.summary)
		}
		if got := Verdict(s); got != c.verdict {
			t.Errorf("%s: %q, want %q", c.name, got, c.verdict)
		}
	}
}

func TestWaiting_ReportsOnlyWhatBlocksReadiness(t *testing.T) {
	s := healthy()
	s.Members[0].KeysDigest, s.Members[2].Healthy, s.Members[2].Detail = "x", false, "9999 entries behind"
	if found := Waiting(s, "n3"); len(found) != 1 || !strings.Contains(found[0].Text, "9999 entries behind") {
		t.Errorf("%+v", found)
	}
	s.Leader = ""
	if found := Waiting(s, "n3"); len(found) != 1 || found[0].Subject != "leader" {
		t.Errorf("%+v", found)
	}
}

func TestDiffer_ComparesPoliciesWithinRelease(t *testing.T) {
	s := healthy()
	s.Members[0].PolicyDigest, s.Members[1].PolicyDigest, s.Members[2].PolicyDigest = "p", "p", "q"
	if !Differ(s, "flags") {
		t.Error("one of three differs")
	}
	s.Members[2].Version = "v2"
	if Differ(s, "flags") {
		t.Error("a later release computes another digest")
	}
}

func TestArchives_NewerBackupOfAnyNodeClearsDamage(t *testing.T) {
	now := time.Now()
	for later, want := range map[time.Duration]clusterstatus.Level{-time.Minute: Warn, 0: Warn, time.Minute: OK} {
		s := clusterstatus.Status{Members: []clusterstatus.Member{
			{ID: "n1", Archive: &clusterstatus.Archive{At: now.Add(later).Format(time.RFC3339)}},
			{ID: "n2", Archive: &clusterstatus.Archive{At: now.Format(time.RFC3339), Damaged: true}},
		}}
		if found := archivesFound(s, now.Add(time.Hour)); Worst(found) != want {
			t.Errorf("a good backup %v later: %+v", later, found)
		}
	}
}

func TestWithSavedBackup_ReplacesOnlyMissingBackup(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		name    string
		archive *clusterstatus.Archive
		saved   time.Time
		want    clusterstatus.Level
	}{
		{"recent", nil, now.Add(-time.Hour), OK},
		{"old", nil, now.Add(-BackupDue - time.Hour), Warn},
		{"never", nil, time.Time{}, Warn},
		{"a schedule is late", &clusterstatus.Archive{ScheduleSeconds: 60}, now, Warn},
		{"a node's backup failed", &clusterstatus.Archive{Failing: true}, now, Warn},
	} {
		s := clusterstatus.Status{Members: []clusterstatus.Member{{ID: "n1", Archive: c.archive}}}
		if found := WithSavedBackup(archivesFound(s, now), s, c.saved, now); Worst(found) != c.want {
			t.Errorf("%s: %+v", c.name, found)
		}
	}
}

func TestReport_PassesOnlyWhatItHasChecked(t *testing.T) {
	for _, c := range []struct {
		subject string
		change  func(m []clusterstatus.Member)
		want    string // the text of the passed check, or "" for none
	}{
		{"state-hash", func([]clusterstatus.Member) {}, "the states of all members agree"},
		{"state-hash", func(m []clusterstatus.Member) { down(&m[2], "") }, "the states of n1, n2 agree; the others could not be compared"},
		{"state-hash", func(m []clusterstatus.Member) { m[1].StateHash, m[2].StateHash = "8:bb", "7:cc" }, ""},
		{"zones", func([]clusterstatus.Member) {}, "the loss of any one zone leaves a majority of the 3 voters"},
		{"zones", func(m []clusterstatus.Member) { down(&m[2], "") }, ""},
		{"zones", func(m []clusterstatus.Member) { m[2].Healthy = false }, ""},
		{"zones", func(m []clusterstatus.Member) { m[2].Zone = "" }, ""},
		{"clocks", func(m []clusterstatus.Member) { down(&m[2], "") }, "the running members' clocks differ by at most 0s"},
		{"clocks", func(m []clusterstatus.Member) { down(&m[1], ""); down(&m[2], "") }, ""},
		{"disk", func(m []clusterstatus.Member) { m[0].DiskSizeBytes, m[1].DiskSizeBytes, m[2].DiskSizeBytes = 0, 0, 0 }, ""},
		{"flags", func(m []clusterstatus.Member) { m[2].Version = "v2" }, "running nodes of the same release have the same flags for sessions and logins"},
	} {
		s, got := healthy(), ""
		c.change(s.Members)
		for _, f := range Report(s, nil, now) {
			if f.Subject == c.subject && f.Level == OK {
				got = f.Text
			}
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.subject, got, c.want)
		}
	}
}
