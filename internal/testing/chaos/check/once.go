package check

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// once merges the attempts of a repeated request about an item. Attempts with the same Idempotency-Key become one request,
// which begins with the first attempt that may have been executed and ends with the first successful response. Later attempts
// must get the same response.
//
// An attempt that failed because of the item's state remains a separate request. No earlier attempt can have been executed,
// because the cluster would then have repeated the response to that attempt.
func once(t *tally, asked []*history.Op) (done []*history.Op) {
	keys := make(map[uint32]*history.Op)
	for _, op := range asked {
		first := keys[op.Once]
		switch {
		case op.Outcome == history.Rejected:
		case op.Once == 0:
			done = append(done, op)
		case op.Outcome == history.Dead || op.Outcome == history.Conflict:
			switch {
			case first == nil:
			case first.Outcome == history.Unknown:
				first.Call = op.Call
			case first.Return < op.Call:
				t.broken("a request succeeded, and failed when it was repeated", first, op)
			}
			done = append(done, op)
		case first == nil:
			one := *op
			keys[op.Once] = &one
			done = append(done, &one)
		case op.Outcome == history.Unknown:
		case first.Outcome == history.Unknown:
			call, atLeast := first.Call, first.AtLeast // a later attempt may ask for an index after the request's own
			*first = *op
			first.Call, first.AtLeast = call, atLeast
		default:
			first.Return = min(first.Return, op.Return) // attempts may overlap, so a later one may get its response first
			t.judged++
			if op.Version != first.Version || op.N != first.N {
				t.broken("a repeated request got a different answer", first, op)
			}
		}
	}
	slices.SortStableFunc(done, func(a, b *history.Op) int { return cmp.Compare(a.Call, b.Call) })
	return done
}
