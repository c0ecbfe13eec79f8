package fault

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestNamed_SelectsPairs(t *testing.T) {
	for names, want := range map[string]int{
		"pairs": 231, "*+*-leader": 132, "disk-120ms-all+stop-leader": 1, "cpu-2-*": 2, "kill-leader,far-all+*": 8,
	} {
		if got := len(must.Get(Named(names))(t)); got != want {
			t.Errorf("%s selects %d faults, want %d", names, got, want)
		}
	}
}

func TestLogins_LongestPause(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		spans    []Span
		from, to time.Duration
	}{
		"no login":                       {nil, 10 * s, 20 * s},
		"a login from before the loss":   {[]Span{{From: 9 * s, To: 12 * s}, {From: 11 * s, To: 18 * s}}, 10 * s, 18 * s},
		"logins during a leader's drain": {[]Span{{From: 10 * s, To: 11 * s}, {From: 12 * s, To: 19 * s}}, 11 * s, 19 * s},
	} {
		if from, to := (&logins{spans: c.spans}).longestPause(10*s, 20*s); from != c.from || to != c.to {
			t.Errorf("%s: the pause is from %v to %v, want %v to %v", name, from, to, c.from, c.to)
		}
	}
}

func TestBlamesOnly_NeedsASlowedNode(t *testing.T) {
	nodes := []*harness.Node{{ID: "n1"}, {ID: "n2"}}
	for healthy, want := range map[[2]bool]bool{{true, false}: true, {true, true}: false, {false, true}: false, {false, false}: false} {
		status := clusterstatus.Status{Members: []clusterstatus.Member{{ID: "n1", Healthy: healthy[0]}, {ID: "n2", Healthy: healthy[1]}}}
		if got := blamesOnly(status, nodes, []int{1}); got != want {
			t.Errorf("n2 is slowed, and the members' health is %v: got %t", healthy, got)
		}
	}
}
