package format

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/session"
)

// Operations holds the pending bulk changes. A bulk change affects many sessions or
// items. Readers see it at once, and later log entries write it to each session or item.
// A completed bulk change stays here for a while, for readers of a state in which it was
// pending. The machine never changes an operations value, but replaces it. A nil value
// holds no bulk changes.
type Operations struct {
	ofUsers map[string][]*Operation // by user; the bulk changes here and in "others" are ordered by number
	others  []*Operation
	total   int // includes the deleted ones
	pending int // bulk changes that are not completed
}

// NewOperations returns the bulk changes, which must be ordered by number.
func NewOperations(all []*Operation) *Operations {
	if len(all) == 0 {
		return nil
	}
	p := &Operations{ofUsers: make(map[string][]*Operation, len(all)), total: len(all)}
	for _, o := range all {
		if o.User != "" {
			p.ofUsers[o.User] = append(p.ofUsers[o.User], o)
		} else {
			p.others = append(p.others, o)
		}
		if o.Until == 0 {
			p.pending++
		}
	}
	return p
}

// Any reports whether a bulk change is pending.
func (p *Operations) Any() bool { return p.Pending() > 0 }

// Pending returns the number of bulk changes that are not completed.
func (p *Operations) Pending() int {
	if p == nil {
		return 0
	}
	return p.pending
}

// WithoutCompleted returns only the pending bulk changes.
func (p *Operations) WithoutCompleted() *Operations {
	if p == nil || p.pending == p.total {
		return p
	}
	return NewOperations(slices.DeleteFunc(p.All(), func(o *Operation) bool { return o.Until != 0 }))
}

// Reservation returns the pending bulk change that reserves room for a patch in all sessions of
// the user, or nil.
func (p *Operations) Reservation(user string) *Operation {
	if p == nil {
		return nil
	}
	for _, o := range p.ofUsers[user] {
		if o.Kind == OperationReserve && o.Until == 0 {
			return o
		}
	}
	return nil
}

// Due reports whether a sweep has to continue or delete a bulk change.
func (p *Operations) Due(now session.Time) bool {
	return slices.ContainsFunc(p.All(), func(o *Operation) bool {
		return o.Kind != OperationReserve || now >= o.At.Add(ReservationLifetime)
	})
}

// LastLogout returns the number that identifies the latest pending bulk change by which
// an identity provider or an operator has ended sessions of any user. It returns 0 if there is none.
func (p *Operations) LastLogout() (number uint64) {
	if p == nil {
		return 0
	}
	for _, o := range p.others {
		if o.Kind == OperationEnd && o.Until == 0 {
			number = max(number, o.Number)
		}
	}
	return number
}

// Patches returns how many patches are pending that apply to all sessions of the user.
func (p *Operations) Patches(user string) (n int) {
	if p == nil {
		return 0
	}
	for _, o := range p.ofUsers[user] {
		if o.Kind == OperationPatch && o.Until == 0 {
			n++
		}
	}
	return n
}

// All returns the bulk changes, ordered by number.
func (p *Operations) All() []*Operation {
	if p == nil {
		return nil
	}
	all := slices.Clone(p.others)
	for _, of := range p.ofUsers {
		all = append(all, of...)
	}
	slices.SortFunc(all, func(a, b *Operation) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// NotApplied returns, in order, the bulk changes that must still be applied to a session
// that was read from the table. The argument "index" is the log index of the state from
// which the session was read.
func (p *Operations) NotApplied(rec *SessionRecord, index uint64) (unseen []*Operation) {
	if p == nil {
		return nil
	}
	add := func(o *Operation) {
		if o.Number > rec.AppliedOperation && o.validAt(index) && o.Kind <= OperationPatch && o.Covers(rec) {
			unseen = append(unseen, o)
		}
	}
	if rec.UserID != "" {
		for _, o := range p.ofUsers[rec.UserID] {
			add(o)
		}
	}
	alone := len(unseen)
	for _, o := range p.others {
		add(o)
	}
	if alone > 0 && len(unseen) > alone {
		slices.SortFunc(unseen, func(a, b *Operation) int { return cmp.Compare(a.Number, b.Number) })
	}
	return unseen
}

// Ends reports whether a pending bulk change has ended this session.
func (p *Operations) Ends(rec *SessionRecord, index uint64) bool {
	return p.Ending(rec, index) != nil
}

// Ending returns the pending bulk change that has ended this session, or nil.
func (p *Operations) Ending(rec *SessionRecord, index uint64) *Operation {
	for _, o := range p.NotApplied(rec, index) {
		if o.Kind == OperationEnd {
			return o
		}
	}
	return nil
}

// EndsUser reports whether a pending bulk change has ended all sessions of this session's user. In
// that case, the stored numbers of sessions already exclude this session.
func (p *Operations) EndsUser(rec *SessionRecord, index uint64) bool {
	return slices.ContainsFunc(p.NotApplied(rec, index), func(o *Operation) bool { return o.Kind == OperationEnd && o.User != "" })
}

func (o *Operation) validAt(index uint64) bool {
	return o.From <= index && (o.Until == 0 || index < o.Until)
}

// Apply applies pending bulk changes to one session that was read from the table. It
// reports whether the session still exists.
func (p *Operations) Apply(rec *SessionRecord, index uint64) (there bool) {
	for _, o := range p.NotApplied(rec, index) {
		if o.Kind == OperationEnd {
			return false
		}
		o.ApplyTo(rec)
	}
	return true
}

// ApplyTo applies a patch, and reports whether the session has changed. It skips a session that had expired when the
// patch took effect, or that has no room. Only the proposing node checks the room, and releases up to 0.12.0 can miss a session.
func (o *Operation) ApplyTo(rec *SessionRecord) (changed bool) {
	if rec.LiveAt(o.At) {
		rec.Session, changed, _ = rec.Patched(o.Patch, o.At) // the patch is canonical, so only the size can be wrong
	}
	return changed
}

// Deleted reports whether a pending delete of many items includes the item. The argument
// "index" is the log index of the state from which the item was read.
func (p *Operations) Deleted(is *ItemRecord, namespace string, index uint64) bool {
	return p.Deleting(is, namespace, index) != nil
}

// Deleting returns the first pending delete of many items that includes the item, or nil.
func (p *Operations) Deleting(is *ItemRecord, namespace string, index uint64) *Operation {
	if p == nil {
		return nil
	}
	for _, o := range p.others {
		kept := o.KeepsFinal && is.Kind == session.FinallyDeleted
		if o.Kind == OperationDelete && !kept && is.Version <= o.Version && (o.Owner == "" || o.Owner == is.Owner) && o.Namespace == namespace && o.validAt(index) {
			return o
		}
	}
	return nil
}
