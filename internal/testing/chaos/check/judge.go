package check

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// promises describes the invariants, beginning with I1.
var promises = [...]string{
	"writes and strong reads of one session or item are linearizable",
	"log out everywhere is atomic",
	"clients read their own writes through any node",
	"successive reads of one client never go back in time",
	"a local read returns a state that existed",
	"a revoked session stays dead, and a taken item stays deleted",
	"no acknowledged write is lost, and no value appears that was never written",
	"no session or item expires early",
	"no session or item is served after its expiry",
	"a renewed session is not swept",
	"events are ordered, unique and complete",
	"nodes at the same index have the same state, and each term has one leader",
	"a lock on the Redis port has at most one holder",
	"a fault of some nodes causes no error on the Redis port of the others",
	"a token from before a step-up never reads the new login",
	"no session in which staff acts outlives the user's log out everywhere or the staff member's session",
	"no JWT is issued after a logout, and every node publishes the keys that verify it",
	"every created and revoked event arrives at a webhook, and those of one user in order",
	"an honest visitor gets 401 only after a timeout, counted from her last successful use",
	"one sick node fails no visitor's call, and causes no lasting delay in a client library",
	"a slow node fails no call of a client library, and a very slow one delays none after ten seconds",
	"an overload ends with its cause through every client library, and logouts get through",
	"the leader stays if all nodes are equally slow, overloaded, or far apart",
	"a frozen follower delays a client library's call by only about a second",
	"if the status says that the cluster survives the loss of a node, logins work again in time",
}

// exercised lists the invariants that every run must test. The others need a logout everywhere, expiries, events, state
// hashes or certain faults.
func exercised(h *history.History) []string {
	all := []string{"I1", "I3", "I4", "I5", "I6", "I7"}
	// In a short run with many faults, it can happen that nobody gets a lock.
	if slices.ContainsFunc(h.Ops, func(op history.Op) bool { return op.Kind == history.Release && op.Outcome == history.OK }) {
		all = append(all, "I13")
	}
	if slices.ContainsFunc(h.Ops, func(op history.Op) bool { return op.Staff != 0 }) {
		all = append(all, "I15", "I16")
	}
	if slices.ContainsFunc(h.Ops, func(op history.Op) bool { return op.Kind == history.Issue }) {
		all = append(all, "I17")
	}
	if h.Webhook {
		all = append(all, "I18")
	}
	if len(h.Visits) > 0 {
		all = append(all, "I19")
	}
	return all
}

// Judge checks all invariants, and whether the run contained enough requests, faults and leader changes to prove anything.
func Judge(h *history.History, d Demands) Judgement {
	r := newRun(h)
	var t [len(promises)]tally
	g := r.newRegister()
	for s := uint32(1); int(s) < len(r.lives); s++ {
		g.fill(s)
		g.increasingVersions(&t[0])
		g.wrongConflicts(&t[0])
		g.readsOwnWrites(&t[2])
		g.monotonicReads(&t[3])
		g.existingStates(&t[4])
		g.finalReads(&t[6])
		g.earlyExpiry(&t[7], &t[9])
	}
	t[1] = r.atOnce()
	t[5], t[8], t[15], t[16] = r.usesAfterEnd()
	r.verified(&t[16])
	t[17] = r.webhook()
	t[18], t[19] = r.stayedLoggedIn(), r.unhurt()
	t[20], t[21], t[22], t[23] = r.recovered(), r.overloadsEnded(), r.leaderStayed(), r.leftFrozenNodes()
	t[24] = r.survivedLosses()
	t[14] = r.levels()
	r.judgeItems(&t)
	r.lateSessions(&t[8])
	t[10], t[11], t[13] = r.eventStreams(), r.states(), r.unharmed()

	var j Judgement
	for i := range t {
		j.Verdicts = append(j.Verdicts, t[i].verdict(fmt.Sprintf("I%d", i+1), promises[i]))
	}
	j.Shortcomings = shortcomings(h, d, j.Verdicts)
	return j
}

// shortcomings returns the reasons why the run proves too little.
func shortcomings(h *history.History, d Demands, verdicts []Verdict) (why []string) {
	responses := 0
	for i := range h.Ops {
		if h.Ops[i].Outcome == history.OK {
			responses++
		}
	}
	if responses < max(d.Responses, 1) {
		why = append(why, fmt.Sprintf("%d requests succeeded, but at least %d are needed", responses, max(d.Responses, 1)))
	}
	if n := changes(h); n < d.LeaderChanges {
		why = append(why, fmt.Sprintf("the leader changed %d times, but at least %d changes are needed", n, d.LeaderChanges))
	}
	if len(h.Faults) < d.Faults {
		why = append(why, fmt.Sprintf("there were %d faults, but at least %d are needed", len(h.Faults), d.Faults))
	}
	for _, f := range h.Faults {
		if f.Proof == "" {
			why = append(why, fmt.Sprintf("nothing shows that the fault %q took effect", f.Name))
		}
	}
	demanded := d.Exercised
	if demanded == nil {
		demanded = exercised(h)
	}
	for _, v := range verdicts {
		if v.Result == NotExercised && slices.Contains(demanded, v.Invariant) {
			why = append(why, fmt.Sprintf("no request tested %s: %s", v.Invariant, v.Promise))
		}
	}
	return why
}
