package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// states checks I12: nodes at the same index have the same state, and each term has one leader.
func (r *run) states() (t tally) {
	states := slices.Clone(r.States)
	slices.SortStableFunc(states, func(a, b history.State) int { return cmp.Compare(a.Index, b.Index) })
	for i := 1; i < len(states); i++ {
		a, b := states[i-1], states[i]
		if a.Index != b.Index {
			continue
		}
		if a.Node != b.Node {
			t.judged++
		}
		if a.Hash != b.Hash {
			t.broken(fmt.Sprintf("at index %d node %d has the state hash %016x and node %d has %016x", a.Index, a.Node, a.Hash, b.Node, b.Hash))
		}
	}
	leaders := make(map[uint64]history.Leadership)
	for _, one := range r.Leaderships {
		first, known := leaders[one.Term]
		if !known {
			leaders[one.Term] = one
			t.judged++
			continue
		}
		if first.Node != one.Node {
			t.broken(fmt.Sprintf("nodes %d and %d both lead term %d", first.Node, one.Node, one.Term))
		}
	}
	return t
}

// changes returns how often the leadership moved to another node.
func changes(h *history.History) int {
	leaderships := slices.Clone(h.Leaderships)
	slices.SortStableFunc(leaderships, func(a, b history.Leadership) int { return cmp.Compare(a.Term, b.Term) })
	n := 0
	for i := 1; i < len(leaderships); i++ {
		if leaderships[i].Node != leaderships[i-1].Node {
			n++
		}
	}
	return n
}
