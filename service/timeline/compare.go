package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

const (
	// downAfter is how long a member must be unresponsive before that is an event. A single request may fail because a machine is
	// overloaded.
	downAfter = 2 * time.Second
	// startGrace is how long members may start later than the first ones after the whole cluster was down.
	startGrace = 15 * time.Second
	// handOverGrace is how soon after a transfer of the leadership the former leader must stop, so that the timeline says that
	// somebody has stopped it, and not that it has failed. A node hands the leadership over before it stops.
	handOverGrace = 15 * time.Second
)

// state is what the recorder knows about the cluster: the status that it has compared last.
type state struct {
	Cluster string             `json:"cluster"`
	Term    uint64             `json:"term"`              // of the last election in the timeline
	Key     string             `json:"key,omitempty"`     // name of the cluster key with which the members sign
	OldKey  bool               `json:"old_key,omitempty"` // members still accept the key before that
	Started int64              `json:"started,omitempty"` // when the cluster started after all nodes were down
	Members map[string]*member `json:"members"`
}

type member struct {
	Voter       bool   `json:"voter,omitempty"`
	Started     string `json:"started,omitempty"`
	Version     string `json:"version,omitempty"`
	Down        int64  `json:"down,omitempty"` // since when the member does not respond
	Draining    bool   `json:"draining,omitempty"`
	Awaited     bool   `json:"awaited,omitempty"` // the member has not responded since the whole cluster was down
	DiskLow     bool   `json:"disk_low,omitempty"`
	StorageLost bool   `json:"storage_lost,omitempty"`
	Archive     string `json:"archive,omitempty"`  // time of the newest archive
	Failures    uint64 `json:"failures,omitempty"` // archives that failed in the member's present process

	missed int64 // since when the member does not respond, if that is not an event yet
}

// compare updates the state and returns what has happened since the last call, the oldest first.
func (s *state) compare(seen *Observation) []event {
	var events []event
	now := seen.At.UnixMilli()
	first, restored := s.Members == nil, s.Cluster != "" && s.Cluster != seen.Status.Cluster
	if restored {
		// A restore gives the cluster a new id. The state may be that of another cluster, from which the archive is.
		events = append(events, event{At: now, Kind: KindRestore})
		s.Term = seen.Election.Term
	}
	s.Cluster = seen.Status.Cluster
	responding := make(map[string]*clusterstatus.Member)
	for i := range seen.Status.Members {
		if m := &seen.Status.Members[i]; m.Configured && m.State != clusterstatus.StateDown {
			responding[m.ID] = m
		}
	}
	lost := seen.Election.lostSince(s.Term)
	events = append(events, s.compareLeader(seen, responding)...)
	// Otherwise the members have archives and failures from before the record.
	formed := len(events) > 0 && events[len(events)-1].justFormed(now)
	if s.Members == nil {
		s.Members = make(map[string]*member)
	}
	present := make(map[string]bool)
	for i := range seen.Status.Members {
		m := &seen.Status.Members[i]
		if !m.Configured {
			continue
		}
		present[m.ID] = true
		before := s.Members[m.ID]
		if before == nil {
			before = &member{Voter: m.Voter, Started: m.Started, Version: m.Version}
			if m.Archive != nil && (first && !formed || restored) {
				before.Archive, before.Failures = m.Archive.At, m.Archive.Failures
			}
			s.Members[m.ID] = before
			if !first && !restored {
				events = append(events, event{At: now, Kind: KindJoin, Node: m.ID})
			}
		}
		events = append(events, s.compareMember(before, m, seen, lost)...)
	}
	for _, id := range slices.Sorted(maps.Keys(s.Members)) {
		if !present[id] {
			delete(s.Members, id)
			if !restored {
				events = append(events, event{At: now, Kind: KindLeave, Node: id})
			}
		}
	}
	events = append(events, s.compareKeys(responding, now)...)
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.At, b.At) })
	return events
}

// lostSince returns when the former leader was lost, if it was lost after the given term. Members that are missing at the first
// observation of the new leader went away at that time, because nobody could record it before.
func (e *Election) lostSince(term uint64) int64 {
	if e.Term <= term || e.HandedOver || e.Former == "" {
		return 0
	}
	return e.At.Add(-e.Pause).UnixMilli()
}

// compareLeader returns the event of a new leader's election.
func (s *state) compareLeader(seen *Observation, responding map[string]*clusterstatus.Member) []event {
	e := seen.Election
	if e.Term <= s.Term {
		return nil
	}
	s.Term = e.Term
	one := event{At: e.At.UnixMilli(), Kind: KindElection, Node: seen.Status.Leader, From: e.Former, PauseMS: e.Pause.Milliseconds()}
	switch {
	case e.Former == "" && e.Pause == 0:
		one.Kind, one.Cause = KindStart, causeFormed
	case s.Members == nil && seen.At.Sub(e.At) > startGrace:
		return nil // it was elected before the cluster could record events
	case e.HandedOver:
		one.Cause = causeHandedOver
	case e.Former == "" && s.allStarted(responding):
		one.Kind, s.Started = KindStart, one.At
		if len(seen.Status.Members) == 1 && len(s.Members) <= 1 {
			one.Cause = causeOnlyNode
			if s.Members == nil {
				one.PauseMS = 0 // the time since holdfast init isn't an outage
			}
		}
		for _, m := range s.Members {
			m.Awaited = true
		}
	}
	return []event{one}
}

