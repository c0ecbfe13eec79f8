package clusterops

import (
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestStatusChanges_ReportsOnlySignificantChanges(t *testing.T) {
	three := func(change func(*clusterstatus.Status)) clusterstatus.Status {
		s := testkit.ClusterOf("n1", testkit.MemberIn("n1", "leader"), testkit.MemberIn("n2", "follower"), testkit.MemberIn("n3", "follower"))
		if change != nil {
			change(&s)
		}
		return s
	}
	for _, c := range []struct {
		name   string
		change func(*clusterstatus.Status)
		want   []string
	}{
		{"figures", func(s *clusterstatus.Status) {
			s.Members[1].AppliedIndex, s.Members[1].Lag, s.Members[1].LastContactMS, s.Members[1].StateHash = 9, 3, 70, "9:1"
		}, nil},
		{"a failover", func(s *clusterstatus.Status) {
			s.Leader, s.Term = "n2", 8
			s.Members[0], s.Members[1] = testkit.MemberIn("n1", clusterstatus.StateDown), testkit.MemberIn("n2", "leader")
			s.Healthy, s.FailureTolerance = false, 0
		}, []string{"leader n2 (was n1), term 8", "n1 is down (was leader): does not respond", "n2 is leader (was follower)", "NOT healthy: n1 is down; run holdfast doctor"}},
		{"an election that changed nothing", func(s *clusterstatus.Status) { s.Term = 9 }, []string{"term 9 (was 7), the leader is still n1"}},
		{"a node joins", func(s *clusterstatus.Status) {
			n4 := testkit.MemberIn("n4", "follower")
			n4.Voter = false
			s.Members = append(s.Members, n4)
		}, []string{"n4 is new: follower, non-voter"}},
		{"a node leaves, another is upgraded", func(s *clusterstatus.Status) {
			s.Members = s.Members[:2]
			s.Members[1].Version = "v2"
		}, []string{"n2 has version v2 (was v1)", "n3 is no longer a member"}},
		{"a vote", func(s *clusterstatus.Status) { s.Members[2].Voter = false }, []string{"n3 is no longer a voter"}},
		{"a demotion", func(s *clusterstatus.Status) { s.Members[2].Voter, s.Members[2].Demoted = false, true }, []string{"n3 is no longer a voter", "n3 was demoted by an operator"}},
		{"a zone and a level", func(s *clusterstatus.Status) { s.FeatureLevel, s.Members[2].Zone = 2, "b" }, []string{"feature level 2 (was 0)", "n3 has zone b (was none)"}},
		{"not healthy", func(s *clusterstatus.Status) { s.Members[2].Healthy, s.Members[2].Detail = false, "12 entries behind" }, []string{"n3 is not healthy: 12 entries behind", "NOT healthy: n3 is not healthy; run holdfast doctor"}},
		{"keys", func(s *clusterstatus.Status) { s.Members[2].KeysDigest = "x" }, []string{"NOT healthy: the nodes' keys files differ; run holdfast doctor"}},
		{"another cluster", func(s *clusterstatus.Status) { s.Cluster = "00000000000000bb" }, []string{"the cluster is 00000000000000bb (was 00000000000000aa): a restored backup, or another cluster"}},
		{"a name that moves the cursor", func(s *clusterstatus.Status) { s.Members[2].ID = "\x1b[2J" }, []string{`"\x1b[2J" is new: follower`, "n3 is no longer a member"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := statusChanges(three(nil), three(c.change)); !slices.Equal(got, c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

func TestStatusPoller_PrefersNodeThatKnowsLeader(t *testing.T) {
	cutOff, well := &testkit.StatusPage{}, &testkit.StatusPage{}
	one, two := httptest.NewServer(cutOff), httptest.NewServer(well)
	defer one.Close()
	defer two.Close()
	cutOff.Set(testkit.ClusterOf("", testkit.MemberIn("n1", "candidate"), testkit.MemberIn("n2", clusterstatus.StateDown)))
	well.Set(testkit.ClusterOf("n2", testkit.MemberIn("n1", clusterstatus.StateDown), testkit.MemberIn("n2", "leader")))
	w := &statusPoller{given: []string{one.URL, two.URL}}
	if err := w.poll(t.Context(), "k"); err != nil || w.from != two.URL || w.status.Leader != "n2" {
		t.Errorf("%v, from %s: %+v", err, w.from, w.status)
	}
	if status, err := Status(t.Context(), &remote.Remote{Addrs: w.given, Key: "k"}); err != nil || status.Leader != "n2" {
		t.Errorf("%v, a single question: %+v", err, status)
	}
	well.Break()
	if err := w.poll(t.Context(), "k"); err != nil || w.from != one.URL || w.status.Leader != "" {
		t.Errorf("%v, from %s: %+v", err, w.from, w.status)
	}
}
