package check

import (
	"cmp"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// prefixMax serves queries such as: what was the greatest version in any response before second 10? Each value is added
// with a position, which is a time or an index. A search returns the greatest value whose position is below the given one.
type prefixMax []prefixEntry

type prefixEntry struct {
	at, value int64
	op        *history.Op
}

func (l *prefixMax) add(at, value int64, op *history.Op) { *l = append(*l, prefixEntry{at, value, op}) }

// build prepares the entries for searches. Call it after the last add and before the first search.
func (l prefixMax) build() {
	slices.SortStableFunc(l, func(a, b prefixEntry) int { return cmp.Compare(a.at, b.at) })
	for i := 1; i < len(l); i++ {
		if l[i-1].value > l[i].value {
			l[i].value, l[i].op = l[i-1].value, l[i-1].op
		}
	}
}

// before returns the entry with the greatest value among those with a position below the given one, or nil if there is
// none.
func (l prefixMax) before(at int64) *prefixEntry {
	i := sort.Search(len(l), func(i int) bool { return l[i].at >= at })
	if i == 0 {
		return nil
	}
	return &l[i-1]
}
