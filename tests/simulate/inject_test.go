package simulate

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

const (
	// recoveryTimeout is how long a cluster may take to recover from a fault.
	recoveryTimeout = 10 * time.Second
	// longest is the maximum duration of a fault that does not depose the leader.
	longest = 1500 * time.Millisecond
)

// injectFault injects one fault, or two at the same time, checks their effect, ends them and waits until the cluster is
// healthy. It reports whether the cluster became healthy.
func (r *run) injectFault() bool {
	leader := r.leader()
	if leader == nil {
		return r.recover("no leader")
	}
	var all []*injectedFault
	if r.rng.IntN(4) == 0 {
		all = append(all, r.begin(secondFaults[r.rng.IntN(len(secondFaults))], leader))
	}
	main := r.begin(draw(r.rng), leader)
	all = append(all, main)
	if main.deposesLeader && slices.Contains(main.nodes, leader) {
		r.awaitSuccessor(main)
	} else {
		time.Sleep(time.Duration(r.rng.Int64N(int64(longest))))
	}
	if r.rng.IntN(8) == 0 {
		// Wait long enough that isolated nodes must reject reads.
		time.Sleep(maxStaleness + time.Duration(r.rng.Int64N(int64(maxStaleness))))
	}
	for _, one := range all {
		r.await(recoveryTimeout, func() bool { one.seen = cmp.Or(one.seen, one.proof()); return one.seen != "" })
		if len(all) > 1 {
			one.seen = cmp.Or(one.seen, one.otherProof)
		}
	}
	for _, one := range all {
		one.heal()
		r.note("%s: healed", one.name)
	}
	for _, one := range all {
		if one.after != nil {
			if err := one.after(); err != nil {
				r.fail("%s: %v", one.name, err)
			}
		}
		r.injected = append(r.injected, r.over(one))
	}
	return r.recover(main.name)
}

// injectedFault is an active fault with its start and proof.
type injectedFault struct {
	*activeFault
	name  string
	began time.Duration
	led   leadership // the leader before the fault
	seen  string     // the proof
}

func (r *run) begin(f fault, leader *node) *injectedFault {
	one := &injectedFault{name: f.name, began: r.record.Now(), led: r.ledger.serving()}
	one.activeFault = f.inject(r.world, leader, r.rng)
	r.note("%s: %s", f.name, names(one.nodes))
	return one
}

// awaitSuccessor waits for a new leader that has acknowledged a write.
func (r *run) awaitSuccessor(one *injectedFault) {
	limit := recoveryTimeout
	if slices.ContainsFunc(r.nodes, func(n *node) bool { return n.diskFault.delay() > 120*time.Millisecond }) {
		limit = slowDiskPause
	}
	ctx, cancel := context.WithCancel(context.Background())
	var probes sync.WaitGroup
	defer probes.Wait()
	defer cancel()
	for i := range r.nodes { // all clients may be waiting at a frozen node
		probes.Go(func() {
			for harness.Pause(ctx, time.Second) == nil {
				transport{r.world}.Do(ctx, i, traffic.Request{Kind: history.Create})
			}
		})
	}
	if !r.await(limit, func() bool { return r.ledger.serving().term > one.led.term }) {
		r.fail("%s: no new leader has acknowledged a write after %s", one.name, limit)
		r.stall()
		return
	}
	if end := r.record.Now(); end-one.began > recoveryTimeout {
		// No node can record activity without a leader, and a visit only waits for that in its session's last ten seconds.
		outage := history.Fault{Name: "a slow election", From: one.began, To: end, Proof: "it took over ten seconds"}
		for _, n := range r.nodes {
			outage.Nodes = append(outage.Nodes, n.number)
		}
		r.record.Fault(outage)
	}
	now := r.ledger.serving()
	one.seen = fmt.Sprintf("%s led term %d, %s leads term %d", one.led.node.id, one.led.term, now.node.id, now.term)
}

func TestAwaitSuccessor_NeedsNoClient(t *testing.T) {
	dir := diskDir(t)
	synctest.Test(t, func(t *testing.T) {
		r := &run{world: newWorld(dir, 3, rand.New(rand.NewPCG(1, 1)))}
		defer r.close()
		for _, n := range r.nodes {
			n.start()
		}
		r.recover("the start")
		one := &injectedFault{activeFault: r.pause(r.leader()), led: r.ledger.all()[0]}
		defer one.heal()
		r.awaitSuccessor(one)
		if len(r.wrong) > 0 {
			t.Error(r.wrong)
		}
	})
}

// orderly lists the faults in which no node crashes, freezes, or is cut off.
var orderly = []string{"stop the leader", "transfer the leadership", "slow links", "a slow disk", "a wall clock is an hour off", "demote a member and promote it again"}

// over records a fault that has ended.
func (r *run) over(one *injectedFault) history.Fault {
	f := history.Fault{Name: one.name, From: one.began, To: r.record.Now(), Proof: one.seen, Orderly: slices.Contains(orderly, one.name)}
	for _, n := range one.nodes {
		f.Nodes = append(f.Nodes, n.number)
	}
	r.record.Fault(f)
	return f
}

// recover waits until every node is healthy.
func (r *run) recover(after string) bool {
	if r.await(recoveryTimeout, r.healthy) {
		return true
	}
	r.fail("%s: the cluster is not healthy %s after the fault ended", after, recoveryTimeout)
	r.stall()
	return false
}

// stall records the stacks of all goroutines. They show why the cluster did not become healthy in time.
func (r *run) stall() {
	var stacks bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&stacks, 1); err != nil {
		panic(err) // writing to memory never fails
	}
	r.stalls = append(r.stalls, stall{at: r.record.Now(), stacks: stacks.Bytes()})
}

func (r *run) healthy() bool {
	if r.leader() == nil {
		return false
	}
	for _, n := range r.nodes {
		if l := n.running(); l == nil || l.node.Ready() != nil || l.node.FreshAge() > time.Second {
			return false
		}
	}
	return true
}

// note writes a message about a fault to the logs of all nodes.
func (r *run) note(format string, args ...any) {
	for _, n := range r.nodes {
		n.logTail.add(fmt.Sprintf(format, args...))
	}
}

func names(nodes []*node) string {
	ids := make([]string, len(nodes))
	for i, n := range nodes {
		ids[i] = n.id
	}
	return strings.Join(ids, " ")
}
