package fsm

import (
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

const (
	// directSessions is how many sessions and items the commands of one log entry may
	// rewrite. Rewriting them takes about 5 ms. A larger change becomes a bulk change:
	// readers see it at once, and later entries rewrite the sessions.
	directSessions = 256
	// directShare lets many users with few sessions log out in the same log entry. Every
	// command may rewrite directSessions/directShare sessions, even if earlier commands of
	// the entry have used up directSessions.
	directShare = 32
	// maxOperations is a soft limit for the number of pending bulk changes. When it is
	// reached, every command may rewrite directSessions sessions in its own log entry, so
	// that only larger changes become bulk changes.
	maxOperations = 256
	// directBytes is approximately how many bytes of sessions one log entry may patch for
	// one command. directDeleted is approximately how many bytes of sessions or items it
	// may delete.
	directBytes   = 1 << 20
	directDeleted = 8 << 20
)

// direct reports whether a command may rewrite n sessions or items in its own log entry,
// instead of leaving them to later entries. If so, it subtracts them from the number that
// the entry may still rewrite.
func (e *entry) direct(n uint64) bool {
	if n > e.mostDirect() {
		return false
	}
	e.budget -= min(n, e.budget)
	return true
}

// mostDirect returns how many sessions or items a command may rewrite in its own log
// entry.
func (e *entry) mostDirect() uint64 {
	if e.m.ops.Pending() >= maxOperations {
		return e.m.Limits.Rewrites
	}
	if e.full() {
		return 0
	}
	return max(e.budget, e.m.AlwaysDirect())
}

// AlwaysDirect returns how many sessions or items any command may rewrite, whatever the
// other commands of its entry have done.
func (m *Machine) AlwaysDirect() uint64 { return m.Limits.Rewrites / directShare }

// beginOperation stores a new bulk change, and returns the number that identifies it.
func (e *entry) beginOperation(o format.Operation) uint64 {
	e.meta.Operations++
	o.Number, o.At, o.From, o.Key = e.meta.Operations, e.now, e.index, e.actingKey
	e.insert(format.OperationKey(o.Number), format.EncodeOperation(&o))
	e.m.ops = format.NewOperations(append(e.m.ops.All(), &o))
	return o.Number
}

// dropOperation deletes a bulk change from the table. The bulk change stays in memory for
// readers that still see the state before this entry.
//
// It does nothing if the bulk change is already deleted. The caller's copy may not show that, because
// even reading a session can end a reservation.
func (e *entry) dropOperation(o *format.Operation) {
	all := e.m.ops.All()
	i := slices.IndexFunc(all, func(one *format.Operation) bool { return one.Number == o.Number })
	if all[i].Until != 0 {
		return
	}
	e.remove(format.OperationKey(o.Number), format.EncodeOperation(o))
	if progress, ok := e.get(format.ProgressKey(o.Number)); ok {
		e.remove(format.ProgressKey(o.Number), progress)
	}
	gone := *o
	gone.Until = e.index
	all[i] = &gone
	e.m.ops = format.NewOperations(all)
}

// lastOperation returns the number that identifies the latest bulk change, or 0 if none
// is pending. A session is always stored together with this number. The stored session
// includes all bulk changes up to that number.
func (e *entry) lastOperation() uint64 {
	if e.m.ops.Any() {
		return e.meta.Operations
	}
	return 0
}

// readOperations reads all pending bulk changes from the table.
func readOperations(r storage.Reader) (*format.Operations, error) {
	var all []*format.Operation
	var fault error
	prefix := []byte{format.PrefixOperation}
	err := r.Scan(prefix, format.PrefixEnd(prefix), func(key, value []byte) bool {
		var o *format.Operation
		if o, fault = format.DecodeOperation(format.OperationNumber(key), value); fault != nil {
			return false
		}
		all = append(all, o)
		return true
	})
	if err == nil {
		err = fault
	}
	return format.NewOperations(all), err
}

// applyPending applies pending bulk changes to one session and stores the result. It
// reports whether the session still exists.
func (e *entry) applyPending(h format.SessionRecord) (format.SessionRecord, bool) {
	unseen := e.m.ops.NotApplied(&h, e.index)
	next, changed := h, 0
	// The events name the key of the bulk change, and not that of the command that reads the session.
	defer func(reader string) { e.actingKey = reader }(e.actingKey)
	for _, o := range unseen {
		if o.Kind == format.OperationEnd {
			e.actingKey = o.Key
			h = next // readers have seen the earlier patches, so the event must include them
			e.removeEnded(&h, o)
			return format.SessionRecord{}, false
		}
		if o.ApplyTo(&next) {
			changed++
			e.actingKey = o.Key
		}
	}
	if changed == 0 {
		return h, true
	}
	e.save(&next)
	e.event(session.EventUpdated, &next, "")
	return next, true
}

// removeEnded removes a session that a bulk change has ended. If the bulk change ends all
// sessions of a user, the stored numbers of sessions were already reduced when it began,
// so removeEnded does not reduce them again.
func (e *entry) removeEnded(h *format.SessionRecord, o *format.Operation) {
	why, reason := session.EventRevoked, o.Reason
	if !h.LiveAt(o.At) {
		why, reason = session.EventExpired, ""
	}
	if !e.m.ops.EndsUser(h, e.index) {
		e.end(h, why, reason)
		return
	}
	a, raw := e.account(h.UserID)
	a.Ended--
	e.saveAccount(h.UserID, a, raw)
	e.meta.Ended--
	e.removeSession(h, why, reason)
}

// endAll ends all sessions of a user, however many there are, except the session "keep",
// which may be nil. It returns how many live sessions it has ended. The argument "counted"
// is the number of live sessions that the proposing node has counted, or nil.
func (e *entry) endAll(user string, keep *format.SessionRecord, counted *uint64) (ended uint64) {
	a, raw := e.account(user)
	if a.Live == 0 {
		return 0
	}
	ended = a.Live - e.unswept(user)
	left := uint64(0)
	if keep != nil {
		left, ended = 1, ended-1
	}
	ended = e.affected(ended, counted)
	gone := a.Live - left
	a.Ended += gone
	a.Live = left
	e.emptyPools(&a, user)
	if keep != nil {
		e.countInPool(&a, keep, +1)
	}
	e.meta.Ended += gone
	e.meta.Sessions -= gone
	if left == 0 {
		e.meta.Users--
	}
	e.saveAccount(user, a, raw)
	// Older pending changes of these sessions are no longer needed.
	for _, o := range e.m.ops.All() {
		if o.User == user {
			e.dropOperation(o)
		}
	}
	e.beginOperation(format.Operation{Kind: format.OperationEnd, Scope: format.Scope{User: user}, Reason: reasonEverywhere})
	e.overdue().forget(user)
	if keep != nil {
		e.save(keep)
	}
	return ended
}

// rewritePending continues the pending bulk changes, the oldest first. It rewrites at
// most "limit" sessions and items, and reports whether any are left. Those of revokeAll may take
// long, so they come last, and not at all if "hold" is set.
func (e *entry) rewritePending(limit int, hold bool) (more bool) {
	if !e.m.ops.Any() {
		return false
	}
	var ordinary, masses []*format.Operation
	for _, o := range e.m.ops.All() {
		if !o.Mass {
			ordinary = append(ordinary, o)
		} else if !hold {
			masses = append(masses, o)
		}
	}
	before := e.hashed
	for _, o := range append(ordinary, masses...) {
		switch {
		case o.Until != 0:
		case o.Kind == format.OperationReserve:
			if e.now >= o.At.Add(format.ReservationLifetime) {
				e.dropOperation(o)
			}
		case limit <= 0, e.hashed-before > directBytes:
			return true
		default:
			done, whole := e.rewriteFor(o, limit)
			if !whole {
				return true
			}
			limit -= max(done, 1)
		}
	}
	return false
}

// rewriteOnly continues the bulk change with this number, and reports whether it's still pending.
func (e *entry) rewriteOnly(number uint64, limit int) (more bool) {
	for _, o := range e.m.ops.All() {
		if o.Number == number && o.Until == 0 && o.Kind != format.OperationReserve {
			_, whole := e.rewriteFor(o, limit)
			return !whole
		}
	}
	return false
}

// rewriteFor continues one bulk change from where the last log entry stopped. It returns
// how many sessions or items it has rewritten, and whether the bulk change is now
// complete. If it is complete, rewriteFor deletes it.
func (e *entry) rewriteFor(o *format.Operation, limit int) (done int, whole bool) {
	prefix := o.Index()
	from, progress := prefix, format.ProgressKey(o.Number)
	old, began := e.get(progress)
	if began {
		from = old
	}
	pairs := e.scanKeys(from, format.PrefixEnd(prefix), limit)
	whole = len(pairs) < limit
	for before := e.hashed; done < len(pairs); done++ {
		if e.hashed-before > bytesAtOnce(o) {
			whole = false
			break
		}
		e.rewriteIndexed(o, pairs[done].key)
	}
	if whole {
		e.dropOperation(o)
		return done, true
	}
	next := append(slices.Clip(pairs[done-1].key), 0)
	if began {
		e.replace(progress, old, next)
	} else {
		e.insert(progress, next)
	}
	return done, false
}

// bytesAtOnce returns approximately how many bytes of sessions or items one log entry may
// rewrite for a bulk change.
func bytesAtOnce(o *format.Operation) int {
	if o.Kind == format.OperationPatch {
		return directBytes
	}
	return directDeleted
}

// rewriteIndexed rewrites the session or item that an index key names. Reading the
// session or item is enough, because each read applies the pending bulk changes and
// stores the result.
func (e *entry) rewriteIndexed(o *format.Operation, key []byte) {
	switch key[0] {
	case format.PrefixUser, format.PrefixTenant:
		e.session(format.TailComplement(key))
	case format.PrefixItemOwner:
		e.item(string(key[len(format.OwnerKey(o.Owner, "")):]))
	case format.PrefixItem:
		e.item(string(key[1:]))
	default:
		e.session(format.TailID(key))
	}
}
