package clusterops

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
)

func twoZones() clusterstatus.Status {
	return clusterstatus.Status{Leader: "n1", Members: []clusterstatus.Member{
		{ID: "n1", Zone: "north", Voter: true},
		{ID: "n2", Zone: "north", Voter: true},
		{ID: "n3", Zone: "north", Voter: true},
		{ID: "n4", Zone: "south", Demoted: true},
		{ID: "n5", Zone: "south", Demoted: true},
		{ID: "n6", Zone: "south", Role: "reader"},
	}}
}

func TestMove_PlansPromotionsBeforeDemotions(t *testing.T) {
	for _, c := range []struct {
		zone     string
		change   func(*clusterstatus.Status)
		want     string
		rejected string
	}{
		{zone: "south", want: "promotes n4, promotes n5, transfers leadership to n4, demotes n1, demotes n2, demotes n3"},
		{zone: "south", want: "promotes n5, demotes n2, demotes n3", change: func(s *clusterstatus.Status) {
			s.Leader, s.Members[0].Voter, s.Members[3].Voter = "n4", false, true // a move was interrupted
		}},
		{zone: "north"},
		{zone: "west", rejected: "the zones are north south"},
		{zone: "south", rejected: "set --zone on the nodes", change: func(s *clusterstatus.Status) { s.Members = []clusterstatus.Member{{ID: "n1", Voter: true}} }},
		{zone: "north", rejected: "n3 does not respond", change: func(s *clusterstatus.Status) {
			s.Members[2] = clusterstatus.Member{ID: "n3", Voter: true, State: clusterstatus.StateDown} // it would lose its vote
		}},
		{zone: "south", rejected: "no leader", change: func(s *clusterstatus.Status) { s.Leader = "" }},
		{zone: "south", rejected: "are readers", change: func(s *clusterstatus.Status) { s.Members = slices.Delete(s.Members, 3, 5) }},
	} {
		s := twoZones()
		if c.change != nil {
			c.change(&s)
		}
		steps, err := planMove(s, c.zone)
		if c.rejected != "" && (err == nil || !strings.Contains(err.Error(), c.rejected)) || c.rejected == "" && err != nil {
			t.Errorf("to %s: %v, want %q", c.zone, err, c.rejected)
		}
		var got []string
		for _, step := range steps {
			got = append(got, step.Will)
		}
		if text := strings.Join(got, ", "); text != c.want {
			t.Errorf("to %s: %s\nwant %s", c.zone, text, c.want)
		}
	}
}

// The fake node carries out each change. The tests of package cluster show that none of them fails a request.
func TestMove_RunsStepsInOrder(t *testing.T) {
	status, changes := twoZones(), []string(nil)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct{ To string }
		_ = json.NewDecoder(r.Body).Decode(&body) // only a transfer has one
		id, verb, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/cluster/nodes/"), "/")
		switch {
		case r.URL.Path == "/cluster/status":
			_ = json.NewEncoder(w).Encode(status)
			return
		case r.URL.Query().Has("dry_run"):
		case body.To != "":
			status.Leader, changes = body.To, append(changes, body.To+" leads")
		default:
			member := &status.Members[slices.IndexFunc(status.Members, func(m clusterstatus.Member) bool { return m.ID == id })]
			member.Voter, changes = verb == "promote", append(changes, verb+" "+id)
		}
		_, _ = io.WriteString(w, `{"changed":true}`)
	}))
	defer node.Close()
	var said strings.Builder
	o := &MoveOptions{Remote: remote.Remote{Addrs: []string{node.URL}, Output: output.Table}, Yes: true}
	err := Move(t.Context(), output.Console{Out: &said, Err: &said}, o, "south")
	want := []string{"promote n4", "promote n5", "n4 leads", "demote n1", "demote n2", "demote n3"}
	if err != nil || !slices.Equal(changes, want) || !strings.HasSuffix(said.String(), "done: all voters are in zone south, and n4 is the leader\n") {
		t.Errorf("%v, the changes are %q:\n%s", err, changes, &said)
	}
}

func TestMove_InterruptSaysHowToContinue(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	o := &MoveOptions{Remote: remote.Remote{Addrs: []string{"127.0.0.1:1"}, Output: output.Table}}
	err := Move(interrupted, output.Console{Out: io.Discard, Err: io.Discard}, o, "south")
	if err == nil || !strings.Contains(err.Error(), "run the same command to continue") {
		t.Errorf("got %v", err)
	}
}
