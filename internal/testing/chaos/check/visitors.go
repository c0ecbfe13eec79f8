package check

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

const (
	// A node collects activity for collecting, and then needs up to sending to commit it.
	collecting = 2 * time.Second
	sending    = 500 * time.Millisecond
	// clockSlack is how much the log's clock may lag behind the clock of the history.
	clockSlack = 100 * time.Millisecond
	// A client library must have left a sick node after leaving. From then on, few calls may be delayed.
	leaving = 3 * time.Second
)

// stayedLoggedIn checks I19: a visitor gets 401 only if the idle timeout has passed since her last successful use.
func (r *run) stayedLoggedIn() (t tally) {
	lastUse := make(map[string]*history.Visit)
	for i := range r.Visits {
		v := &r.Visits[i]
		if last := lastUse[v.Session]; last != nil && v.Return < last.Call+last.Lasts-clockSlack {
			t.judged++
			if v.Outcome == history.Dead {
				t.broken(fmt.Sprintf("an honest visitor was logged out\n  %v\n  %v", last, v))
			}
		}
		if v.Outcome == history.OK && !r.mayBeUnsent(v) {
			lastUse[v.Session] = v
		}
	}
	return t
}

// mayBeUnsent reports whether the node that served a visit crashed, froze, or was cut off before it could send the activity.
func (r *run) mayBeUnsent(v *history.Visit) bool {
	if v.Kind == history.Create {
		return false // a login is in the log before it returns
	}
	if v.Node == history.UnknownNode {
		on := *v
		for on.Node = 0; int(on.Node) < len(r.Nodes); on.Node++ {
			if r.mayBeUnsent(&on) {
				return true
			}
		}
		return false
	}
	// The first successful write that began after the activity was due shows when the node could send it.
	sent := time.Duration(math.MaxInt64)
	for i := sort.Search(len(r.Ops), func(i int) bool { return r.Ops[i].Call > v.Return+collecting }); i < len(r.Ops); i++ {
		if op := &r.Ops[i]; op.Node == v.Node && op.Kind.Writes() && op.Outcome == history.OK {
			sent = op.Return + sending
			break
		}
	}
	return slices.ContainsFunc(r.Faults, func(f history.Fault) bool {
		return !f.Orderly && slices.Contains(f.Nodes, v.Node) && f.From <= sent && v.Call <= f.To
	})
}

// unhurt checks I20: one sick node causes no failed call, and no lasting delay in a client library.
func (r *run) unhurt() (t tally) {
	delayed := r.delayedCall()
	for _, f := range r.Faults {
		if !f.OneSick || f.Degree.IsSlow() { // I21 covers slow nodes
			continue
		}
		var late delays
		for _, v := range r.visitsDuring(f) {
			t.judged++
			if v.Failed() {
				t.broken(fmt.Sprintf("a call failed during %s\n  %v", f.Name, v))
			}
			if v.ByLibrary() && v.Call > f.From+leaving && v.Return < f.To {
				late.add(r, v, delayed)
			}
		}
		late.judge(&t, 10, fmt.Sprintf("still took over %v after the first %v of %s at %.3f", delayed, leaving, f.Name, f.From.Seconds()))
	}
	return t
}

// delays counts calls, the delayed ones among them, and those that are delayed even without the machine's stalls.
type delays struct{ calls, delayed, byCluster int }

func (d *delays) add(r *run, v *history.Visit, limit time.Duration) {
	d.calls++
	if v.Return-v.Call > limit {
		d.delayed++
	}
	if r.withoutStalls(v.Call, v.Return) > limit {
		d.byCluster++
	}
}

// judge tolerates the given number of delayed calls, plus 5% of all calls.
func (d delays) judge(t *tally, tolerated int, what string) {
	tolerated += d.calls / 20
	if d.delayed > tolerated {
		t.tooSlow(fmt.Sprintf("%d of %d calls %s, and %d without the host's stalls", d.delayed, d.calls, what, d.byCluster), d.byCluster <= tolerated)
	}
}

// withoutStalls returns the length of a period, less the time that the machine lost in it.
func (r *run) withoutStalls(from, to time.Duration) time.Duration {
	return to - from - r.Stalled(from, to)
}

// visitsDuring returns the visits that overlap a fault, except those that also overlap a fault of several nodes.
func (r *run) visitsDuring(f history.Fault) (visits []*history.Visit) {
	for i := range r.Visits {
		v := &r.Visits[i]
		if during(v, f) && !slices.ContainsFunc(r.Faults, func(other history.Fault) bool { return !other.OneSick && during(v, other) }) {
			visits = append(visits, v)
		}
	}
	return visits
}

// delayedCall returns the duration above which a call counts as delayed. A saturated machine delays calls without any fault, so
// the limit rises with their usual duration.
func (r *run) delayedCall() time.Duration { return max(300*time.Millisecond, 3*r.usualCall()) }

// usualCall returns the median duration of a client library's calls in the two seconds before the first fault.
func (r *run) usualCall() time.Duration {
	var took []time.Duration
	for _, v := range r.Visits {
		if v.ByLibrary() && len(r.Faults) > 0 && v.Call >= r.Faults[0].From-2*time.Second && v.Return < r.Faults[0].From {
			took = append(took, v.Return-v.Call)
		}
	}
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[len(took)/2]
}

func during(v *history.Visit, f history.Fault) bool { return v.Call <= f.To && f.From <= v.Return }
