// Package fault holds the faults that a cluster must tolerate and that need real processes, networks or disks.
// tests/simulate injects all others into simulated clusters.
//
// Each fault is a function that does something to a world.World, such as killing a node, and waits while the fault lasts. It
// registers how to undo the fault, and proves that the fault took effect, for example with the exit of a process. Without such a
// proof the run fails. Row.Inject calls the function, undoes the fault and waits until the cluster is healthy again.
package fault

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/scripts/chaos/world"
)

// Row describes one fault.
type Row struct {
	Name      string // for the -faults flag
	Does      string // description for people
	Needs     world.Means
	Contained bool // requests through nodes that the fault did not hit must not fail
	OneSick   bool // see history.Fault
	Orderly   bool // see history.Fault
	Degree    history.Degree
	Last      *Row // a step that can't be undone, which happens once, at the end of the run
	inject    func(context.Context, *Injection) error
}

// The beginnings of a node's last message when a sync of its disk hangs or fails.
const (
	hangs = "has not finished within"
	fails = "input/output error"
)

// Rows returns all single faults.
func Rows() []Row {
	return append([]Row{
		{Name: "kill-leader", Does: "kill -9 of the leader", Contained: true, OneSick: true, inject: killLeader},
		{Name: "pause-leader", Does: "the leader is paused for 0.1 to 30 s", Contained: true, OneSick: true, inject: pauseLeader},
		{Name: "freeze-follower", Does: "a follower is paused for longer than a rotation's grace period", Contained: true, OneSick: true, inject: freezeFollower},
		{Name: "slow-follower", Does: "a follower runs for only a tenth of the time", Contained: true, OneSick: true, inject: slowFollower},
		{Name: "nod", Does: "each leader is paused repeatedly for about an election timeout", inject: pauseRepeatedly},
		{Name: "crash", Does: "nodes crash at each crash point of their code, one after the other", Needs: world.Hooks, inject: crashEverywhere},
		{Name: "remove-leader", Does: "the leader is removed and replaced", Contained: true, inject: removeLeader},
		{Name: "rolling-restart", Does: "restart of one node after the other with SIGTERM", OneSick: true, Orderly: true, inject: rollingRestart},
		{
			Name: "releases", Does: "all nodes are upgraded from the previous release and rolled back; the last upgrade is finished",
			Needs: world.Release, inject: upgradeAndRollBack, Last: &Row{Name: "finish-upgrade", inject: upgradeAndFinish},
		},

		{Name: "cut-leader", Does: "the leader is isolated", Needs: world.Hosts, Contained: true, OneSick: true, inject: cutLeader},
		{Name: "cut-follower", Does: "a follower is isolated", Needs: world.Hosts, Contained: true, OneSick: true, inject: cutFollower},
		{Name: "cut-region", Does: "the region with a minority of the nodes is cut off", Needs: world.Regions, Contained: true, inject: cutRegion},
		{Name: "move-region", Does: "the votes and the leadership move to the other region and back", Needs: world.Regions, Contained: true, inject: moveRegion},
		{Name: "cut-gossip", Does: "all gossip between nodes is lost", Needs: world.Hosts, Contained: true, inject: cutGossip},
		{Name: "cut-cluster-port", Does: "everything but gossip between nodes is lost", Needs: world.Hosts, inject: cutClusterPort},
		{Name: "loss", Does: "30 % of all packets between nodes are lost", Needs: world.Hosts, inject: lose},
		{Name: "delay", Does: "packets between nodes take 100 ms ± 50 ms", Needs: world.Hosts, inject: delay},

		{Name: "power-cut-leader", Does: "the leader's power is cut", Needs: world.Hosts, Contained: true, OneSick: true, inject: powerCutLeader},
		{Name: "power-cut-all", Does: "the power of all nodes is cut at once", Needs: world.Hosts, inject: powerCutAll},
		{Name: "hang-disk", Does: "all writes to the leader's disk hang", Needs: world.Hosts, inject: breakDisk(hangs, freezeDisk)},
		{Name: "hang-log", Does: "syncs of the leader's log hang", Needs: world.Tracer, inject: breakDisk(hangs, breakSyncs(logFile, "delay_enter=60000000"))},
		{Name: "hang-table", Does: "syncs of the leader's table hang", Needs: world.Tracer, inject: breakDisk(hangs, breakSyncs(tableFile, "delay_enter=60000000"))},
		{Name: "eio-log", Does: "one sync of the leader's log fails with EIO", Needs: world.Tracer, inject: breakDisk(fails, breakSyncs(logFile, "error=EIO:when=1"))},
		{Name: "eio-table", Does: "one sync of the leader's table fails with EIO", Needs: world.Tracer, inject: breakDisk(fails, breakSyncs(tableFile, "error=EIO:when=1"))},
		{Name: "full-disk", Does: "the leader's disk is nearly full", Needs: world.Hosts, OneSick: true, Orderly: true, inject: fillLeader},
		{Name: "full-disks", Does: "all disks are nearly full", Needs: world.Hosts, Orderly: true, inject: fillAll},

		{Name: "overload", Does: "clients send several times more requests than the nodes can process", inject: overload},
		{Name: "few-files", Does: "a node reaches its limit of open files", Needs: world.Hosts, Contained: true, inject: exhaustFiles},
	}, degreeRows()...)
}

// Named returns the faults with the given names or patterns, separated by commas. "degrees" returns the faults between healthy and
// dead, "pairs" returns the pairs, and "all" returns everything but the pairs. A pattern matches pairs only if it has a "+".
func Named(names string) (some []Row, err error) {
	switch names {
	case "all":
		return Rows(), nil
	case "degrees":
		return degreeRows(), nil
	case "pairs":
		return pairRows(), nil
	}
	for pattern := range strings.SplitSeq(names, ",") {
		rows, before := Rows(), len(some)
		if strings.Contains(pattern, "+") {
			rows = pairRows()
		}
		var known []string
		for _, r := range rows {
			known = append(known, r.Name)
			if matches, _ := path.Match(pattern, r.Name); matches { // a malformed pattern matches nothing
				some = append(some, r)
			}
		}
		if len(some) == before {
			return nil, fmt.Errorf("there is no fault %q; the faults are %s", pattern, strings.Join(known, ", "))
		}
	}
	return some, nil
}

// Binary returns which binary all nodes must run while this fault is injected, as a value for world.Config.Start.
func (r Row) Binary() world.Means { return r.Needs & (world.Hooks | world.Release) }