// justFormed reports whether this event is the beginning of a cluster, and nothing else can have happened since. A cluster that
// was formed by an earlier release begins its timeline much later.
func (e *event) justFormed(now int64) bool {
	return e.Kind == KindStart && e.Cause == causeFormed && now-e.At <= startGrace.Milliseconds()
}

// allStarted reports whether every member that responds has started since the last status.
func (s *state) allStarted(responding map[string]*clusterstatus.Member) bool {
	for id, m := range responding {
		if before := s.Members[id]; before != nil && before.Started == m.Started {
			return false
		}
	}
	return len(responding) > 0
}

// compareMember returns what has happened to one member. The argument "lost" is the result of lostSince.
func (s *state) compareMember(before *member, m *clusterstatus.Member, seen *Observation, lost int64) (events []event) {
	now := seen.At.UnixMilli()
	add := func(e event) {
		e.At, e.Node = cmp.Or(e.At, now), m.ID
		events = append(events, e)
	}
	if before.Voter != m.Voter {
		switch {
		case m.Voter:
			add(event{Kind: KindPromote})
		case m.Demoted:
			add(event{Kind: KindDemote, Cause: causeOperator})
		default:
			add(event{Kind: KindDemote})
		}
		before.Voter = m.Voter
	}
	starting := before.Awaited && now-s.Started < startGrace.Milliseconds()
	if m.State == clusterstatus.StateDown {
		if before.missing(now, lost) && !starting {
			before.Down = before.missed
			one := event{At: before.Down, Kind: KindDown, Left: seen.Status.FailureTolerance}
			if before.Draining || seen.Election.stopped(m.ID, before.Down) {
				one.Cause = causeStopped
			}
			add(one)
		}
		return events
	}
	if lost != 0 && before.Down == 0 && before.restarted(m) {
		before.Down = lost
		add(event{At: lost, Kind: KindDown})
	}
	if e, ok := before.returned(m, now); ok && (before.Down != 0 || !starting) {
		add(e)
	}
	before.missed, before.Down, before.Started, before.Awaited = 0, 0, m.Started, false
	before.Version, before.Draining = m.Version, m.State == clusterstatus.StateDraining
	if m.DiskLow != before.DiskLow {
		before.DiskLow = m.DiskLow
		kind := KindDiskOK
		if m.DiskLow {
			kind = KindDiskLow
		}
		add(event{Kind: kind})
	}
	if m.StorageLost != "" && !before.StorageLost {
		add(event{Kind: KindStorageLost})
	}
	before.StorageLost = m.StorageLost != ""
	if a := m.Archive; a != nil {
		if a.Failures > before.Failures {
			add(event{Kind: KindArchiveFailed})
		}
		if a.At != before.Archive && madeSince(m.Started, a.At) {
			add(event{Kind: KindArchive, Bytes: a.Bytes})
		}
		before.Archive, before.Failures = a.At, a.Failures
	}
	return events
}

// madeSince reports whether an archive was made after the member had started. Others were in its directory before, and may be
// those of another node.
func madeSince(started, archive string) bool {
	at, err := time.Parse(time.RFC3339, archive)
	since, startedErr := time.Parse(time.RFC3339, started)
	return err == nil && startedErr == nil && !at.Before(since.Truncate(time.Second)) // archives have the time in seconds
}

// missing reports whether a member that does not respond has been away for long enough that it counts as down from now on.
func (before *member) missing(now, lost int64) bool {
	if before.missed == 0 {
		before.missed = cmp.Or(lost, now)
		return false
	}
	return before.Down == 0 && now-before.missed >= downAfter.Milliseconds()
}

// stopped reports whether a member that went away at the given time has handed over the leadership shortly before. A node
// does that when it is stopped.
func (e *Election) stopped(id string, ms int64) bool {
	return e.HandedOver && e.Former == id && ms-e.At.UnixMilli() <= handOverGrace.Milliseconds()
}

// restarted reports whether the member's process has started since the last status.
func (before *member) restarted(m *clusterstatus.Member) bool {
	return before.Started != "" && before.Started != m.Started
}

// returned returns the event of a member that responds again, or whose process has started again since the last status.
func (before *member) returned(m *clusterstatus.Member, now int64) (event, bool) {
	restarted := before.restarted(m)
	if restarted {
		before.Failures = 0 // the member counts them since its process started
	}
	if before.Down == 0 && !restarted {
		return event{}, false
	}
	e := event{At: now, Kind: KindUp}
	if before.Down != 0 {
		e.AwayMS = max(now-before.Down, 1)
	}
	if restarted {
		e.Cause = causeRestarted
		if before.Version != m.Version {
			e.Kind, e.From, e.To = KindUpgrade, before.Version, m.Version
		}
	}
	return e, true
}

// compareKeys returns the steps of a rotation of the cluster key. A step is an event once all members have completed it.
func (s *state) compareKeys(responding map[string]*clusterstatus.Member, now int64) (events []event) {
	key, several := "", false
	for _, m := range responding {
		if len(m.ClusterKeys) == 0 || key != "" && key != m.ClusterKeys[0] {
			return nil
		}
		key = m.ClusterKeys[0]
		several = several || len(m.ClusterKeys) > 1
	}
	if s.Key != "" && key != "" && s.Key != key {
		events = append(events, event{At: now, Kind: KindKeyRotation, Cause: causeUsed})
		s.OldKey = true
	}
	if s.OldKey && !several {
		events = append(events, event{At: now, Kind: KindKeyRotation, Cause: causeRemoved})
		s.OldKey = false
	}
	s.Key = cmp.Or(key, s.Key)
	return events
}
