package fsm

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// The history of a user holds the logins, and what has ended or endangered them. It is a linked
// list through the events: the record about the user names the newest event, and each event the
// one before. So a login writes no more keys than it would without a history.

const (
	// maxOldHistory limits the events that are older than those in the list of all events. The
	// oldest are deleted first.
	maxOldHistory = 5_000_000
	// Versions 1 and 2 of the sweep command delete at most maxHistoryDropped events of histories, and keep
	// such events for fixedHistoryKept.
	maxHistoryDropped = 100
	fixedHistoryKept  = 30 * 24 * time.Hour
)

// hasHistory reports whether events of this log entry belong to histories.
func hasHistory(m *format.Meta, index uint64) bool {
	return m.JournalLevelAt != 0 && index > m.JournalLevelAt
}

// inHistory reports whether an event belongs to the history of its user.
func inHistory(m *format.Meta, e *session.Event) bool {
	if !hasHistory(m, e.ID.Index) || e.UserID == "" {
		return false
	}
	switch e.Type {
	case session.EventUpdated, session.EventRefreshed:
		return false
	case session.EventRotated:
		return e.Reason == reasonStepUp
	}
	return true
}

// addToHistory makes a new event the newest one in the history of its user, unless "count" has done so.
func (e *entry) addToHistory(added *session.Event, device *session.Device) {
	added.Device = *device
	added.Device.FirstUserAgent = "" // no response has it
	if a, raw := e.account(added.UserID); a.LastEvent != added.ID {
		e.previousEvent, a.LastEvent = a.LastEvent, added.ID
		e.saveAccount(added.UserID, a, raw)
	}
	added.Previous = e.previousEvent
}

// dropHistory deletes the events that are only in histories, if they are too old or too many.
func (e *entry) dropHistory(limit int, kept time.Duration) (more bool) {
	if e.meta.OldHistory == 0 {
		return false
	}
	from := e.m.swept.history
	if from == nil {
		from = []byte{format.PrefixEvent}
	}
	read := 0
	for p := range e.each(from, format.EventKey(e.meta.EventFloor), limit) {
		read++
		old := decodeEvent(format.ParseEventKey(p.key), p.value)
		if e.meta.OldHistory-e.meta.OldMassEvents <= e.m.Limits.OldHistory && e.now < old.Time.Add(kept) {
			return false
		}
		e.removeFromHistory(&old, p.value)
		e.m.swept.history = append(slices.Clip(p.key), 0)
		e.meta.OldHistory--
		e.meta.OldMassEvents -= mass(&old)
		e.meta.HistorySince = max(e.meta.HistorySince, old.Time+1)
	}
	return read == limit
}

// removeFromHistory deletes the oldest event of a user. The caller updates the stored numbers of events.
func (e *entry) removeFromHistory(old *session.Event, stored []byte) {
	e.remove(format.EventKey(old.ID), stored)
	if a, raw := e.account(old.UserID); a.LastEvent == old.ID {
		a.LastEvent = session.EventID{}
		e.saveAccount(old.UserID, a, raw)
	}
}

func decodeEvent(id session.EventID, raw []byte) session.Event {
	ev, err := format.DecodeEvent(id, raw)
	if err != nil {
		panic(fmt.Sprintf("fsm: %v", err))
	}
	return ev
}

// historyDue reports whether dropHistory would delete an event.
func (v *View) historyDue(now session.Time, most uint64, kept time.Duration) (yes bool, err error) {
	switch {
	case v.Meta.OldHistory == 0:
		return false, nil
	case v.Meta.OldHistory-v.Meta.OldMassEvents > most:
		return true, nil
	}
	err = v.Scan([]byte{format.PrefixEvent}, format.EventKey(v.Meta.EventFloor), func(key, value []byte) bool {
		oldest, err := format.DecodeEvent(format.ParseEventKey(key), value)
		yes = err == nil && now >= oldest.Time.Add(kept)
		return false
	})
	return yes, err
}

// recordRejectedLogin adds a rejected login to the history of the user.
func (e *entry) recordRejectedLogin(env *format.Envelope) format.Reply {
	body := bodyOf[format.RejectionBody](e, env)
	var rejected format.SessionRecord
	rejected.UserID, rejected.TenantID = body.UserID, body.TenantID
	if env.Actor != nil {
		rejected.Device = session.Device{IP: env.Actor.Client.IP, UserAgent: env.Actor.Client.UserAgent}
	}
	e.event(session.EventRefused, &rejected, body.Reason)
	return format.Reply{}
}

// HistorySince returns the time from which on the histories of users lack no event, or 0 if there
// are no histories yet.
func (m *Machine) HistorySince() (session.Time, error) {
	raw, ok, _, err := m.Get(format.MetaStateKey)
	if err != nil || !ok {
		return 0, err
	}
	kept, err := format.DecodeMeta(raw)
	return kept.HistorySince, err
}
