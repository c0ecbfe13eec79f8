package check

import (
	"fmt"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// After all clients have stopped, traffic.Settle reads every session, item and value with strong consistency through every
// node. These final reads show whether an acknowledged write is lost (I7).

// finalItemReads checks that the last acknowledged write to an item is visible unless the item ended.
func (g *register) finalItemReads(t *tally) {
	if len(g.writes) == 0 {
		return
	}
	last := g.writes[len(g.writes)-1]
	for _, op := range g.ops {
		if g.final(op) && op.Outcome == history.OK && op.Version < last.Version {
			t.broken(fmt.Sprintf("an acknowledged write is lost: the version went back from %d to %d", last.Version, op.Version), last, op)
		}
	}
}

// finalReads checks the final reads of a session.
//
// Each write makes one new version. A session's final version is therefore at least the number of acknowledged writes. It is
// at most that number plus the writes that may have been executed: those without a response and those that got "dead". A
// session must still exist unless it has expired or a request may have ended it.
func (g *register) finalReads(t *tally) {
	if g.Settled == 0 || g.life.create == nil {
		return
	}
	acknowledged, open := uint64(0), uint64(0)
	var last *history.Op // the acknowledged write with the greatest version
	for _, op := range g.ops {
		switch {
		case op.Outcome == history.Unknown && (op.Kind == history.Rotate || g.life.steppedUp):
			return // the final reads may have used an old token, or none were made, so they prove nothing
		case op.Kind.WritesN() && op.Outcome == history.OK:
			acknowledged++
			if last == nil || op.Version > last.Version {
				last = op
			}
		case op.Kind.WritesN() && (op.Outcome == history.Unknown || op.Outcome == history.Dead):
			open++
		case g.final(op):
			t.judged++
			g.finalRead(t, op, last, acknowledged, open)
		}
	}
}

func (g *register) finalRead(t *tally, op, last *history.Op, acknowledged, open uint64) {
	switch {
	case op.Outcome == history.Dead:
		if g.early(op, last) {
			t.broken("an acknowledged session is missing, and no request ended it", last, op)
		}
	case last != nil && op.Version < last.Version:
		t.broken(fmt.Sprintf("an acknowledged write is lost: the version went back from %d to %d", last.Version, op.Version), last, op)
	case op.Version < acknowledged:
		t.broken(fmt.Sprintf("an acknowledged write is lost: %d were acknowledged, but the version is %d", acknowledged, op.Version), last, op)
	case op.Version > acknowledged+open:
		t.broken(fmt.Sprintf("a write was executed twice, or without a request: version %d after %d acknowledged writes and %d with an unknown outcome",
			op.Version, acknowledged, open), last, op)
	}
}
