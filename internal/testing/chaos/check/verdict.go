package check

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// Result says whether an invariant held.
type Result uint8

// The results.
const (
	NotExercised Result = iota // no request tested the invariant
	Held
	Broken
	SlowHost // a time limit was missed, but not without the machine's own stalls. The run fails all the same.
)

func (r Result) String() string {
	return [...]string{"not exercised", "held", "broken", "SLOW HOST"}[r]
}

// Verdict is the result for one invariant, with an example if it was violated.
type Verdict struct {
	Invariant string // "I1" to "I25"
	Promise   string // a description of the invariant
	Result    Result
	Judged    int // number of responses that were checked for this invariant
	Breaches  int // number of responses that violated the invariant
	// The fields Why and Ops describe one violation: the one that can be shown with the fewest requests. Ops holds these
	// requests, sorted by Call, and may be empty.
	Why string
	Ops []history.Op
}

func (v Verdict) String() string {
	line := fmt.Sprintf("%-4s %-13s %9d judged  %s", v.Invariant, v.Result, v.Judged, v.Promise)
	if v.Result == Broken {
		line += fmt.Sprintf("\n%d times, for example: %s", v.Breaches, v.Why)
		for i := range v.Ops {
			line += "\n  " + v.Ops[i].String()
		}
	}
	if v.Result == SlowHost {
		line += "\n" + v.Why
	}
	return line
}

// Demands states what a run must contain to prove anything.
type Demands struct {
	Responses     int      // minimum number of successful requests
	LeaderChanges int      // minimum number of leader changes
	Faults        int      // minimum number of faults; a fault that had no visible effect always fails the run
	Exercised     []string // invariants that must have been tested; nil means those in the function exercised
}

// Judgement is the result for all invariants.
type Judgement struct {
	Verdicts     []Verdict // I1 to I25
	Shortcomings []string  // the reasons why the run proves too little
}

// Err returns nil if every invariant held and the run met the demands.
func (j Judgement) Err() error {
	var faults []error
	for _, v := range j.Verdicts {
		if v.Result == Broken {
			faults = append(faults, fmt.Errorf("%s is broken: %s", v.Invariant, v.Why))
		}
		if v.Result == SlowHost {
			faults = append(faults, fmt.Errorf("the host was too slow to check %s: %s", v.Invariant, v.Why))
		}
	}
	for _, w := range j.Shortcomings {
		faults = append(faults, errors.New("the run proves too little: "+w))
	}
	return errors.Join(faults...)
}

// tally collects the findings about one invariant.
type tally struct {
	judged, breaches int
	why              string
	ops              []history.Op
	slowHost         string // a missed time limit that the machine's stalls explain
}

// broken counts a violation. The violation with the fewest requests becomes the example in the verdict.
func (t *tally) broken(why string, ops ...*history.Op) {
	t.breaches++
	if t.breaches > 1 && len(ops) >= len(t.ops) {
		return
	}
	t.why, t.ops = why, make([]history.Op, len(ops))
	for i, op := range ops {
		t.ops[i] = *op
	}
	slices.SortStableFunc(t.ops, func(a, b history.Op) int { return cmp.Compare(a.Call, b.Call) })
}

// tooSlow counts a missed time limit. It's a violation unless the limit is met without the time that the machine lost.
func (t *tally) tooSlow(why string, metWithoutStalls bool) {
	if metWithoutStalls {
		t.slowHost = why
	} else {
		t.broken(why)
	}
}

func (t *tally) verdict(invariant, promise string) Verdict {
	v := Verdict{Invariant: invariant, Promise: promise, Judged: t.judged, Breaches: t.breaches, Why: t.why, Ops: t.ops}
	switch {
	case t.breaches > 0:
		v.Result = Broken
	case t.slowHost != "":
		v.Result, v.Why = SlowHost, t.slowHost
	case t.judged > 0:
		v.Result = Held
	}
	return v
}
