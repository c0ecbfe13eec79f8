package simulate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// This file contains the faults of the links between nodes.

// cutOff separates the given nodes from all others. The given nodes still reach each other.
func (w *world) cutOff(nodes ...*node) *activeFault {
	b := &activeFault{nodes: nodes, deposesLeader: len(nodes) <= (w.size-1)/2}
	var inside, outside []string
	for _, n := range w.nodes {
		if slices.Contains(nodes, n) {
			inside = append(inside, n.id)
		} else {
			outside = append(outside, n.id)
		}
	}
	w.net.Partition(inside, outside)
	b.proof = func() string { return stale(nodes[0]) }
	b.heal = w.net.HealAll
	return b
}

// stale reports the effect of a fault that isolates a node. It returns a message if the node has ended, or if it could not
// confirm for 250 ms that its data is up to date. Otherwise it returns "". A node with healthy links confirms this more
// often.
func stale(n *node) string {
	l := n.running()
	if l == nil {
		return n.id + " ended"
	}
	if age := l.node.FreshAge(); age > 250*time.Millisecond {
		return fmt.Sprintf("%s was fresh %s ago", n.id, age.Round(time.Millisecond))
	}
	return ""
}

func cutFromLeader(w *world, leader *node, _ *rand.Rand) *activeFault {
	for _, other := range w.others(leader) {
		w.net.CutOneWay(leader.id, other.id)
	}
	return &activeFault{nodes: []*node{leader}, deposesLeader: true, proof: func() string { return stale(leader) }, heal: w.net.HealAll}
}

// cutOneWay drops everything that the second node sends to the first one.
func (w *world) cutOneWay(deaf, mute *node) *activeFault {
	w.net.CutOneWay(mute.id, deaf.id)
	return &activeFault{
		nodes: []*node{deaf}, heal: w.net.HealAll,
		proof: func() string { return deaf.id + " did not hear " + mute.id },
	}
}

func cutToLeader(w *world, leader *node, _ *rand.Rand) *activeFault {
	for _, other := range w.others(leader) {
		w.net.CutOneWay(other.id, leader.id)
	}
	return &activeFault{nodes: []*node{leader}, deposesLeader: true, proof: func() string { return stale(leader) }, heal: w.net.HealAll}
}

// bridge splits the cluster into two halves that do not reach each other, and one follower that reaches both.
func bridge(w *world, leader *node, rng *rand.Rand) *activeFault {
	between := w.follower(leader, rng)
	rest := w.others(between)
	for i, a := range rest {
		for j, b := range rest[:i] {
			if i%2 != j%2 {
				w.net.Cut(a.id, b.id)
			}
		}
	}
	return &activeFault{
		nodes: rest, heal: w.net.HealAll,
		proof: func() string { return fmt.Sprintf("%d nodes did not reach some others", len(rest)) },
	}
}

func flap(w *world, leader *node, rng *rand.Rand) *activeFault {
	times := 3 + rng.IntN(4)
	for range times {
		for _, other := range w.others(leader) {
			w.net.Cut(leader.id, other.id)
		}
		time.Sleep(time.Duration(100+rng.IntN(700)) * time.Millisecond)
		w.net.HealAll()
		time.Sleep(time.Duration(50+rng.IntN(400)) * time.Millisecond)
	}
	return &activeFault{
		nodes: []*node{leader}, heal: func() {},
		proof: func() string { return fmt.Sprintf("cut and healed %d times", times) },
	}
}

func slowLinks(w *world, _ *node, rng *rand.Rand) *activeFault {
	d := time.Duration(5+rng.IntN(60)) * time.Millisecond
	for _, a := range w.nodes {
		for _, b := range w.others(a) {
			w.net.Delay(a.id, b.id, d)
		}
	}
	return &activeFault{
		nodes: w.nodes, heal: w.net.HealAll,
		proof: func() string { return fmt.Sprintf("%s each way", d) },
	}
}

// stallLinks blocks random connections for a moment, several times. Real connections stall in this way when a packet is lost
// and has to be sent again.
func stallLinks(w *world, _ *node, rng *rand.Rand) *activeFault {
	times := 5 + rng.IntN(10)
	for range times {
		for i, a := range w.nodes {
			for _, b := range w.nodes[:i] {
				if rng.IntN(2) == 0 {
					w.net.Stall(a.id, b.id)
				}
			}
		}
		time.Sleep(time.Duration(20+rng.IntN(300)) * time.Millisecond)
		w.net.HealAll()
	}
	return &activeFault{
		nodes: w.nodes, heal: func() {},
		proof: func() string { return fmt.Sprintf("connections stalled %d times", times) },
	}
}
