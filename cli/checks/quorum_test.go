package checks

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/health"
)

func TestQuorum_DistinguishesLossElectionAndPartition(t *testing.T) {
	five := func(leader string, down ...string) *clusterstatus.Status {
		s := testkit.ClusterOf(leader)
		for i := range 5 {
			id, state := fmt.Sprintf("n%d", i+1), "follower"
			if slices.Contains(down, id) {
				state = clusterstatus.StateDown
			}
			s.Members = append(s.Members, testkit.MemberIn(id, state))
		}
		return &s
	}
	reader := func(s *clusterstatus.Status) *clusterstatus.Status {
		r := testkit.MemberIn("r1", clusterstatus.StateDown)
		r.Voter = false
		s.Members = append(s.Members, r)
		return s
	}
	replaced := func(s *clusterstatus.Status, ids ...string) *clusterstatus.Status {
		for i, m := range s.Members {
			if slices.Contains(ids, m.ID) {
				s.Members[i] = testkit.MemberIn(m.ID, clusterstatus.StateJoining)
			}
		}
		return s
	}
	starting := replaced(five(""), "n1", "n2", "n4")
	for i := range starting.Members {
		starting.Members[i].AppliedIndex = 9
	}
	open := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer open.Close()
	cutOff := five("", "n1", "n2", "n4")
	cutOff.Members[1].ClusterAddr, cutOff.Members[3].ClusterAddr = open.Addr().String(), testkit.DeadAddr(t)
	for _, c := range []struct {
		name       string
		status     *clusterstatus.Status
		responds   string // the node that responds to this machine over HTTP
		leaderless bool
		lost       bool
		down       string
	}{
		{"three of five are down", five("", "n1", "n2", "n4"), "", true, true, "n1, n2, n4"},
		{"the leader was one of them a moment ago", five("n1", "n1", "n2", "n4"), "", true, true, "n1, n2, n4"},
		{"two of five are down, and no leader yet", five("", "n1", "n2"), "", true, false, "n1, n2"},
		{"all run, and no leader yet", five(""), "", true, false, ""},
		{"the node that was asked reaches its leader only", five("n3", "n1", "n2", "n4"), "", false, false, ""},
		{"they answer this machine", five("", "n1", "n2", "n4"), "n1", true, false, "n2, n4"},
		{"the port of one is open", cutOff, "", true, false, "n1, n4"},
		{"three run with an empty data directory", replaced(five(""), "n1", "n2", "n4"), "n1", true, true, "n1, n2, n4"},
		{"three are starting with their data", starting, "", true, false, ""},
		{"a reader has no vote", reader(five("", "n1", "n2")), "", true, false, "n1, n2"},
	} {
		markApart(t.Context(), c.status, []probed{{id: c.responds, alive: true}, {id: "n3", alive: true}})
		q, leaderless := health.QuorumOf(*c.status)
		if leaderless != c.leaderless || q.Lost() != c.lost || strings.Join(q.Down, ", ") != c.down {
			t.Errorf("%s: %+v, leaderless %t, lost %t", c.name, q, leaderless, q.Lost())
		}
	}
}

// A node with an empty data directory knows its peers by gossip, but not who the voters are.
func TestQuorum_EmptyNodeDoesNotHideLoss(t *testing.T) {
	serve := func(s clusterstatus.Status) string {
		raw := must.Get(json.Marshal(s))(t)
		server := httptest.NewServer(testkit.Pages{NotReady: true, Status: string(raw)})
		t.Cleanup(server.Close)
		return server.URL
	}
	blank, knows := testkit.MemberIn("n1", clusterstatus.StateJoining), testkit.MemberIn("n3", "candidate")
	survivor := serve(testkit.ClusterOf("", blank, testkit.MemberIn("n2", clusterstatus.StateDown), knows))
	blank.Voter, knows.Voter = false, false
	replaced := serve(testkit.ClusterOf("", blank, knows))
	for _, addrs := range [][]string{{replaced, survivor}, {survivor, replaced}} {
		var nodes []probed
		for _, addr := range addrs {
			nodes = append(nodes, probed{addr: addr, alive: true})
		}
		status := must.Get(statusFrom(t.Context(), "hfo_secret", nodes))(t)
		if q, ok := health.QuorumOf(*status); !ok || !q.Lost() || strings.Join(q.Down, ", ") != "n1, n2" || strings.Join(q.Blank, ", ") != "n1" {
			t.Errorf("%d nodes asked: %+v", len(addrs), q)
		}
	}
}

func TestDoctor_NamesPartitionedNodes(t *testing.T) {
	s := testkit.ClusterOf("", testkit.MemberIn("n1", "follower"), testkit.MemberIn("n2", clusterstatus.StateDown), testkit.MemberIn("n3", clusterstatus.StateDown))
	markApart(t.Context(), &s, []probed{{id: "n2", alive: true}})
	found := health.Report(s, nil, time.Now())
	wantFinding(t, found, health.Bad, "leader", "this machine can reach n2, but the other nodes cannot")
	for _, f := range found {
		if strings.Contains(f.Remedy, "cluster remove") {
			t.Errorf("a command that needs a leader: %+v", f)
		}
	}
}
