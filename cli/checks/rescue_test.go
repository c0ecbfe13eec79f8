package checks

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/server/health"
)

func TestRescue_NamesNextStep(t *testing.T) {
	at := time.Unix(1_700_000_000, 0)
	silent := []string{"a", "b", "c", "d", "e"}
	lost := func(found ...survivor) *rescueState {
		return &rescueState{voters: []string{"n1", "n2", "n3", "n4", "n5"}, quorum: health.Quorum{Voters: 5, Up: 1}, found: found, silent: silent}
	}
	status := func(leader string) *clusterstatus.Status {
		return &clusterstatus.Status{Leader: leader, Cluster: "0123456702abcdef"}
	}
	runs := func(id string, term, index uint64) survivor {
		return survivor{id: id, label: id + " (h-" + id + ")", term: term, index: index, voter: true, runs: true, until: at, dir: "/data/" + id}
	}
	apart := lost(runs("n3", 2, 9))
	apart.status, apart.quorum = status(""), health.Quorum{Voters: 5, Up: 2, Apart: []string{"n4"}, Down: []string{"n1", "n2"}}
	hangs := lost(runs("n3", 2, 9))
	hangs.status, hangs.quorum = status(""), health.Quorum{Voters: 5, Up: 1, Apart: []string{"n5"}, Down: []string{"n1", "n2", "n4"}}
	old := &rescueState{status: status("n1"), led: true, voters: []string{"n1", "n3"}, found: []survivor{
		runs("n1", 3, 1), runs("n3", 3, 1), {id: "n2", label: "n2", dir: "/data/n2"},
	}}
	demoted := &rescueState{status: status("s1"), led: true, voters: []string{"s1"}}
	demoted.status.Members = []clusterstatus.Member{{ID: "s1", Voter: true, Demoted: true}, {ID: "s2", Demoted: true}}
	pair := &rescueState{status: status("s1"), led: true, voters: []string{"s1", "s2"}}
	pair.status.Members = []clusterstatus.Member{{ID: "s1", Voter: true}, {ID: "s2", Voter: true}}
	beside := &rescueState{status: status("n1"), led: true, voters: []string{"n1", "n3", "n4"}, found: []survivor{{id: "n2", label: "n2 (this machine)"}}}
	beside.status.FailureTolerance = 1
	unasked := &rescueState{status: status("n1"), led: true, voters: []string{"n1", "n3", "n4"}, silent: []string{"h:2 does not respond"}}
	unasked.status.FailureTolerance = 1
	replaced := lost(runs("n5", 2, 11))
	replaced.blank = []string{"n1", "n2"}
	stopped := runs("n5", 2, 11)
	stopped.runs = false
	for _, c := range []struct {
		name        string
		rescueState *rescueState
		says        []string
		not         string
	}{
		{"the greater index of one term", lost(runs("n5", 2, 11), runs("n3", 2, 9)), []string{
			"3 of 5 voters are down: n1, n2, n4. Writes fail.", "FIRST, try to start 1 of n1, n2, n4", "continue with n5", "after 2023-11-14T22:13:20Z may be lost",
			"cp -a /data/n5 /data/n5-copy-2-11", "holdfast recover --data-dir /data/n5 --confirm n5:2:11", "Stop n3 (h-n3):",
		}, ""},
		{"a survivor on another machine", lost(survivor{id: "n5", label: "n5", term: 3, index: 4}, runs("n3", 2, 9)), []string{"continue with n5", "--data-dir DATA_DIR --confirm n5:3:4"}, ""},
		{"a survivor that does not tell the end of its log", lost(runs("n3", 2, 9), runs("n5", 0, 0)), []string{"n5 may have newer data than the others", "rescue --data-dir DATA_DIR"}, "holdfast recover"},
		{"data that cannot be used", lost(survivor{id: "n3", fault: "bad"}), []string{"n3 cannot be used: bad", "Restore a backup"}, "holdfast recover"},
		{"a network that is cut", apart, []string{"The majority is not lost: 3 of 5 voters are running", "holdfast doctor --addr x"}, "holdfast recover"},
		{"a survivor that hangs", hangs, []string{"3 of 5 voters are down: n1, n2, n4.", "n5 may have newer data", "the other nodes cannot reach it", "Restart it"}, "holdfast recover"},
		{"nobody answers", &rescueState{silent: []string{"h:1 does not respond"}}, []string{"No node with data responds. h:1 does not respond"}, "holdfast recover"},
		{"a recovered cluster", old, []string{"Some nodes are missing: n2.", "the last line of its log says what to do"}, "two clusters"},
		{"a recovered region whose nodes had no votes", demoted, []string{"one at a time", "holdfast cluster promote s2"}, "promote s1"},
		{"two nodes", pair, []string{"Both nodes serve requests", "tolerate no failure"}, "run this again"},
		{"a new cluster beside a survivor", beside, []string{"If it has none of your old sessions", "move their data directories away", "Some nodes are missing: n2 (this machine)"}, "Nothing has to be recovered"},
		{"a node that was asked and is in no cluster", unasked, []string{"Some nodes are missing: h:2 does not respond", "It survives the loss of 1 more node"}, "only voter"},
		{"replaced machines that run", replaced, []string{
			"Running with an empty data directory: n1, n2.", "just not mounted", "Stop n1, n2:",
		}, ""},
		{"only replaced machines run", &rescueState{blank: []string{"n1", "n2"}}, []string{"n1, n2 run with an empty data directory.", "Start the nodes that have data"}, "holdfast recover"},
		{"the best survivor is stopped", lost(stopped, runs("n3", 2, 9)), []string{
			"Stop n3 (h-n3):", "with the HTTP address of n5", "     holdfast rescue --addr HOST:PORT\n",
		}, ""},
		{"the only survivor is stopped", lost(stopped), []string{"try to start n5 (h-n5) and 2 of n1, n2, n3, n4 with"}, ""},
		{"unusable data is no vote", lost(runs("n3", 2, 9), survivor{id: "n5", fault: "bad"}), []string{"start 2 of n1, n2, n4, n5 with"}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := &guide{rescueState: c.rescueState, addrs: []string{"x"}}
			if g.write() {
				t.Error("nothing is left to do")
			}
			said := g.text.String()
			for _, want := range c.says {
				if !strings.Contains(said, want) {
					t.Errorf("%q is not in\n%s", want, said)
				}
			}
			if c.not != "" && strings.Contains(said, c.not) {
				t.Errorf("%q is in\n%s", c.not, said)
			}
		})
	}
}

func TestRescue_SortsSurvivorsByTermThenIndex(t *testing.T) {
	w := &rescueState{found: []survivor{{id: "reader", term: 3, index: 5}, {id: "n1", term: 2, index: 99}, {id: "n2", term: 3, index: 4}, {id: "n3", term: 3, index: 5, voter: true}}}
	w.sort()
	var order []string
	for _, s := range w.found {
		order = append(order, s.id)
	}
	if got := strings.Join(order, " "); got != "n3 reader n2 n1" {
		t.Error(got)
	}
}
