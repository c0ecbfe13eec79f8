package fsm

import (
	"bytes"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// eraseEvents deletes the oldest events of one user. The count of the reply is their number.
func (e *entry) eraseEvents(env *format.Envelope) (p format.Reply) {
	body := bodyOf[format.EraseEventsBody](e, env)
	for _, key := range body.Keys {
		erased, raw := e.storedEvent(format.ParseEventKey(key))
		if raw == nil || erased.UserID != body.UserID {
			continue
		}
		e.uncountEvent(&erased)
		e.removeFromHistory(&erased, raw)
		p.Count++
	}
	return p
}

// erase deletes the records that the command lists. The count of the reply is the number of deleted events.
func (e *entry) erase(env *format.Envelope) (p format.Reply) {
	body := bodyOf[format.EraseBody](e, env)
	for _, key := range body.Sessions {
		if h, there := e.session(format.TailID(key)); there && !h.LiveAt(e.now) {
			e.end(&h, session.EventExpired, "")
		}
	}
	for _, key := range body.Taken {
		if raw, there := e.get(key); there && key[0] == format.PrefixTaken {
			e.remove(bytes.Clone(key), raw)
			e.meta.TakenBytes -= uint64(len(raw))
		}
	}
	for _, link := range body.Events {
		id, next := format.ParseEventLink(link)
		if erased, raw := e.storedEvent(id); raw != nil && e.unlink(&erased, next) {
			e.uncountEvent(&erased)
			e.remove(format.EventKey(id), raw)
			p.Count++
		}
	}
	for _, key := range body.Devices {
		if kept, raw := e.storedEvent(format.ParseEventKey(key)); raw != nil {
			kept.Device = session.Device{}
			e.replace(format.EventKey(kept.ID), raw, format.EncodeEvent(&kept))
		}
	}
	return p
}

// unlink takes an event out of its user's history, which also has the events of other tenants. The search for the event that
// follows it begins at "next", or at the newest event if "next" is zero. unlink reports whether it has succeeded. It
// fails if another erasure has deleted "next".
func (e *entry) unlink(erased *session.Event, next session.EventID) bool {
	if !inHistory(e.meta, erased) {
		return true
	}
	previous, _ := e.storedEvent(erased.Previous) // zero if a sweep has deleted it
	a, raw := e.account(erased.UserID)
	if a.LastEvent == erased.ID {
		a.LastEvent = previous.ID
		e.saveAccount(erased.UserID, a, raw)
		return true
	}
	if next == (session.EventID{}) {
		next = a.LastEvent
	} else if _, there := e.get(format.EventKey(next)); !there {
		return false
	}
	for next.Compare(erased.ID) > 0 {
		later, raw := e.storedEvent(next)
		if later.Previous == erased.ID {
			later.Previous = previous.ID
			e.replace(format.EventKey(next), raw, format.EncodeEvent(&later))
			break
		}
		next = later.Previous
	}
	return true
}

// storedEvent returns an event and its encoded value. Both are zero if the table doesn't have the event.
func (e *entry) storedEvent(id session.EventID) (session.Event, []byte) {
	raw, there := e.get(format.EventKey(id))
	if !there {
		return session.Event{}, nil
	}
	return decodeEvent(id, raw), raw
}

// uncountEvent subtracts an event from the stored numbers of events.
func (e *entry) uncountEvent(erased *session.Event) {
	if erased.ID.Compare(e.meta.EventFloor) < 0 {
		e.meta.OldHistory--
		e.meta.OldMassEvents -= mass(erased)
	} else {
		e.meta.Events--
		e.meta.MassEvents -= mass(erased)
	}
}
