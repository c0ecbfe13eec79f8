package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// A value of the Redis port is an item, but the responses about it contain neither a version nor an index. Every write stores a
// different number, so a response still shows which write it has seen, and every read must return the latest state.

// judgeValue checks the invariants for one value.
func (g *register) judgeValue(t *[len(promises)]tally) {
	g.taken(&t[0])
	g.existingStates(&t[4])
	g.replacedNumbers(&t[0], &t[5], &t[6])
	g.goneEarly(&t[6], &t[7])
	g.servedLate(&t[8])
	g.holders(&t[12])
}

// shows returns the number that the response shows to have been in the value, or 0.
func shows(op *history.Op) uint64 {
	if op.Outcome != history.OK || op.Kind.WritesN() {
		return 0
	}
	return op.N
}

// replacedNumbers checks that a number does not return to an item or value. A number was certainly there when the first
// response that shows it arrived. If a later request has replaced or deleted it, or found nothing, no request after that may see
// it. Local reads may see it for MaxStaleness, unless they ask for an index at which it was deleted.
//
// A number that returns is reported as a lost write in a final read, and otherwise as an outdated read (I1) or as the return
// of something deleted (I6).
func (g *register) replacedNumbers(outdated, deleted, lost *tally) {
	since := make(map[uint64]time.Duration) // for each number, the time from which it was certainly written
	var written, gone, goneAt prefixMax     // requests that ended earlier numbers: Call by Return, or by index
	for _, op := range g.ops {
		if n := op.N; op.Outcome == history.OK && n != 0 && (since[n] == 0 || op.Return < since[n]) {
			since[n] = op.Return
		}
		switch {
		case op.Outcome == history.OK && op.Kind.WritesN():
			written.add(int64(op.Return), int64(op.Call), op)
		case op.Outcome == history.OK && drops(op):
			gone.add(int64(op.Return), int64(op.Call), op)
			if op.Index != 0 {
				goneAt.add(int64(op.Index), int64(op.Call), op)
			}
		case op.Outcome == history.Dead:
			gone.add(int64(op.Return), int64(op.Call), op)
		}
	}
	written.build()
	gone.build()
	goneAt.build()
	for _, op := range g.ops {
		n := shows(op)
		if n == 0 {
			continue
		}
		from := op.Call
		if reads(op.Kind) && !op.Strong {
			from -= g.MaxStaleness
		}
		for _, ended := range []struct {
			by  *prefixEntry
			t   *tally
			why string
		}{
			{written.before(int64(from)), outdated, "was read after another number had replaced it"},
			{gone.before(int64(from)), deleted, "was read after it had been deleted"},
			{goneAt.before(int64(op.AtLeast) + 1), deleted, "was read although the request asked for an index at which it had been deleted"},
		} {
			if ended.by == nil {
				continue
			}
			if g.final(op) {
				ended.t = lost
			}
			ended.t.judged++
			if ended.by.value > int64(since[n]) {
				ended.t.broken(fmt.Sprintf("n=%d %s", n, ended.why), ended.by.op, op)
			}
		}
	}
}

// holders checks I13 (a lock has at most one holder). A client holds a lock from the response to its Add until it sends the
// Release, or until the lock may have expired.
func (g *register) holders(t *tally) {
	if g.leap == history.Forever || !slices.ContainsFunc(g.ops, func(op *history.Op) bool { return op.Kind == history.Release }) {
		return
	}
	type hold struct {
		op  *history.Op
		end time.Duration
	}
	var holds []hold
	for _, op := range g.ops {
		if op.Kind == history.Add && op.Outcome == history.OK {
			holds = append(holds, hold{op, op.Call + op.Remaining - g.leap})
		}
	}
	for _, op := range g.ops {
		for i := range holds {
			if h := &holds[i]; op.Kind == history.Release && op.N == h.op.N || op.Kind != history.Release && drops(op) && op.Return > h.op.Call {
				h.end = min(h.end, op.Call)
			}
		}
	}
	slices.SortFunc(holds, func(a, b hold) int { return cmp.Compare(a.op.Return, b.op.Return) })
	var last *hold // the one that ends last among those that began earlier
	for i := range holds {
		h := &holds[i]
		if h.end <= h.op.Return {
			continue
		}
		t.judged++
		if last != nil && last.end > h.op.Return {
			t.broken("two clients held a lock at the same time", last.op, h.op)
		}
		if last == nil || h.end > last.end {
			last = h
		}
	}
}

// unharmed checks I14: a fault that hits some nodes causes no error on the Redis port of the others. Only faults that the
// clients of other nodes must not notice are checked.
func (r *run) unharmed() (t tally) {
	for i := range r.Ops {
		op := &r.Ops[i]
		if !op.Redis {
			continue
		}
		during, excused := false, false
		for k := range r.Faults {
			if f := &r.Faults[k]; f.From <= op.Ended() && f.To >= op.Call {
				during = true
				excused = excused || !f.Contained || slices.Contains(f.Nodes, op.Node)
			}
		}
		if !during || excused {
			continue
		}
		t.judged++
		if op.Outcome == history.Rejected || op.Outcome == history.Unknown {
			t.broken("a client of the Redis port got an error through a node that worked", op)
		}
	}
	return t
}
