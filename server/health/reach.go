package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// Waiting returns why a node that has started is not ready. The status is the one that this node has.
func Waiting(s clusterstatus.Status, id string) []Finding {
	return slices.DeleteFunc(Report(s, nil, time.Now()), func(f Finding) bool {
		waits := f.Level == Bad && (f.Subject == "leader" || f.Subject == MajorityLost)
		return !waits && !(f.Subject == "member" && strings.HasPrefix(f.Text, id+" "))
	})
}

// describeWaiting says what the nodes wait for that are in no cluster yet.
func describeWaiting(s clusterstatus.Status) string {
	return "in no cluster yet: " + describeGroups(group(s, func(m clusterstatus.Member) string {
		_, reason, _ := strings.Cut(m.Detail, "in no cluster yet: ")
		return reason
	}))
}

// describeUnreachable says where and why the other members cannot reach one that is down.
func describeUnreachable(m clusterstatus.Member) string {
	reason := clusterstatus.ReasonSilent
	if _, known, ok := strings.Cut(m.Detail, "does not respond: "); ok {
		reason = strings.TrimPrefix(known, "connect: ")
	}
	return fmt.Sprintf("%s at %s: %s", m.ID, m.ClusterAddr, reason)
}

const (
	openPorts = "open the ports of --cluster-addr (TCP) and --gossip-addr (TCP and UDP) in the firewalls of both machines"
	// Connect is the remedy if a node cannot connect to others.
	Connect = "start any nodes that aren't running; if they are running, " + openPorts + ", or correct the addresses in --join"
	// RestoreSingle is the remedy if a single node has lost its data. With --bootstrap-expect, it would start an empty cluster.
	RestoreSingle = "if this is your only node, stop it, and either mount its disk or restore a backup: holdfast init --restore FILE --sessions all --keys all"
)

// reachRemedy says what to do about the reasons in a text why nodes cannot reach others. A firewall may cause each of the first
// three.
func reachRemedy(text string) string {
	if strings.Contains(text, clusterstatus.ReasonIDTaken) {
		return "if both nodes are running, give the new one its own HOLDFAST_NODE_ID, and restart it"
	}
	var remedies []string
	for _, r := range [][2]string{
		{clusterstatus.ReasonRefused, Connect},
		{clusterstatus.ReasonSilent, Connect},
		{clusterstatus.ReasonNoRoute, Connect},
		{clusterstatus.ReasonOtherKey, "copy the cluster key file of a node that is in the cluster to the one that is not, and restart that one"},
		{clusterstatus.ReasonOtherCluster, "stop that node or move it to another address, and start the real member; give each cluster its own cluster key"},
		{clusterstatus.ReasonUnknownHost, "correct host names that are unknown"},
	} {
		if strings.Contains(text, r[0]) && !slices.Contains(remedies, r[1]) {
			remedies = append(remedies, r[1])
		}
	}
	const findOthers = "start the other nodes, and name their gossip addresses in --join (port 7101, not 7001)"
	switch alone := strings.Contains(text, clusterstatus.ReasonAlone); {
	case alone && remedies == nil:
		return RestoreSingle + "; otherwise " + findOthers + "; for a new cluster, see docs/install.md"
	case alone: // --join may still name nodes that were removed
		remedies = append(remedies, RestoreSingle)
	case remedies == nil:
		return findOthers + "; for a new cluster, set --bootstrap-expect on each to their number"
	}
	return strings.Join(remedies, "; ")
}
