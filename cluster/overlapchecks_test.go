package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// expectService revives as few nodes as possible. A connected majority must then serve, even if the rest stays away.
func (o *overlap) expectService() {
	defer func(quiet bool) { o.quiet = quiet }(o.quiet)
	o.quiet = false
	order := o.rng.Perm(len(o.ids))
	o.expect("a majority serves", func() bool {
		for ; len(order) > 0 && !o.hasMajority(); order = order[1:] {
			o.event("revive", o.ids[order[0]])
		}
		return o.served.Load() > o.lastEvent.UnixNano()
	})
}

// hasMajority reports whether every configuration in use has a majority of running voters that have their data.
func (o *overlap) hasMajority() (known bool) {
	for _, one := range o.up() {
		voters, able := one.node.voters(), 0
		for _, id := range voters {
			if n := o.nodes[id].node; n != nil && !o.frozen[id] && n.Joined() {
				able++
			}
		}
		if len(voters) > 0 && able <= len(voters)/2 {
			return false
		}
		known = known || len(voters) > 0
	}
	return known
}

// tolerantVoters returns the healthy voters if the status promises to survive a loss.
func (o *overlap) tolerantVoters() (healthy []string) {
	leader := o.leading()
	if leader == nil {
		return nil
	}
	status, _ := leader.node.Status(o.t.Context())
	for _, m := range status.Members {
		if m.Voter && m.Healthy && status.FailureTolerance > 0 {
			healthy = append(healthy, m.ID)
		}
	}
	return healthy
}

// testTolerance takes a node away once the status promises to survive that, and returns it. Each healthy voter must then write in time.
func (o *overlap) testTolerance() (lost string) {
	o.await(twoCatchUps, func() bool {
		return o.operating.Load() == 0 && (o.tolerantVoters() != nil || o.idle() && time.Since(o.lastEvent) > 3*time.Second)
	})
	if o.rng.IntN(2) == 0 {
		o.awaitPhase(sending)
	}
	healthy := o.tolerantVoters()
	if healthy == nil {
		return ""
	}
	lost = o.target()
	o.note("* the status promises to survive a loss, with %v", healthy)
	o.event(oneOf(o.rng, "kill", "freeze"), lost)
	var writes sync.WaitGroup
	for _, id := range slices.DeleteFunc(healthy, func(id string) bool { return id == lost }) {
		writes.Go(func() {
			if _, _, err := o.write(o.nodes[id].node); err != nil {
				o.fail("no write through %s after the loss of %s: %v", id, lost, err)
			}
		})
	}
	writes.Wait()
	o.expectService()
	return lost
}

// testToleranceWithCuts takes a node away if the status keeps promising to survive that although links are cut. The next
// leader may not reach every voter, so one successful write is enough.
func (o *overlap) testToleranceWithCuts() {
	o.event("mend", "")
	o.await(twoCatchUps, func() bool { return o.operating.Load() == 0 && o.idle() })
	o.pass(linksTested)
	leader, healthy := o.leaderID(), o.tolerantVoters()
	changed := func() bool { return o.leaderID() != leader || !slices.Equal(o.tolerantVoters(), healthy) }
	if healthy == nil || o.await(linksTested, changed) {
		return
	}
	o.note("* the status promises to survive a loss, with %v", healthy)
	o.event(oneOf(o.rng, "kill", "freeze"), oneOf(o.rng, leader, o.target()))
	o.quiet = false
	if !o.await(5*time.Second, func() bool { return o.served.Load() > o.lastEvent.UnixNano() }) {
		o.fail("no write after that loss, with the cuts %v", o.cuts)
	}
}

