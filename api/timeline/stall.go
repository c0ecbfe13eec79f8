package timeline

import (
	"math"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// An election doesn't show every pause of writes. After a majority was frozen, the leader may stay, or lose an election moments
// after its followers got its buffered heartbeats. So the members' gaps count too.

const (
	// minStallMS is the shortest gap of all members that is an event.
	minStallMS = 2000
	// slackMS is how much the members' gaps and an election may differ about the same pause.
	slackMS = 1500
	// recentMS is how long after its end a gap counts. Later, other members may be the majority.
	recentMS = 60_000
)

// addStall records the time in which no member had a leader, unless the record has it already. If an election has ended that
// time, its pause is corrected.
func (r *record) addStall(status *clusterstatus.Status, now int64) {
	from, until, ok := commonGap(status.Members)
	if !ok || from < r.Since || now-until > recentMS {
		return
	}
	pause := until - from
	during := func(e *event) bool { return e.At <= until+slackMS && max(e.last(), e.Until) >= from }
	if r.lastIndex(func(e *event) bool { return during(e) && e.PauseMS >= pause-slackMS }) >= 0 {
		return
	}
	elected := r.lastIndex(func(e *event) bool { return during(e) && e.Kind == KindElection && e.Cause != causeHandedOver })
	if elected >= 0 {
		r.Events[elected].PauseMS = pause
		return
	}
	r.add(event{At: from, Until: until, Kind: KindDown, Node: status.Leader, PauseMS: pause})
}

// commonGap returns the time that the gaps of all responding members share. One member's gap only shows that this member was
// away, but no write can succeed without one of a majority.
func commonGap(members []clusterstatus.Member) (from, until int64, ok bool) {
	until = math.MaxInt64
	voters, witnesses := 0, 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
		if m.Gap == nil {
			continue
		}
		if m.Voter && m.Gap.From != 0 { // a process doesn't know what happened before it started
			witnesses++
		}
		from = max(from, m.Gap.From)
		if m.Gap.Until != 0 {
			until = min(until, m.Gap.Until)
		}
	}
	return from, until, witnesses > voters/2 && until != math.MaxInt64 && until-from >= minStallMS
}

// stalled reports whether addStall has added the event. It's stored as a failure of the leader, which older releases can show.
func (e *event) stalled() bool { return e.Kind == KindDown && e.PauseMS > 0 }
