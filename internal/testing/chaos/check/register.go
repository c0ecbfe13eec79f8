package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// register holds the requests about one session or item, sorted and indexed for the checks. It is reused for every session
// and item. Every write stores a different number, so the number in a response identifies the write. Counters are the
// exception.
type register struct {
	*run
	life   *life                  // nil for an item
	counts bool                   // the item is a counter, so different writes may store the same number
	ops    []*history.Op          // all requests, by Call
	done   []*history.Op          // requests whose response contains a version, sorted by Return
	writes []*history.Op          // writes whose response contains the version that they made, sorted by version
	tried  map[uint64]*history.Op // for each stored number, the write that may have stored it
	named  map[uint64]*history.Op // for each version, the first response that contains both the version and its number
	shown  map[uint64]*history.Op // for each stored number, the first response that contains both the number and its version
	latest map[uint32]*history.Op // for each client, the response with the greatest version that it got
}

func (r *run) newRegister() *register {
	return &register{
		run: r, tried: make(map[uint64]*history.Op), named: make(map[uint64]*history.Op),
		shown: make(map[uint64]*history.Op), latest: make(map[uint32]*history.Op),
	}
}

// fill resets the register to the requests about one session.
func (g *register) fill(s uint32) {
	g.life = &g.lives[s]
	g.ops = g.sessions[s]
	g.sort()
}

func (g *register) sort() {
	g.done, g.writes = g.done[:0], g.writes[:0]
	clear(g.tried)
	clear(g.named)
	clear(g.shown)
	clear(g.latest)
	for _, op := range g.ops {
		if op.Kind.WritesN() && op.Outcome != history.Rejected && op.Outcome != history.Conflict {
			g.tried[op.N] = op
		}
		version, n := state(op)
		if version == 0 {
			continue
		}
		g.done = append(g.done, op)
		if (op.Kind.WritesN() || op.Kind == history.Increment) && op.Shown == 0 {
			g.writes = append(g.writes, op)
		}
		if n == 0 {
			continue
		}
		if g.named[version] == nil {
			g.named[version] = op
		}
		if g.shown[n] == nil {
			g.shown[n] = op
		}
	}
	slices.SortStableFunc(g.done, func(a, b *history.Op) int { return cmp.Compare(a.Return, b.Return) })
	slices.SortStableFunc(g.writes, func(a, b *history.Op) int { return cmp.Compare(a.Version, b.Version) })
}

// reads reports whether the request is a read of a session or an item.
func reads(k history.Kind) bool { return k == history.Read || k == history.Get }

// state returns the version and the number in the response. The version is 0 if the response contains neither, and the number
// is 0 if the response contains only the version.
func state(op *history.Op) (version, n uint64) {
	switch {
	case op.Outcome != history.OK || op.Kind == history.Revoke:
		return 0, 0
	case op.Shown != 0:
		return op.Version, op.Shown
	}
	return op.Version, op.N
}

// increasingVersions checks most of I1 (linearizability). The versions show the order of all writes, so no search for a
// possible order is needed.
//
// Every write makes a new version. A write or strong read must not return a lower version than a response that any client
// received before the request began.
func (g *register) increasingVersions(t *tally) {
	for i, w := range g.writes {
		t.judged++
		if i > 0 && g.writes[i-1].Version == w.Version {
			t.broken(fmt.Sprintf("two writes made version %d", w.Version), g.writes[i-1], w)
		}
		if w.Kind == history.Swap && w.Version != w.IfVersion+1 {
			t.broken(fmt.Sprintf("a compare-and-set of version %d made version %d", w.IfVersion, w.Version), w)
		}
		if w.Kind == history.Replace && i > 0 && g.writes[i-1].Version > w.IfVersion {
			t.broken(fmt.Sprintf("a compare-and-set of version %d replaced a later one", w.IfVersion), g.writes[i-1], w)
		}
	}
	var seen *history.Op // the response with the greatest version before the current request
	next := 0
	for _, op := range g.ops {
		for ; next < len(g.done) && g.done[next].Return < op.Call; next++ {
			if seen == nil || g.done[next].Version > seen.Version {
				seen = g.done[next]
			}
		}
		version, _ := state(op)
		if version == 0 || !op.Strong && !op.Kind.Writes() {
			continue
		}
		t.judged++
		if seen != nil && version < seen.Version {
			t.broken(fmt.Sprintf("a write or strong read returned version %d after version %d had been returned", version, seen.Version), seen, op)
		}
	}
}

