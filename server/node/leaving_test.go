package node

import (
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

func TestLeaving_ReportsDrainInsteadOfNoLeader(t *testing.T) {
	for name, c := range map[string]struct {
		leader, state string
		leaving       bool
	}{
		"it has left":                {"", clusterstatus.StateDraining, true},
		"it still serves":            {"n2", clusterstatus.StateDraining, false},
		"the cluster has no leader":  {"", "follower", false},
		"another member is draining": {"n2", "follower", false},
	} {
		status := clusterstatus.Status{Leader: c.leader, Members: []clusterstatus.Member{{ID: "n1", State: c.state}, {ID: "n3", State: clusterstatus.StateDraining}}}
		found, ok := leaving(status, "n1")
		if ok != c.leaving || found.Level != clusterstatus.Warn || found.Summary != "n1 is draining and stops soon. Open the console of another node." {
			t.Errorf("%s: %v, %+v", name, ok, found)
		}
	}
}
