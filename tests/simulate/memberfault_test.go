package simulate

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
)

// This file contains faults that change the membership.

// wiped replaces a node's disk with an empty one. The node restarts with its old id and must not vote before it has caught
// up.
func (w *world) wiped(n *node) *activeFault {
	n.preventRestart()
	n.kill()
	n.wipe()
	return &activeFault{
		nodes: []*node{n}, deposesLeader: true, proof: func() string { return "its disk was empty" },
		heal: func() { w.startAll([]*node{n}) }, after: func() error { return w.votes(n) },
	}
}

// votes waits until the node is a healthy voter again.
func (w *world) votes(n *node) error {
	for deadline := time.Now().Add(30 * time.Second); !w.hasVote(n); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("%s has no vote 30 s after it came back", n.id)
		}
	}
	return nil
}

func (w *world) hasVote(n *node) bool {
	leader := w.leader()
	if leader == nil || n.running() == nil {
		return false
	}
	l := leader.running()
	if l == nil {
		return false
	}
	ctx, cancel := w.within(time.Second)
	defer cancel()
	s, err := l.node.Status(ctx)
	if err != nil {
		return false
	}
	for _, m := range s.Members {
		if m.ID == n.id {
			return m.Voter && m.Healthy
		}
	}
	return false
}

// change requests a membership change through the given node.
func (w *world) change(through *node, c cluster.Change) error {
	l := through.running()
	if l == nil {
		return fmt.Errorf("%s does not run", through.id)
	}
	ctx, cancel := w.within(5 * time.Second)
	defer cancel()
	_, err := l.node.Change(ctx, c)
	return err
}

// replaceMember removes a member, possibly the leader, and adds it again with an empty disk.
func replaceMember(w *world, leader *node, rng *rand.Rand) *activeFault {
	n, through := w.nodes[rng.IntN(w.size)], w.nodes[rng.IntN(w.size)]
	n.preventRestart()
	err := w.change(through, cluster.Change{Verb: cluster.VerbRemove, ID: n.id})
	n.kill()
	n.wipe()
	return &activeFault{
		nodes: []*node{n}, deposesLeader: n == leader,
		proof: func() string {
			if err != nil {
				return "its disk was empty; the removal failed: " + err.Error()
			}
			return "it was removed"
		},
		heal: func() { w.startAll([]*node{n}) }, after: func() error { return w.votes(n) },
	}
}

func demote(w *world, _ *node, rng *rand.Rand) *activeFault {
	n, through := w.nodes[rng.IntN(w.size)], w.nodes[rng.IntN(w.size)]
	err := w.change(through, cluster.Change{Verb: cluster.VerbDemote, ID: n.id})
	return &activeFault{
		nodes: []*node{n}, heal: func() {},
		proof: func() string {
			if err != nil {
				return "the demotion failed: " + err.Error()
			}
			return "it was a non-voter"
		},
		after: func() error {
			for range 20 {
				if err = w.change(through, cluster.Change{Verb: cluster.VerbPromote, ID: n.id}); err == nil {
					return w.votes(n)
				}
				time.Sleep(250 * time.Millisecond)
			}
			return fmt.Errorf("%s could not be promoted again: %w", n.id, err)
		},
	}
}
