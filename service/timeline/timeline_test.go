package timeline

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/session"
)

// scene is a cluster whose status a test changes between observations.
type scene struct {
	t      *testing.T
	now    time.Time
	status clusterstatus.Status
	last   Election
	audit  []session.AuditEntry
	record record
}

// clock returns the time as a member reports it.
func (s *scene) clock() string { return s.now.Format(time.RFC3339) }

func newScene(t *testing.T) *scene {
	s := &scene{t: t, now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
	s.status = clusterstatus.Status{Cluster: "c1", FailureTolerance: 1}
	for _, id := range []string{"n1", "n2", "n3"} {
		s.status.Members = append(s.status.Members, clusterstatus.Member{
			ID: id, Voter: true, State: "follower", Version: "1.0.0", Configured: true, ClusterKeys: []string{"k1"},
		})
		s.start(id)
	}
	s.elect("n1", Election{})
	s.pass(10 * time.Minute)
	return s
}

func (s *scene) member(id string) *clusterstatus.Member {
	for i := range s.status.Members {
		if s.status.Members[i].ID == id {
			return &s.status.Members[i]
		}
	}
	s.t.Fatalf("there is no %s", id)
	return nil
}

func (s *scene) stop(id string) {
	m := s.member(id)
	m.State = clusterstatus.StateDown
	s.status.FailureTolerance--
}

func (s *scene) start(id string) {
	m := s.member(id)
	if m.State == clusterstatus.StateDown {
		s.status.FailureTolerance++
	}
	m.State, m.Started = "follower", s.clock()
}

func (s *scene) elect(id string, e Election) {
	e.Term, e.At = s.last.Term+1, s.now
	s.status.Leader, s.last = id, e
}

// pass lets time pass, with an observation every two seconds. After 20 s, it leaves out most of them, to save time.
func (s *scene) pass(d time.Duration) {
	end, step := s.now.Add(d), 2*time.Second
	for i := 0; s.now.Before(end); i++ {
		if i >= 10 {
			step = 10 * time.Minute
		}
		s.now = s.now.Add(min(step, end.Sub(s.now)))
		s.record.observe(&Observation{At: s.now, Status: s.status, Election: s.last, Audit: s.audit})
	}
}

// story returns the events of the last hours as "15:04:05 level text (by)", the oldest first.
func (s *scene) story(hours int) []string {
	page := s.record.page(s.now.Add(-time.Duration(hours)*time.Hour).UnixMilli(), 1000)
	var lines []string
	for _, v := range page.Events {
		line := fmt.Sprintf("%s %s %s", v.At.Std().Format("15:04:05"), v.Level, v.Text)
		if v.By != "" {
			line += " (" + v.By + ")"
		}
		lines = append([]string{line}, lines...)
	}
	return lines
}

func (s *scene) want(hours int, lines ...string) {
	s.t.Helper()
	if diff := cmp.Diff(lines, s.story(hours)); diff != "" {
		s.t.Error(diff)
	}
}

const formed = "12:00:00 info The cluster was formed, with n1 as its first leader."

func TestTimeline_ReportsKilledLeader(t *testing.T) {
	s := newScene(t)
	s.now = s.now.Add(600 * time.Millisecond)
	s.stop("n1")
	s.elect("n2", Election{Former: "n1", Pause: 600 * time.Millisecond})
	s.pass(6 * time.Second)
	s.want(24, formed,
		"12:10:00 warn n1 isn't responding. If another voter fails, writes will fail.",
		"12:10:00 warn n2 took over from n1, which stopped responding. Writes paused for 0.6 s.")
	s.start("n1")
	s.pass(time.Minute)
	s.want(24, formed,
		"12:10:00 warn n1 stopped unexpectedly, and was back after 8.6 s.",
		"12:10:00 warn n2 took over from n1, which stopped responding. Writes paused for 0.6 s.")
}

func TestTimeline_DatesLostMajorityFromItsStart(t *testing.T) {
	s := newScene(t)
	s.stop("n2")
	s.stop("n3")
	s.now = s.now.Add(9 * time.Second)
	s.start("n2")
	s.elect("n1", Election{Former: "n1", Pause: 9 * time.Second})
	s.pass(4 * time.Second)
	s.start("n3")
	s.pass(time.Minute)
	s.stop("n2")
	s.pass(6 * time.Second)
	s.want(24, formed,
		"12:10:00 warn n2 stopped unexpectedly, and was back after 11 s.",
		"12:10:00 warn n3 stopped unexpectedly, and was back after 15 s.",
		"12:10:09 fail n1 lost contact with the majority, and is the leader again. Writes paused for 9.0 s.",
		"12:11:15 warn n2 isn't responding. If another voter fails, writes will fail.")
}

func TestTimeline_RollingUpgradeIsNotFailure(t *testing.T) {
	s := newScene(t)
	s.audit = []session.AuditEntry{{Time: session.FromStd(s.now), Action: "node.drain", Target: "n3", Key: "ops", UserID: "ada@example.com"}}
	s.member("n3").State = clusterstatus.StateDraining
	s.pass(4 * time.Second)
	s.stop("n3")
	s.pass(4 * time.Second)
	s.want(24, formed, "12:10:06 info n3 was stopped. (ada@example.com)")
	s.start("n3")
	s.member("n3").Version = "1.1.0"
	s.pass(2 * time.Minute)

	s.elect("n2", Election{Former: "n1", HandedOver: true, Pause: 12 * time.Millisecond})
	s.stop("n1")
	s.pass(4 * time.Second)
	s.start("n1")
	s.member("n1").Version = "1.1.0"
	s.pass(time.Minute)
	s.want(24, formed,
		"12:10:06 info n3 now runs 1.1.0 (was 1.0.0). It was down for 4.0 s. (ada@example.com)",
		"12:12:08 info n1 transferred leadership to n2. Writes paused for 12 ms.",
		"12:12:10 info n1 now runs 1.1.0 (was 1.0.0). It was down for 4.0 s.")
}

func TestTimeline_ReportsFullOutageOnce(t *testing.T) {
	s := newScene(t)
	s.now = s.now.Add(5 * time.Minute)
	for _, id := range []string{"n1", "n2", "n3"} {
		s.stop(id)
	}
	s.start("n2")
	s.start("n3")
	s.elect("n2", Election{Pause: 5 * time.Minute})
	s.pass(8 * time.Second)
	s.start("n1")
	s.pass(2 * time.Second)
	want := []string{formed, "12:15:00 fail The cluster restarted after all nodes were down. Writes paused for 5 min."}
	s.want(24, want...)
	s.stop("n3")
	s.pass(6 * time.Second)
	s.want(24, append(want, "12:15:12 warn n3 isn't responding. If another voter fails, writes will fail.")...)
}

func TestTimeline_StartOfOnlyNodeIsNotFailure(t *testing.T) {
	s := newScene(t)
	s.status.Members, s.record = s.status.Members[:1], record{} // as holdfast init leaves it
	for restarts := range 2 {
		s.start("n1")
		s.elect("n1", Election{Pause: 20 * time.Second})
		s.pass(time.Minute)
		if got := s.record.page(0, 10).Elections; got != restarts {
			t.Errorf("got %d elections after %d restarts", got, restarts)
		}
	}
	s.want(24, "12:10:00 info n1 started.", "12:11:00 info n1 restarted. Writes paused for at most 20 s.")
}

func TestTimeline_LongOutageHasStartAndEnd(t *testing.T) {
	s := newScene(t)
	s.stop("n3")
	s.pass(5 * time.Minute)
	s.start("n3")
	s.pass(10 * time.Second)
	s.want(24, formed, "12:10:02 warn n3 stopped unexpectedly, and was back after 5 min.", "12:15:02 info n3 is back after 5 min.")
	s.stop("n2")
	s.pass(30 * time.Hour)
	s.want(1, "12:15:12 warn n2 isn't responding. If another voter fails, writes will fail.")
}

func TestTimeline_ReportsMemberChanges(t *testing.T) {
	s := newScene(t)
	for _, c := range []struct {
		name   string
		change func()
		want   string
	}{
		{"a single answer is missing", func() {
			s.stop("n3")
			s.pass(2 * time.Second)
			s.member("n3").State = "follower"
			s.status.FailureTolerance++
		}, ""},
		{"a fast restart", func() { s.start("n3") }, "info n3 started again."},
		{"a full disk", func() { s.member("n1").DiskLow = true }, "warn The disk of n1 is nearly full. The node rejects writes that need disk space."},
		{"a deleted data directory", func() { s.member("n1").StorageLost = "raft.db is gone" }, "warn The data directory of n1 is gone or read-only."},
		{"space on the disk", func() { s.member("n1").DiskLow = false }, "info The disk of n1 has enough free space again."},
		{"a demotion", func() { s.member("n3").Voter, s.member("n3").Demoted = false, true }, "info n3 is no longer a voter."},
		{"a promotion", func() { s.member("n3").Voter, s.member("n3").Demoted = true, false }, "info n3 became a voter."},
		{"a new node", func() {
			s.status.Members = append(s.status.Members, clusterstatus.Member{ID: "n4", State: "follower", Started: "x", Version: "1.0.0", Configured: true, ClusterKeys: []string{"k1"}})
		}, "info n4 joined the cluster."},
		{"a node that only gossip knows", func() {
			s.status.Members = append(s.status.Members, clusterstatus.Member{ID: "n5", State: clusterstatus.StateJoining})
		}, ""},
		{"a removal", func() { s.status.Members = s.status.Members[:3] }, "info n4 was removed from the cluster."},
		{"a new cluster key on one node", func() { s.member("n1").ClusterKeys = []string{"k2", "k1"} }, ""},
		{"a new cluster key", func() {
			s.member("n2").ClusterKeys, s.member("n3").ClusterKeys = []string{"k2", "k1"}, []string{"k2", "k1"}
		}, "info All nodes use a new cluster key."},
		{"the end of the old cluster key", func() {
			for _, id := range []string{"n1", "n2", "n3"} {
				s.member(id).ClusterKeys = []string{"k2"}
			}
		}, "info The old cluster key is no longer accepted."},
		{"a restore", func() { s.status.Cluster = "c2" }, "info A backup was restored."},
		{"a directory for backups", func() { s.member("n1").Archive = &clusterstatus.Archive{} }, ""},
		{"a backup", func() { s.member("n1").Archive = &clusterstatus.Archive{At: s.clock(), Bytes: 12 << 20} }, "info n1 saved a backup (12 MiB)."},
		{"a failed archive", func() { s.member("n1").Archive.Failures++ }, "warn n1 failed to save a backup. Its log has the reason."},
		{"a backup of another node", func() { s.member("n2").Archive = &clusterstatus.Archive{At: "2026-03-01T11:59:00Z"} }, ""},
		{"a leader without a majority", func() { s.elect("n1", Election{Former: "n1", Pause: 12 * time.Second}) }, "fail n1 lost contact with the majority, and is the leader again. Writes paused for 12 s."},
	} {
		before := len(s.record.Events)
		c.change()
		s.pass(10 * time.Second)
		var got []string
		for _, e := range s.record.Events[before:] {
			got = append(got, string(e.level())+" "+e.text())
		}
		if text := strings.Join(got, "; "); text != c.want {
			t.Errorf("%s: %q, want %q", c.name, text, c.want)
		}
	}
}

func TestTimeline_CombinesRepeatedEvents(t *testing.T) {
	s := newScene(t)
	for range 500 {
		s.stop("n3")
		s.pass(6 * time.Second)
		s.start("n3")
		s.pass(6 * time.Second)
	}
	for i := range 40 {
		s.elect(fmt.Sprint("n", 1+i%2), Election{Former: fmt.Sprint("n", 2-i%2), Pause: time.Duration(i) * 10 * time.Millisecond})
		s.pass(2 * time.Second)
	}
	s.want(24, formed,
		"12:10:02 warn n3 stopped unexpectedly, and was back after 6.0 s.",
		"12:10:14 warn n3 stopped unexpectedly, and was back after 6.0 s.",
		"12:10:26 warn n3 stopped unexpectedly, and was back after 6.0 s.",
		"12:10:38 warn n3 stopped unexpectedly, and was back after 6.0 s.",
		"13:49:56 warn n3 was down 496 times.",
		"13:50:00 warn n1 took over from n2, which stopped responding. Writes paused for 0 ms.",
		"13:50:02 warn n2 took over from n1, which stopped responding. Writes paused for 10 ms.",
		"13:50:04 warn n1 took over from n2, which stopped responding. Writes paused for 20 ms.",
		"13:50:06 warn n2 took over from n1, which stopped responding. Writes paused for 30 ms.",
		"13:51:18 warn The leader changed 36 times, and is now n2. Writes paused for at most 0.4 s each time.")
	if page := s.record.page(0, 1); page.Elections != 40 || page.LongestPauseMS != 390 || len(page.Events) != 1 {
		t.Errorf("%+v", page)
	}
}

func TestTimeline_CombinesBackupsByDay(t *testing.T) {
	s := newScene(t)
	archive := new(clusterstatus.Archive)
	s.member("n2").Archive = archive
	s.pass(time.Minute)
	for i := range 16 {
		archive.At, archive.Bytes = s.clock(), int64(i+1)<<20
		s.pass(time.Hour)
	}
	for range 30 {
		archive.Failures++
		s.pass(time.Minute)
	}
	s.want(24, formed,
		"23:11:02 info n2 saved 12 backups; the latest is 12 MiB.",
		"03:11:02 info n2 saved 4 backups; the latest is 16 MiB.",
		"04:40:02 warn n2 failed 30 times to save a backup. Its log has the reason.")
}

func TestTimeline_ReportsFirstBackupsOfNewCluster(t *testing.T) {
	s := newScene(t)
	s.record = record{}
	s.elect("n1", Election{})
	s.member("n2").Archive = &clusterstatus.Archive{Failures: 1}
	s.member("n3").Archive = &clusterstatus.Archive{At: s.clock(), Bytes: 1 << 20}
	s.pass(time.Minute)
	s.want(1,
		"12:10:00 info The cluster was formed, with n1 as its first leader.",
		"12:10:02 warn n2 failed to save a backup. Its log has the reason.",
		"12:10:02 info n3 saved a backup (1.0 MiB).")
}

func TestTimeline_StartsAtUpgrade(t *testing.T) {
	s := newScene(t)
	s.record = record{}
	s.member("n2").Archive = &clusterstatus.Archive{Failures: 5, At: s.clock()}
	s.pass(time.Minute)
	if got := s.record.page(0, 10).CompleteSince.Std().Format("15:04:05"); got != "12:10:02" {
		t.Errorf("complete since %s", got)
	}
	s.want(1, formed)
}

// A new cluster can store events some seconds after its formation.
func TestTimeline_ReportsLeaderKilledBeforeFirstRecord(t *testing.T) {
	s := newScene(t)
	s.record = record{}
	s.stop("n1")
	s.elect("n2", Election{Former: "n1", Pause: 600 * time.Millisecond})
	s.pass(6 * time.Second)
	s.want(1,
		"12:09:59 warn n1 isn't responding. If another voter fails, writes will fail.",
		"12:10:00 warn n2 took over from n1, which stopped responding. Writes paused for 0.6 s.")
}

func TestTimeline_ManualBackupNamesRequester(t *testing.T) {
	s := newScene(t)
	archive := new(clusterstatus.Archive)
	s.member("n2").Archive = archive
	s.pass(time.Hour)
	save := func() {
		archive.At, archive.Bytes = s.clock(), archive.Bytes+1<<20
		s.pass(time.Minute)
	}
	ask := func(id int, reason session.Code) {
		request := fmt.Sprint(id)
		s.audit = append(s.audit, session.AuditEntry{ID: session.AuditID(2 * id), Time: session.FromStd(s.now), Action: "archive.create", Key: "ops", Node: "n2", RequestID: request})
		if reason != "" {
			s.audit = append(s.audit, session.AuditEntry{ID: session.AuditID(2*id + 1), Time: session.FromStd(s.now), Action: "archive.create", Key: "ops", RequestID: request, Failure: reason})
		}
	}
	save()
	save()
	ask(1, "")
	s.member("n1").Archive = &clusterstatus.Archive{Failures: 1} // a scheduled one that fails at the same time
	save()
	save()
	ask(2, session.CodeChangeRefused) // the node was writing one
	save()
	s.want(1,
		"13:11:02 info n2 saved 2 backups; the latest is 2.0 MiB.",
		"13:12:02 warn n1 failed to save a backup. Its log has the reason.",
		"13:12:02 info n2 saved a backup (3.0 MiB). (ops)",
		"13:14:02 info n2 saved 2 backups; the latest is 5.0 MiB.")
}

func TestTimeline_OmitsRejectedDownload(t *testing.T) {
	s := newScene(t)
	s.pass(time.Hour)
	rejected := session.AuditEntry{ID: 1, Time: session.FromStd(s.now), Action: "snapshot.save", Node: "n1", Key: "ops", RequestID: "r"}
	reason := rejected
	reason.ID, reason.Failure = 2, session.CodeOverloaded
	s.audit = []session.AuditEntry{rejected, reason}
	s.pass(time.Minute)
	s.want(1)
}

func TestTimeline_NamesActorFromAuditTrail(t *testing.T) {
	s := newScene(t)
	s.pass(time.Hour)
	at := session.FromStd(s.now)
	s.audit = []session.AuditEntry{
		{ID: 1, Time: at, Action: "leadership.transfer", Target: "n2", Key: "ops"},
		{ID: 2, Time: at, Action: "session.end", Target: "x", Key: "ops"},
		{ID: 3, Time: at, Action: "snapshot.save", Node: "n1", Key: "ops", UserID: "ada@example.com"},
		{ID: 4, Time: at, Action: "snapshot.restore", Key: "ops"},
		{ID: 5, Time: at, Action: "snapshot.restore", Key: "ops", Failure: session.CodeInvalidRequest},
		{ID: 6, Time: at, Action: "node.remove", Target: "n9", Key: "ops"},
		{ID: 7, Time: at, Action: "archive.create", Target: "n3", Key: "ops"},
	}
	s.member("n3").Archive = &clusterstatus.Archive{At: s.clock(), Bytes: 1 << 20}
	s.elect("n2", Election{Former: "n1", HandedOver: true, Pause: 9 * time.Millisecond})
	s.pass(time.Minute)
	s.elect("n1", Election{Former: "n2", HandedOver: true, Pause: 9 * time.Millisecond})
	s.pass(time.Minute)
	s.want(1,
		"13:10:00 info n1 transferred leadership to n2. Writes paused for 9 ms. (ops)",
		"13:10:00 info A backup was downloaded from n1. (ada@example.com)",
		"13:10:00 warn A backup could not be restored. (ops)",
		"13:10:02 info n3 saved a backup (1.0 MiB). (ops)",
		"13:11:00 info n2 transferred leadership to n1. Writes paused for 9 ms.")
}

func TestTimeline_DrainedNodeStopIsExpected(t *testing.T) {
	s := newScene(t)
	s.pass(time.Hour)
	s.audit = []session.AuditEntry{{ID: 1, Time: session.FromStd(s.now), Action: "node.drain", Target: "n3", Key: "ops"}}
	for range 2 { // the second time, nobody has drained it
		s.stop("n3")
		s.pass(10 * time.Second)
		s.start("n3")
		s.pass(5 * time.Minute)
	}
	s.want(1,
		"13:10:02 info n3 was stopped, and was back after 10 s. (ops)",
		"13:15:12 warn n3 stopped unexpectedly, and was back after 10 s.")
}

func TestTimeline_AutomaticPromotionHasNoActor(t *testing.T) {
	s := newScene(t)
	s.member("n3").Voter = false
	s.pass(time.Hour)
	s.audit = []session.AuditEntry{{Time: session.FromStd(s.now), Action: "node.promote", Target: "n3", Key: "ops"}}
	s.pass(14 * time.Second)
	s.member("n3").Voter = true
	s.pass(2 * time.Second)
	s.want(1, "13:10:16 info n3 became a voter.")
}

func TestTimeline_LimitsSizeAndAge(t *testing.T) {
	s := newScene(t)
	for i := range 700 {
		s.status.Members[2].ID = fmt.Sprint("node-with-a-long-name-", i)
		s.pass(2 * time.Second)
	}
	text, err := s.record.encode()
	if err != nil || len(text) > maxRecordBytes || len(text) < maxRecordBytes/2 {
		t.Errorf("the document has %d bytes: %v", len(text), err)
	}
	if first := s.record.Events[0]; s.record.Since > first.last()+1 || s.record.Since <= s.now.Add(-2*time.Hour).UnixMilli() {
		t.Errorf("it claims to be complete since %s, and the first event is %+v", session.Time(s.record.Since), first)
	}
	s.pass(8 * 24 * time.Hour)
	if len(s.record.Events) != 0 {
		t.Errorf("after eight days there are %d events", len(s.record.Events))
	}
}

func TestSpan_UsesAtMostTwoUnits(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0 ms", 99 * time.Millisecond: "99 ms", 612 * time.Millisecond: "0.6 s", 12 * time.Second: "12 s", time.Minute: "1 min",
		83 * time.Second: "1 min 23 s", time.Hour + 5*time.Minute + 3*time.Second: "1 h 5 min", 25 * time.Hour: "1 day 1 h", 72 * time.Hour: "3 days",
	} {
		if got := span(d.Milliseconds()); got != want {
			t.Errorf("%s is %q, want %q", d, got, want)
		}
	}
}
