package timeline

import (
	"github.com/holdfastdb/holdfast/session"
)

// Level says how bad an event was.
type Level string

// The levels.
const (
	LevelInfo Level = "info"
	LevelWarn Level = "warn" // something has failed, and the cluster went on
	LevelFail Level = "fail" // requests have failed
)

// Page is the response of GET /cluster/timeline/.
type Page struct {
	Events []View `json:"events"` // the newest first
	// CompleteSince is the time since which no event is missing. List returns 0 if the cluster records none yet.
	CompleteSince  session.Time `json:"complete_since"`
	Elections      int          `json:"elections"`        // changes of the leader, including those that are not listed because of the limit
	LongestPauseMS int64        `json:"longest_pause_ms"` // the longest pause of writes
}

// View is an event for readers.
type View struct {
	At    session.Time `json:"at"` // when it occurred last
	Kind  Kind         `json:"kind"`
	Level Level        `json:"level"`
	Node  string       `json:"node,omitempty"`
	Text  string       `json:"text"` // one or two sentences
	// PauseMS is how long no write was possible.
	PauseMS *int64 `json:"pause_ms,omitempty"`
	// Until is when a node that was down came back.
	Until session.Time `json:"until,omitzero"`
	Count int          `json:"count"` // how often it has occurred
	// Since is when an event that has occurred several times occurred first.
	Since session.Time `json:"since,omitzero"`
	By    string       `json:"by,omitempty"` // who has caused it: a person or the name of a key
}

// page returns the events since the given time.
func (r *record) page(since int64, limit int) Page {
	p := Page{Events: []View{}, CompleteSince: session.Time(r.Since)}
	for i := len(r.Events) - 1; i >= 0; i-- {
		e := &r.Events[i]
		if max(e.last(), e.Until) < since && !e.lasts() {
			continue
		}
		if e.Kind == KindElection || e.Kind == KindStart && e.PauseMS > 0 {
			p.Elections += max(e.Count, 1)
		}
		p.LongestPauseMS = max(p.LongestPauseMS, e.PauseMS)
		if len(p.Events) < limit {
			p.Events = append(p.Events, e.view())
		}
	}
	return p
}

func (e *event) view() View {
	v := View{
		At: session.Time(e.last()), Kind: e.Kind, Node: e.Node, Count: max(e.Count, 1), By: e.By, Level: e.level(), Text: e.text(),
	}
	if e.Count > 1 {
		v.Since = session.Time(e.At)
	} else {
		v.Until = session.Time(e.Until)
	}
	if e.Kind == KindElection || e.PauseMS > 0 {
		v.PauseMS = &e.PauseMS
	}
	return v
}

// longPauseMS is the pause of writes from which on requests fail, because the clients' requests reach their time limit.
const longPauseMS = 5000

func (e *event) level() Level {
	switch e.Kind {
	case KindElection:
		switch {
		case e.PauseMS >= longPauseMS:
			return LevelFail
		case e.Cause != causeHandedOver:
			return LevelWarn
		}
	case KindStart:
		if e.Cause != causeFormed && e.Cause != causeOnlyNode {
			return LevelFail
		}
	case KindDown:
		if e.PauseMS >= longPauseMS {
			return LevelFail
		}
		if e.Cause != causeStopped {
			return LevelWarn
		}
	case KindRestore:
		if e.Cause == causeFailed {
			return LevelWarn
		}
	case KindArchiveFailed, KindDiskLow, KindStorageLost:
		return LevelWarn
	}
	return LevelInfo
}
