package check

import (
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// Items expire by the timestamps in log entries, but responses about items contain only the remaining time. The checks
// therefore use the time that has elapsed in the test program. They tolerate the greatest difference between this time and
// the timestamps (run.leap).

// goneEarly checks I8 (no item expires early): an item exists until its expiry unless a request may have ended it. An item
// that is missing in a final read is reported as a violation of I7 (no acknowledged write is lost) instead.
func (g *register) goneEarly(lost, expired *tally) {
	if g.leap == history.Forever {
		return
	}
	var alive, ends prefixMax
	for _, op := range g.ops {
		switch {
		case drops(op):
			ends.add(int64(op.Call), int64(op.Return), op)
		case op.Outcome == history.OK && op.Remaining > 0 && (op.Strong || op.Kind.Writes()):
			alive.add(int64(op.Return), int64(op.Call), op)
		}
	}
	alive.build()
	ends.build()
	for _, op := range g.ops {
		if op.Outcome != history.Dead && (op.Kind != history.Add || op.Outcome != history.OK) {
			continue
		}
		was := alive.before(int64(op.Call))
		if was == nil {
			continue
		}
		if end := ends.before(int64(op.Return) + 1); end != nil && end.value >= was.value {
			continue
		}
		t := expired
		if g.final(op) {
			t = lost
		}
		t.judged++
		if op.Return-was.op.Call+g.leap < was.op.Remaining {
			t.broken("an item was missing before its expiry, and no request had ended it", was.op, op)
		}
	}
}

// servedLate checks I9 (no item is served after its expiry): a read must not return an item that had certainly expired
// before the read began.
func (g *register) servedLate(t *tally) {
	var extended prefixMax
	var longest time.Duration
	for _, op := range g.ops {
		longest = max(longest, op.Remaining)
		if op.Kind.Writes() && !drops(op) && (op.Outcome == history.OK || op.Outcome == history.Unknown) {
			extended.add(int64(op.Call), int64(op.Return), op)
		}
	}
	extended.build()
	for _, op := range g.ops {
		if op.Kind != history.Get || op.Outcome != history.OK && op.Outcome != history.Dead {
			continue
		}
		if op.Outcome == history.OK && op.Remaining <= 0 && !op.Redis {
			t.broken("an item was served with no remaining time", op)
		}
		last := extended.before(int64(op.Return) + 1)
		if last == nil || last.value == int64(history.Forever) || g.leap == history.Forever {
			continue
		}
		if op.Call-time.Duration(last.value) <= longest+resolution+g.leap {
			continue
		}
		t.judged++
		if op.Outcome == history.OK {
			t.broken("an item was served after its expiry", last.op, op)
		}
	}
}