// wrongConflicts checks the rest of I1: a compare-and-set must not be rejected if the session or item had the expected version
// all the time. It certainly had if a response before the request and one after it contain that version.
func (g *register) wrongConflicts(t *tally) {
	for _, op := range g.ops {
		if op.Outcome != history.Conflict || op.IfVersion == 0 {
			continue
		}
		t.judged++
		var before, after *history.Op
		for _, other := range g.done {
			had := other.Version == op.IfVersion
			switch {
			case had && other.Return < op.Call:
				before = other
			case other.Call <= op.Return || !other.Strong && !other.Kind.Writes():
			case had, g.life != nil && other.Kind.WritesN() && other.Shown == 0 && other.Version == op.IfVersion+1:
				after = other
			}
		}
		if before != nil && after != nil {
			t.broken(fmt.Sprintf("a compare-and-set of version %d was refused although that was the version", op.IfVersion), before, op, after)
		}
	}
}

// readsOwnWrites checks I3 (clients read their own writes). A client can ask for the state at a certain index or later. The
// response must then contain every write that was acknowledged with this index or a lower one, because the log entry of such a
// write is at or before this index.
func (g *register) readsOwnWrites(t *tally) {
	for _, op := range g.ops {
		if op.AtLeast == 0 || !reads(op.Kind) || op.Outcome != history.OK && op.Outcome != history.Dead {
			continue
		}
		t.judged++
		if op.Index != 0 && op.Index < op.AtLeast {
			t.broken(fmt.Sprintf("an answer has index %d, but the client asked for at least %d", op.Index, op.AtLeast), op)
		}
		// Start with the newest write, which is usually the one that the client asked for.
		for i := len(g.writes) - 1; i >= 0 && op.Outcome == history.OK && g.writes[i].Version > op.Version; i-- {
			if w := g.writes[i]; w.Index != 0 && w.Index <= op.AtLeast {
				t.broken(fmt.Sprintf("a read that asked for index %d does not contain a write at or below that index", op.AtLeast), w, op)
				break
			}
		}
	}
}

// monotonicReads checks I4 (reads never go back in time): if a client sends the index of its last response, or reads with
// strong consistency, it never sees an older state than before.
func (g *register) monotonicReads(t *tally) {
	for _, op := range g.ops {
		version, _ := state(op)
		if version == 0 {
			continue
		}
		before := g.latest[op.Client]
		if before == nil {
			g.latest[op.Client] = op
			continue
		}
		if reads(op.Kind) && before.Return <= op.Call && (op.Strong || before.Index != 0 && op.AtLeast >= before.Index) {
			t.judged++
			if version < before.Version {
				t.broken(fmt.Sprintf("a client read version %d after it had read version %d", version, before.Version), before, op)
			}
		}
		if version > before.Version {
			g.latest[op.Client] = op
		}
	}
}

// existingStates checks I5 (a read returns a state that existed). A request must have written the returned value, and it must
// have been the current one at the index in the response. The exact index of a write is unknown. It is greater than all indexes
// that clients had received before the write began, and at most the index in the response to the write.
func (g *register) existingStates(t *tally) {
	for _, op := range g.ops {
		version, n := state(op)
		if n == 0 {
			continue
		}
		t.judged++
		if !g.counts && g.tried[n] == nil {
			t.broken(fmt.Sprintf("n=%d was read, but never written there", n), op)
			continue
		}
		if version == 0 { // the response to a take, or of the Redis port
			continue
		}
		if first := g.named[version]; first != op {
			if _, other := state(first); other != n {
				t.broken(fmt.Sprintf("version %d has n=%d and n=%d", version, other, n), first, op)
			}
		}
		if first := g.shown[n]; first.Version != version {
			t.broken(fmt.Sprintf("n=%d was written once, but was read in versions %d and %d", n, first.Version, version), first, op)
		}
		if reads(op.Kind) && op.Index != 0 {
			g.atIndex(t, op)
		}
	}
}

// atIndex checks that a read returned the state at the index in its response.
func (g *register) atIndex(t *tally, op *history.Op) {
	i, known := slices.BinarySearchFunc(g.writes, op.Version, func(w *history.Op, v uint64) int { return cmp.Compare(w.Version, v) })
	if known {
		if w := g.writes[i]; int64(op.Index) <= g.knownAt(w.Call) {
			t.broken(fmt.Sprintf("a read at index %d contains a later write", op.Index), w, op)
		}
	}
	for i < len(g.writes) && g.writes[i].Version == op.Version {
		i++
	}
	if i == len(g.writes) {
		return
	}
	if next := g.writes[i]; next.Index != 0 && next.Index <= op.Index {
		t.broken(fmt.Sprintf("a read at index %d does not contain a write at or below that index", op.Index), next, op)
	}
}