// expectFullRecovery checks that all nodes catch up and agree, that a logout is fast again, and that no acknowledged write is lost.
func (o *overlap) expectFullRecovery() {
	o.quiet = false
	o.expect("all nodes catch up and stay so", func() bool {
		return o.settled() && !o.await(7*time.Second, func() bool { return !o.settled() })
	})
	for _, one := range o.up() {
		began := time.Now()
		if err := o.logOut(one.node); err != nil || time.Since(began) > time.Second {
			o.fail("a logout through %s took %s in a healthy cluster: %v", one.id, time.Since(began), err)
		}
	}
	o.calls.Wait()
	o.converge()
	for key := range o.acknowledged.Range {
		for _, one := range o.up() {
			if one.machine.get(key.(string)) == "" {
				o.t.Fatalf("%s has lost %s", one.id, key)
			}
		}
	}
}

func (o *overlap) settled() bool {
	return o.idle() && o.leading() != nil && !slices.ContainsFunc(o.up(), func(one *simNode) bool {
		return one.node.Ready() != nil || one.node.FreshAge() > time.Second
	})
}

// write stores a new key.
func (o *overlap) write(n *Node) (key string, index uint64, err error) {
	key, began := fmt.Sprint("k", requests.Add(1)), time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_, index, err = n.Propose(ctx, fmt.Appendf(nil, "%s set %[1]s x", key))
	if err == nil {
		o.acknowledged.Store(key, nil)
		o.served.Store(began.UnixNano())
	}
	return key, index, err
}

// logOut writes and waits like "log out everywhere". No node may then serve a read without that write, even if it's cut off or removed.
func (o *overlap) logOut(through *Node) error {
	key, index, err := o.write(through)
	if err != nil {
		return err
	}
	if _, _, err := through.Applied(through.ctx, index); err != nil {
		return err
	}
	for _, n := range o.processes() {
		if _, err := n.Read(endedContext, 0, false); err == nil && n.machine.(*slowMachine).get(key) == "" {
			o.fail("%s serves reads without entry %d after a logout through %s", n.cfg.NodeID, index, through.cfg.NodeID)
		}
	}
	return nil
}

func (o *overlap) pass(d time.Duration) { o.await(d, func() bool { return false }) }

func (o *overlap) expect(what string, ok func() bool) {
	if o.await(twoCatchUps, ok) {
		return
	}
	for _, one := range o.up() {
		r := one.node.report()
		o.note("* %s: %s of %q, term %d, log %d, applied %d, voters %v %s",
			r.ID, r.State, r.Leader, r.Term, r.LastIndex, r.Applied, one.node.voters(), r.Waits)
	}
	o.t.Fatalf("not within %s: %s", twoCatchUps, what)
}

// await sends writes and logouts through all nodes in turn, and reports whether a condition became true in time.
func (o *overlap) await(limit time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); !ok(); time.Sleep(min(250*time.Millisecond, time.Until(end))) {
		if !time.Now().Before(end) {
			return false
		}
		for _, one := range o.others("") {
			if one.node.Err() != nil { // largeSim.watch checks the reason
				o.event("kill", one.id)
			}
		}
		if up := o.up(); len(up) > 0 && !o.quiet {
			o.request++
			n := up[o.request%len(up)].node
			if o.request%7 == 0 {
				o.calls.Go(func() { _ = o.logOut(n) })
			} else {
				o.calls.Go(func() { _, _, _ = o.write(n) })
			}
		}
		o.checkCalm()
	}
	return true
}

// checkCalm checks that there's no election without an event, and that no node falls behind again.
func (o *overlap) checkCalm() {
	leader := o.leading()
	if leader == nil || !o.mended || o.served.Load() < o.lastEvent.Add(5*time.Second).UnixNano() {
		return
	}
	term := leader.node.raft.Load().CurrentTerm()
	if o.calmTerm != 0 && term != o.calmTerm {
		o.fail("an election without an event: term %d after %d", term, o.calmTerm)
	}
	o.calmTerm = term
	for _, one := range o.up() {
		ready := one.node.Ready() == nil
		if o.caughtUp[one.id] && !ready && leader.node.configured(one.id) {
			o.fail("%s has fallen behind without an event", one.id)
		}
		o.caughtUp[one.id] = ready && (o.caughtUp[one.id] || one.node.FreshAge() < time.Second)
	}
}
