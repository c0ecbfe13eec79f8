package timeline

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"
)

const (
	// maxRecordBytes limits the document. It has room for about 600 events.
	maxRecordBytes = 64 << 10
	// kept is how long events are kept.
	kept = 7 * 24 * time.Hour
	// maxRepeats is how many events of one kind and node are listed within repeatWindow. Further ones are combined with the
	// last of them until there is none for flapWindow, so that a node that fails again and again does not fill the timeline.
	maxRepeats   = 5
	repeatWindow = 10 * time.Minute
	flapWindow   = 2 * time.Minute
	// shortOutage is the longest time for which a node may be away without an event of its return. The event of its failure
	// then says how long it was away.
	shortOutage = time.Minute
)

// record is the document. The events are in the order in which they occurred last.
type record struct {
	Since  int64   `json:"since"` // the record is complete since then
	State  state   `json:"state"`
	Audit  uint64  `json:"audit,omitempty"` // last entry of the audit trail that is an event of its own
	Asked  uint64  `json:"asked,omitempty"` // last entry that explains an archive on demand
	Events []event `json:"events"`
}

// observe compares an observation with the state and adds the differences.
func (r *record) observe(seen *Observation) {
	now := seen.At.UnixMilli()
	rejected := rejected(seen.Audit)
	for _, e := range r.State.compare(seen) {
		if e.Kind == KindArchive || e.Kind == KindArchiveFailed {
			e.By = r.askedBy(&e, seen, rejected) // before it is combined with others
		}
		r.add(e)
	}
	if r.Since == 0 {
		r.Since = now
		if len(r.Events) > 0 && r.Events[0].justFormed(now) {
			r.Since = min(now, r.Events[0].At)
		}
	}
	r.addFrozen(&seen.Status, now)
	r.addStall(&seen.Status, now)
	r.addAudited(seen.Audit, rejected)
	slices.SortStableFunc(r.Events, func(a, b event) int { return cmp.Compare(a.last(), b.last()) })
	r.removeOld(now)
}

// add adds an event, or combines it with an earlier one.
func (r *record) add(e event) {
	switch e.Kind {
	case KindUp, KindUpgrade:
		if r.closeOutage(&e) {
			return
		}
	case KindLeave:
		if i := r.openOutage(e.Node); i >= 0 {
			r.Events[i].Until = e.At
		}
	case KindArchive, KindArchiveFailed:
		if !r.addArchive(&e) {
			r.Events = append(r.Events, e)
		}
		return
	}
	r.Events = append(r.Events, e)
	r.combineRepeated(&e)
}

// closeOutage sets the end of the outage from which a node has returned, and reports whether the return needs no event of its
// own.
func (r *record) closeOutage(back *event) bool {
	if back.AwayMS == 0 {
		return false // the outage was too short to be noticed
	}
	i := r.openOutage(back.Node)
	if i < 0 {
		return false // it was so long ago that it was deleted
	}
	down := &r.Events[i]
	down.Until = back.At
	if back.Cause == causeRestarted && down.Cause == "" {
		down.Cause = causeRestarted
	}
	short := back.AwayMS <= shortOutage.Milliseconds()
	if short && back.Kind == KindUpgrade {
		down.Kind, down.From, down.To, down.AwayMS = KindUpgrade, back.From, back.To, back.AwayMS
	}
	r.combineRepeated(down)
	return short
}

// openOutage returns the position of the event of a node that is down, or -1.
func (r *record) openOutage(node string) int {
	return r.lastIndex(func(e *event) bool { return e.lasts() && e.Node == node })
}

// addArchive combines an archive with the earlier ones of the same node and day, and a failure with the earlier ones since
// the node's last archive. Archives that somebody has asked for remain apart from those that were due.
func (r *record) addArchive(e *event) bool {
	i := r.lastIndex(func(other *event) bool {
		return other.Node == e.Node && other.Cause == e.Cause && (other.Kind == KindArchive || other.Kind == KindArchiveFailed)
	})
	if i < 0 || r.Events[i].Kind != e.Kind || r.Events[i].By != e.By || day(r.Events[i].At) != day(e.At) {
		return false
	}
	r.Events[i].repeat(e)
	return true
}

func day(ms int64) int64 { return ms / (24 * time.Hour).Milliseconds() }

// combineRepeated combines the last event with the one before of the same kind and node, if there are too many of them.
// Elections of different nodes are of the same kind, but a planned one, a failure and a long pause are not.
func (r *record) combineRepeated(last *event) {
	alike := func(e *event) bool {
		return e.Kind == last.Kind && e.level() == last.level() && e.stalled() == last.stalled() &&
			(e.Node == last.Node || e.Kind == KindElection)
	}
	var repeats []int
	for i := range r.Events {
		if e := &r.Events[i]; alike(e) && last.At-max(e.last(), e.Until) <= repeatWindow.Milliseconds() {
			repeats = append(repeats, i)
		}
	}
	n := len(repeats)
	if n < 2 || last.lasts() {
		return
	}
	again, before := r.Events[repeats[n-1]], &r.Events[repeats[n-2]]
	flaps := before.Count > 1 && again.At-before.last() <= flapWindow.Milliseconds()
	if n <= maxRepeats && !flaps {
		return
	}
	before.repeat(&again)
	r.Events = slices.Delete(r.Events, repeats[n-1], repeats[n-1]+1)
}

// repeat records that an event has occurred again.
func (e *event) repeat(again *event) {
	e.Count = max(e.Count, 1) + max(again.Count, 1)
	e.Until = max(again.At, again.Until)
	e.Node, e.Bytes, e.To = again.Node, again.Bytes, again.To
	e.PauseMS = max(e.PauseMS, again.PauseMS)
	e.Left = min(e.Left, again.Left)
	if e.Cause != again.Cause {
		e.Cause = ""
	}
	if e.By != again.By {
		e.By = ""
	}
}

// lastIndex returns the position of the last event that matches, or -1.
func (r *record) lastIndex(matches func(*event) bool) int {
	for i := len(r.Events) - 1; i >= 0; i-- {
		if matches(&r.Events[i]) {
			return i
		}
	}
	return -1
}

// removeOld deletes the oldest events.
func (r *record) removeOld(now int64) {
	old := 0
	for old < len(r.Events) && now-r.Events[old].last() > kept.Milliseconds() {
		old++
	}
	r.remove(old)
}

func (r *record) remove(oldest int) {
	if oldest > 0 {
		r.Since = max(r.Since, r.Events[oldest-1].last()+1)
		r.Events = slices.Delete(r.Events, 0, oldest)
	}
}

// encode returns the document. It deletes the oldest events if the document would be too large.
func (r *record) encode() ([]byte, error) {
	for {
		text, err := json.Marshal(r)
		if err != nil || len(text) <= maxRecordBytes || len(r.Events) == 0 {
			return text, err
		}
		r.remove(len(r.Events)/10 + 1)
	}
}
