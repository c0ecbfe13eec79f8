package timeline

import (
	"math"
	"slices"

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

// addFrozen records the members that report that they were frozen, unless the record has that outage already. If they were a
// majority, no leader could record it at the time.
func (r *record) addFrozen(status *clusterstatus.Status, now int64) {
	for _, m := range status.Members {
		f := m.Frozen
		if f == nil || !m.Configured || f.From < r.Since || now-f.Until > recentMS {
			continue
		}
		known := func(e *event) bool {
			return e.Kind == KindDown && !e.stalled() && e.Node == m.ID && e.At <= f.Until+slackMS && (e.lasts() || e.Until >= f.From)
		}
		if r.lastIndex(known) < 0 {
			r.add(event{At: f.From, Until: f.Until, Kind: KindDown, Node: m.ID})
		}
	}
}

// addStall records the time in which no member had a leader, unless the record has it already. If an election has ended that
// time, its pause is corrected.
func (r *record) addStall(status *clusterstatus.Status, now int64) {
	from, until, ok := commonGap(status.Members)
	if !ok || from < r.Since || now-until > recentMS {
		return
	}
	pause := until - from
	during := func(e *event) bool { return e.At <= until+slackMS && max(e.last(), e.Until) >= from }
	elected := r.lastIndex(func(e *event) bool { return during(e) && e.Kind == KindElection && e.Cause != causeHandedOver })
	frozenFollower := func(m clusterstatus.Member) bool {
		e := &r.Events[elected]
		return m.ID == e.Node && m.ID != e.From && m.Frozen != nil && m.Frozen.From < until && m.Frozen.Until > from
	}
	if elected >= 0 && slices.ContainsFunc(status.Members, frozenFollower) {
		r.Events[elected].From = "" // the new leader can't know whether the former one stopped responding
	}
	if r.lastIndex(func(e *event) bool { return during(e) && e.PauseMS >= pause-slackMS }) >= 0 {
		return
	}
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
