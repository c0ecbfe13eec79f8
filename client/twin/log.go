package twin

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// eventLog holds the cluster's clock, its log index and its events.
type eventLog struct {
	cluster string
	index   uint64
	ahead   time.Duration // how far the cluster's clock is ahead of this machine's
	events  []event
	news    chan struct{} // closed and replaced when there are new events
}

// event is an event with its position.
type event struct {
	holdfast.Event
	place
}

type place struct{ index, ordinal uint64 }

func (p place) String() string { return fmt.Sprintf("%d-%d", p.index, p.ordinal) }

func (p place) compare(other place) int {
	return cmp.Or(cmp.Compare(p.index, other.index), cmp.Compare(p.ordinal, other.ordinal))
}

func parsePlace(text string) (place, error) {
	var p place
	if _, err := fmt.Sscanf(text, "%d-%d", &p.index, &p.ordinal); err != nil {
		return p, invalid("%q is not an event id", text)
	}
	return p, nil
}

func newLog() eventLog {
	return eventLog{cluster: hex.EncodeToString(random(8)), index: 1, news: make(chan struct{})}
}

func (l *eventLog) now() time.Time { return time.Now().Add(l.ahead).UTC().Truncate(time.Millisecond) }

func (l *eventLog) text() string { return fmt.Sprintf("%s.%d", l.cluster, l.index) }

// write starts a write: it advances the index. All events of the write get this index.
func (l *eventLog) write() { l.index++ }

func (l *eventLog) record(what holdfast.EventType, about *session, reason string) {
	at := place{index: l.index}
	if n := len(l.events); n > 0 && l.events[n-1].index == l.index {
		at.ordinal = l.events[n-1].ordinal + 1
	}
	var impersonator *holdfast.Impersonator
	if about.Impersonator != nil {
		impersonator = &holdfast.Impersonator{UserID: about.Impersonator.UserID}
	}
	var device *holdfast.Device // only the events of a user's history have one
	if isInHistory(about.UserID, what, reason) {
		last := about.Device
		device = &last
	}
	l.events = append(l.events, event{place: at, Event: holdfast.Event{
		ID: at.String(), Type: what, Time: l.now(), SessionID: about.ID, UserID: about.UserID, TenantID: about.TenantID,
		Version: about.Version, Reason: reason, Impersonator: impersonator, Device: device, Store: about.Store,
	}})
	close(l.news)
	l.news = make(chan struct{})
}

// isInHistory reports whether a user's history shows such an event.
func isInHistory(user string, what holdfast.EventType, reason string) bool {
	return user != "" && what != holdfast.EventUpdated && what != holdfast.EventRefreshed &&
		(what != holdfast.EventRotated || reason != "")
}

// erase deletes a user's events, and removes the user's device from the events of those whom they impersonated.
func (l *eventLog) erase(user string) {
	l.events = slices.DeleteFunc(l.events, func(e event) bool { return e.UserID == user })
	for i, e := range l.events {
		if e.Impersonator != nil && e.Impersonator.UserID == user {
			l.events[i].Device = nil
		}
	}
}

// end returns the position after all events.
func (l *eventLog) end() place { return place{l.index, math.MaxUint32} }

// eventFilter selects events. Empty fields match all events.
type eventFilter struct {
	UserID, SessionID string
	Type              holdfast.EventType
}

// after returns the events after a position that match a filter.
func (l *eventLog) after(p place, want eventFilter) []event {
	from, _ := slices.BinarySearchFunc(l.events, p, func(e event, p place) int { return cmp.Or(e.compare(p), -1) })
	var found []event
	for _, e := range l.events[from:] {
		if (want.UserID == "" || want.UserID == e.UserID) && (want.SessionID == "" || want.SessionID == e.SessionID) &&
			(want.Type == "" || want.Type == e.Type) {
			found = append(found, e)
		}
	}
	return found
}
