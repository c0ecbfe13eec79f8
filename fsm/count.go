package fsm

import (
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// maxUnswept limits how many expired sessions are read for one log entry. The stored
// number of a user's sessions includes expired ones until a periodic sweep removes them.
// So a command that needs the number of live sessions reads the expired ones and
// subtracts them.
const maxUnswept = 2000

// overdue holds the sessions that have expired but are still in the table, because no
// sweep has removed them yet.
type overdue struct {
	sessions map[session.ID]overdueSession
	ofUsers  map[string]uint64
	ofPools  map[format.Pool]format.Tally
	more     bool // true if maxUnswept was reached: there may be more expired sessions
}

type overdueSession struct {
	pool  format.Pool
	tally format.Tally
}

// overdue returns the expired sessions of all users, at most maxUnswept. Only the first
// call for a log entry reads them from the table.
func (e *entry) overdue() *overdue {
	if e.cachedOverdue != nil {
		return e.cachedOverdue
	}
	from, to := overdueKeys(e.m.swept.expiry, e.now)
	most := e.m.Limits.Unswept
	pairs := e.scan(from, to, most)
	e.cachedOverdue = &overdue{
		sessions: make(map[session.ID]overdueSession), ofUsers: make(map[string]uint64), ofPools: make(map[format.Pool]format.Tally),
		more: len(pairs) == most,
	}
	for _, p := range pairs {
		h, ok := e.stored(format.TailID(p.key))
		if ok && !h.LiveAt(e.now) && !e.m.ops.EndsUser(&h, e.index) {
			s := overdueSession{h.Pool(), format.TallyOf(&h)}
			e.cachedOverdue.sessions[h.ID] = s
			e.cachedOverdue.count(s, +1)
		}
	}
	return e.cachedOverdue
}

// overdueKeys returns the range of the expiry index that holds the expired sessions. It
// starts at the key "mark", because the index has no keys below that one. If "mark" is
// nil, it starts at the beginning of the index.
func overdueKeys(mark []byte, now session.Time) (from, to []byte) {
	if mark == nil {
		mark = []byte{format.PrefixExpiry}
	}
	return mark, format.DueEnd(format.PrefixExpiry, now)
}

// unswept returns how many sessions of a user have expired but are not removed yet. The
// result may be too low if the table has more than maxUnswept expired sessions.
func (e *entry) unswept(user string) uint64 { return e.overdue().ofUsers[user] }

// removed updates the counts after a session was removed from the table.
func (o *overdue) removed(id session.ID) {
	if o == nil {
		return
	}
	if s, ok := o.sessions[id]; ok {
		delete(o.sessions, id)
		o.count(s, -1)
	}
}

// forget updates the counts after a bulk change has ended all sessions of a user.
func (o *overdue) forget(user string) {
	if o.ofUsers[user] == 0 {
		return
	}
	for id, s := range o.sessions {
		if s.pool.User == user {
			o.removed(id)
		}
	}
}

func (o *overdue) count(s overdueSession, by int) {
	o.ofUsers[s.pool.User] += uint64(by)
	o.ofPools[s.pool] = o.ofPools[s.pool].Plus(s.tally, by)
}

// MayCountEnded reports whether this log entry may wrongly count ended sessions of a user
// as live ones. There are two causes: more than maxUnswept sessions have expired, or an
// identity provider has ended many sessions that later log entries still have to remove.
func (e *entry) mayCountEnded() bool {
	return e.overdue().more || e.m.ops.LastLogout() > 0
}

// affected returns how many live sessions a command has ended or patched, for its reply.
// The argument n is this number according to the table. It may include sessions that had
// already ended. The argument "counted" is the number that the proposing node has
// counted, or nil. If n may be too high, the result is the lower of the two.
func (e *entry) affected(n uint64, counted *uint64) uint64 {
	if counted == nil || !e.mayCountEnded() {
		return n
	}
	return min(n, *counted)
}

// MayCountEnded reports whether a log entry may wrongly count ended sessions of a user as
// live ones.
func (m *Machine) MayCountEnded(now session.Time) (bool, error) {
	if m.LastLogout() > 0 {
		return true, nil
	}
	return m.ManyOverdue(now)
}

// ManyOverdue reports whether more sessions have expired than one entry reads.
func (m *Machine) ManyOverdue(now session.Time) (bool, error) {
	// Start at sweptExpiry, because sweeps have deleted all earlier keys of the expiry
	// index.
	from, to := overdueKeys(m.position.Load().sweptExpiry, now)
	n, most := 0, m.Limits.Unswept
	err := m.table.View(func(r storage.Reader) error {
		return r.Scan(from, to, func(_, _ []byte) bool {
			n++
			return n < most
		})
	})
	return n == most, err
}

// LastLogout returns the number that identifies the latest pending bulk change by which an
// identity provider has ended sessions, or 0 if there is none.
func (m *Machine) LastLogout() uint64 { return m.position.Load().Ops.LastLogout() }

// Stats counts the sessions, users, items and events in the table.
func (m *Machine) Stats() (session.Stats, error) {
	raw, ok, seen, err := m.Get(format.MetaStateKey)
	if err != nil {
		return session.Stats{}, err
	}
	var kept format.Meta
	if ok {
		if kept, err = format.DecodeMeta(raw); err != nil {
			return session.Stats{}, err
		}
	}
	return session.Stats{
		Sessions: kept.Sessions, Items: kept.Items, Users: kept.Users, Created: kept.Created, Revoked: kept.Revoked,
		Expired: kept.Expired, Events: kept.Events, DatabaseBytes: m.table.Stats().FileBytes, Index: seen.Index,
	}, nil
}

// maxBacklog limits how many expired sessions, and how many expired items, are counted.
// The count must be quick, because metrics are read every few seconds.
const maxBacklog = 10_000

// Backlog describes what later sweeps have to remove from the table.
type Backlog struct {
	// Due is the number of expired sessions and items that no sweep has removed yet, at
	// most 10,000 of each. OldestDue is how long ago the first of them has expired. Both
	// grow on a node that is cut off from the leader.
	Due       uint64
	OldestDue time.Duration
	// IdempotencyKeys is the number of stored idempotency keys.
	IdempotencyKeys uint64
}

// Backlog counts what has expired at the time "now" and is still in the table.
func (m *Machine) Backlog(now session.Time) (b Backlog, err error) {
	err = m.View(func(v *View) error {
		for _, prefix := range []byte{format.PrefixExpiry, format.PrefixItemExpiry} {
			counted := uint64(0)
			err := v.Scan([]byte{prefix}, format.DueEnd(prefix, now), func(key, _ []byte) bool {
				b.OldestDue = max(b.OldestDue, now.Sub(format.KeyTime(key)))
				counted++
				return counted < maxBacklog
			})
			if err != nil {
				return err
			}
			b.Due += counted
		}
		b.IdempotencyKeys = v.Meta.Idempotencies
		return nil
	})
	return b, err
}
