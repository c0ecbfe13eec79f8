package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// The invariants also apply to items, which are values that applications store under keys of their own. Unlike a session, an
// item can be created again under the same key after it ended. The new item never reuses a version of the old one, so no
// later response may contain an old version.

// judgeItems checks the invariants for each item separately.
func (r *run) judgeItems(t *[len(promises)]tally) {
	g := r.newRegister()
	for i, asked := range r.items {
		done := once(&t[0], asked)
		r.items[i] = done
		if len(done) == 0 {
			continue
		}
		g.fillItem(done)
		if done[0].Redis {
			g.judgeValue(t)
			continue
		}
		g.increasingVersions(&t[0])
		g.wrongConflicts(&t[0])
		g.taken(&t[0])
		g.readsOwnWrites(&t[2])
		g.monotonicReads(&t[3])
		g.existingStates(&t[4])
		g.replacedNumbers(&t[0], &t[5], &t[6])
		if g.counts {
			g.counted(&t[0], &t[6])
		}
		g.finalItemReads(&t[6])
		g.goneEarly(&t[6], &t[7])
		g.servedLate(&t[8])
	}
}

// fillItem resets the register to the requests about one item.
func (g *register) fillItem(done []*history.Op) {
	g.life, g.ops = nil, done
	g.counts = counter(done)
	g.sort()
}

// counter reports whether the requests use their item as a counter.
func counter(ops []*history.Op) bool {
	return slices.ContainsFunc(ops, func(op *history.Op) bool { return op.Kind == history.Increment })
}

// drops reports whether a request may have deleted an item.
func drops(op *history.Op) bool {
	return (op.Kind == history.Take || op.Kind == history.Delete || op.Kind == history.Release) &&
		(op.Outcome == history.OK || op.Outcome == history.Unknown)
}

// taken checks that no two requests delete the same value. A take reads and deletes an item in one step. A release deletes
// it if it holds a certain value.
func (g *register) taken(t *tally) {
	by := make(map[uint64]*history.Op)
	for _, op := range g.ops {
		if op.Kind != history.Take && op.Kind != history.Release || op.Outcome != history.OK {
			continue
		}
		t.judged++
		if first := by[op.N]; first != nil {
			t.broken(fmt.Sprintf("two requests have taken or released n=%d", op.N), first, op)
		}
		by[op.N] = op
	}
}

// counted checks that each increment of a counter counts once, even if it was sent several times:
//
//   - An increment that makes a greater version returns a greater number.
//   - No request returns more than the number of increments that had begun.
//   - A write or strong read returns at least the number of increments that had been acknowledged.
//
// An error in a final read is reported as a lost write, in the second tally. All other errors are reported as violations of
// linearizability, in the first tally.
func (g *register) counted(t, last *tally) {
	var begun, ended []time.Duration
	for _, op := range g.ops {
		if op.Kind == history.Increment {
			begun = append(begun, op.Call)
			if op.Outcome == history.OK {
				ended = append(ended, op.Return)
			}
		}
	}
	slices.Sort(ended)
	for i := 1; i < len(g.writes); i++ {
		if before, w := g.writes[i-1], g.writes[i]; w.N <= before.N {
			t.broken("an acknowledged increment is lost: the next one did not return a greater number", before, w)
		}
	}
	for _, op := range g.ops {
		if op.Outcome != history.OK || op.N == 0 {
			continue
		}
		one := t
		if g.final(op) {
			one = last
		}
		one.judged++
		most, _ := slices.BinarySearch(begun, op.Return+1)
		least, _ := slices.BinarySearch(ended, op.Call)
		if op.N > uint64(most) {
			one.broken(fmt.Sprintf("an increment was counted twice, or counted without a request: only %d had begun", most), op)
		}
		if op.N < uint64(least) && (op.Strong || op.Kind.Writes()) {
			one.broken(fmt.Sprintf("an acknowledged increment is lost: %d had been acknowledged", least), op)
		}
	}
}
