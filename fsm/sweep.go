package fsm

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// MaxSweep limits how many sessions and items one sweep command removes.
	MaxSweep = 4096
	// maxSweepBytes is approximately how many bytes of sessions, and how many of items, version 3 removes.
	maxSweepBytes = 64 << 20
	// eventsPerRecord is how many events version 3 may delete for each session that it may remove. The writes that the
	// sweep keeps pace with cause events, and so does the removal of a session.
	eventsPerRecord = 4
)

// sweepMarks holds one key for each time-ordered index. The next sweep starts at this
// key, because earlier sweeps have deleted all keys before it. New keys are always later
// than the last sweep, so the next sweep misses none.
type sweepMarks struct {
	expiry, grace, notBefore, forget, logoutEnd, itemExpiry, taken, history []byte
}

// sweepRules holds what differs between the versions of the sweep command.
type sweepRules struct {
	limit       int // of sessions, of items, and of most other kinds of rows
	bytes       int // of sessions, and of items
	events      int
	history     int
	historyKept time.Duration
	spareTaken  bool // delete no more copies of taken items than necessary
	neighbors   bool // begin with expireNeighbors
}

// sweep applies versions 1 and 2.
func (e *entry) sweep(env *format.Envelope) format.Reply {
	body := bodyOf[format.SweepBody](e, env)
	limit := int(min(max(body.Limit, 1), MaxSweep))
	return e.sweepAll(&body, sweepRules{
		limit: limit, bytes: math.MaxInt, events: limit, history: min(limit, maxHistoryDropped), historyKept: fixedHistoryKept,
	})
}

// sweepV3 applies version 3, in which every kind of row keeps pace with the limit.
func (e *entry) sweepV3(env *format.Envelope) format.Reply {
	body := bodyOf[format.SweepBody](e, env)
	limit := int(min(max(body.Limit, 1), MaxSweep))
	if body.Operation != 0 {
		return format.Reply{More: e.rewriteOnly(body.Operation, limit)}
	}
	return e.sweepAll(&body, sweepRules{
		limit: limit, bytes: maxSweepBytes, events: eventsPerRecord * limit, history: eventsPerRecord * limit,
		historyKept: body.EventsKept(), spareTaken: true, neighbors: true,
	})
}

// expireNeighbors removes the session that is due first, and those that follow it in the table, until it meets a live one. It
// returns their number. In a large backlog, the order of the expiry index jumps around the table, so each removal would read and
// write a page of its own.
func (e *entry) expireNeighbors(r sweepRules) (expired int) {
	from, to := overdueKeys(e.m.swept.expiry, e.now)
	due := e.scanKeys(from, to, r.limit)
	if len(due) < r.limit {
		return 0
	}
	before, end := e.hashed, []byte{format.PrefixSession + 1}
	neighbors := e.scanKeys(format.SessionKey(format.TailID(due[0].key)), end, r.limit)
	for _, p := range neighbors {
		h, there := e.session(format.TailID(p.key))
		if !there || h.LiveAt(e.now) || e.hashed-before > r.bytes {
			break
		}
		e.end(&h, session.EventExpired, "")
		expired++
	}
	if expired == r.limit {
		// No write is applied while the next command waits for the disk.
		e.table.Prefetch(neighbors[expired-1].key, end)
	}
	return expired
}

// sweepAll removes expired sessions and items, and other data that is no longer needed. It also
// continues changes of many sessions, which readers have seen since they were committed. The
// reply says whether there is more to remove.
func (e *entry) sweepAll(body *format.SweepBody, r sweepRules) (p format.Reply) {
	rest := r
	if r.neighbors {
		p.Count = uint64(e.expireNeighbors(r))
		rest.limit = max(r.limit-int(p.Count), 1) // at least one, which moves the mark past the removed keys
	}
	sessions, moreSessions := e.expire(format.PrefixExpiry, &e.m.swept.expiry, rest, e.expiringSession)
	items, moreItems := e.expire(format.PrefixItemExpiry, &e.m.swept.itemExpiry, r, e.expiringItem)
	p.Count += uint64(sessions + items)
	p.More = slices.Contains([]bool{
		moreSessions,
		moreItems,
		e.endGracePeriods(r.limit),
		e.dropNotBefores(r.limit),
		e.dropIdempotencies(r.limit, body.IdempotencyKeys),
		e.dropLogouts(r.limit),
		e.dropEvents(r.events, body.EventsKept(), body.EventCount),
		e.dropHistory(r.history, r.historyKept),
		e.dropTaken(r.limit, r.spareTaken),
		e.rewritePending(r.limit, body.Hold),
	}, true)
	e.forgetIncarnations()
	return p
}

// dueSince returns the keys of a time-ordered index up to the time of this log entry, at
// most "limit". The search starts at *mark. Then *mark is moved past the last returned
// key.
func (e *entry) dueSince(prefix byte, mark *[]byte, limit int) []pair {
	return e.scanSince(prefix, mark, format.DueEnd(prefix, e.now), limit)
}

func (e *entry) scanSince(prefix byte, mark *[]byte, to []byte, limit int) []pair {
	from := *mark
	if from == nil {
		from = []byte{prefix}
	}
	pairs := e.scan(from, to, limit)
	if len(pairs) > 0 {
		*mark = append(pairs[len(pairs)-1].key[:len(pairs[len(pairs)-1].key):len(pairs[len(pairs)-1].key)], 0)
	}
	return pairs
}

// expiring is implemented by sessions and items. Each of them has exactly one key in an
// expiry index. That key contains a time at or before the expiry: a use of the session does not move
// the key, because that would change three pages of the table instead of one.
type expiring interface {
	LiveAt(now session.Time) bool
	queued() session.Time
	// expire removes the session or item.
	expire(e *entry)
	// requeue is called if the session or item now expires later than its key in the
	// expiry index says. It stores the new expiry in the field queuedAt and returns it.
	// The caller then replaces the key.
	requeue(e *entry) session.Time
}

// expire removes the sessions or items that have expired. The function "find" reads the
// session or item to which a key of the expiry index belongs. If the session or item now
// expires later than the key says, the key is moved to the new time. If it has already
// ended together with many others, "find" deletes the key and returns nil.
func (e *entry) expire(prefix byte, mark *[]byte, r sweepRules, find func(tail []byte) expiring) (expired int, more bool) {
	pairs, before := e.dueSince(prefix, mark, r.limit), e.hashed
	for _, p := range pairs {
		if e.hashed-before > r.bytes {
			*mark = p.key
			return expired, true
		}
		m := find(format.KeyTail(p.key))
		if m == nil {
			if _, there := e.get(p.key); !there {
				continue
			}
		}
		if m == nil || m.queued() != format.KeyTime(p.key) {
			panic(fmt.Sprintf("fsm: key %x of the expiry index does not match its session or item", p.key))
		}
		if !m.LiveAt(e.now) {
			m.expire(e)
			expired++
			continue
		}
		e.remove(p.key, format.IndexValue)
		e.insert(format.QueueKey(prefix, m.requeue(e), format.KeyTail(p.key)), format.IndexValue)
	}
	return expired, len(pairs) == r.limit
}

func (e *entry) expiringSession(tail []byte) expiring {
	if h, ok := e.session(session.ID(tail)); ok {
		return &queuedSession{h}
	}
	return nil
}

// queuedSession is a session that a key of the expiry index names.
type queuedSession struct{ format.SessionRecord }

func (h *queuedSession) queued() session.Time { return h.QueuedAt }

func (h *queuedSession) expire(e *entry) { e.end(&h.SessionRecord, session.EventExpired, "") }

func (h *queuedSession) requeue(e *entry) session.Time {
	h.QueuedAt = h.ExpiresAt()
	e.save(&h.SessionRecord)
	return h.QueuedAt
}

func (e *entry) expiringItem(tail []byte) expiring {
	if h := e.item(string(tail)); h.raw != nil {
		return h
	}
	return nil
}

func (h *storedItem) queued() session.Time { return h.QueuedAt }

func (h *storedItem) expire(e *entry) { e.removeItem(h) }

func (h *storedItem) requeue(e *entry) session.Time {
	next := h.ItemRecord
	next.QueuedAt = h.ExpiresAt
	e.replace(format.ItemKey(h.name), h.raw, format.EncodeItem(&next))
	return next.QueuedAt
}

func (e *entry) dropNotBefores(limit int) (more bool) {
	pairs := e.dueSince(format.PrefixNotBefore, &e.m.swept.notBefore, limit)
	for _, p := range pairs {
		user := string(format.KeyTail(p.key))
		a, raw := e.account(user)
		if a.Until != format.KeyTime(p.key) {
			panic(fmt.Sprintf("fsm: key %x of the not-before index does not match its account", p.key))
		}
		a.NotBefore, a.Until = 0, 0
		e.saveAccount(user, a, raw)
		e.remove(p.key, format.IndexValue)
	}
	return len(pairs) == limit
}

// dropIdempotencies deletes the idempotency keys that have expired. If more than "keep"
// are left, it also deletes the oldest ones. Any user can cause that, so from format.LevelAccess on,
// it spares the logouts of identity providers and leaves them to dropLogouts.
func (e *entry) dropIdempotencies(limit int, keep uint64) (more bool) {
	pairs := e.dueSince(format.PrefixForget, &e.m.swept.forget, limit)
	if e.meta.Idempotencies > keep+uint64(len(pairs)) {
		excess := e.meta.Idempotencies - keep
		pairs = e.scan([]byte{format.PrefixForget}, forgettableEnd(e.meta, e.now), int(min(excess, uint64(limit))))
	}
	for _, p := range pairs {
		scope, raw, m := e.indexedIdempotency(p.key)
		if m.Command == format.CmdLogout && e.now < m.Until() && e.reached(format.LevelAccess) {
			e.remove(p.key, format.IndexValue)
			e.insert(format.LogoutEndKey(m.Until(), scope), format.IndexValue)
			e.meta.Idempotencies--
			continue
		}
		e.forget(scope, raw, m)
	}
	return len(pairs) == limit
}

// forgettableEnd returns the end of the index keys whose idempotency keys may give way to newer ones. From
// format.LevelVisitors on, a key stays for as long as a login may be retried.
func forgettableEnd(meta *format.Meta, now session.Time) []byte {
	if meta.Level() < format.LevelVisitors {
		return format.PrefixEnd([]byte{format.PrefixForget})
	}
	return format.DueEnd(format.PrefixForget, now.Add(format.IdempotencyKept-recreateWindow)-1)
}

// dropLogouts deletes the logouts that dropIdempotencies has spared, once they have expired.
func (e *entry) dropLogouts(limit int) (more bool) {
	pairs := e.dueSince(format.PrefixLogoutEnd, &e.m.swept.logoutEnd, limit)
	for _, p := range pairs {
		e.forget(e.indexedIdempotency(p.key))
	}
	return len(pairs) == limit
}

// indexedIdempotency reads the record that a key of a time-ordered index names.
func (e *entry) indexedIdempotency(key []byte) (scope [32]byte, raw []byte, m *format.IdempotencyRecord) {
	scope = [32]byte(format.KeyTail(key))
	raw, ok := e.get(format.IdempotencyKey(scope))
	if !ok {
		panic(fmt.Sprintf("fsm: index key %x names an idempotency key that does not exist", key))
	}
	return scope, raw, e.remembered(raw)
}

// dropEvents deletes the events that are older than "age". If more than "keep" events are
// left, it also deletes the oldest ones. It leaves the events of histories to dropHistory.
func (e *entry) dropEvents(limit int, age time.Duration, keep uint64) (more bool) {
	if e.meta.Events == 0 {
		return false
	}
	read := 0
	for p := range e.each(format.EventKey(e.meta.EventFloor), format.PrefixEnd([]byte{format.PrefixEvent}), limit) {
		read++
		id := format.ParseEventKey(p.key)
		ev := decodeEvent(id, p.value)
		if e.meta.Events-e.meta.MassEvents <= keep && e.now < ev.Time.Add(age) {
			e.meta.EventFloor = id
			return false
		}
		if inHistory(e.meta, &ev) {
			e.meta.OldHistory++
			e.meta.OldMassEvents += mass(&ev)
		} else {
			e.remove(p.key, p.value)
		}
		e.meta.Events--
		e.meta.MassEvents -= mass(&ev)
		e.meta.EventFloor = session.EventID{Index: id.Index, Ordinal: id.Ordinal + 1}
	}
	return read == limit
}

// SweepDue reports whether a sweep would change anything, so that an idle cluster
// writes nothing to its log.
func (m *Machine) SweepDue(now session.Time, b *format.SweepBody) (yes bool, err error) {
	err = m.View(func(v *View) error {
		due, err := v.due(now, format.PrefixExpiry, format.PrefixGrace, format.PrefixNotBefore, format.PrefixForget, format.PrefixLogoutEnd, format.PrefixItemExpiry)
		if yes = due || v.Ops.Due(now); yes || err != nil {
			return err
		}
		yes, err = v.holds([]byte{format.PrefixTaken}, takenUntil(&v.Meta, now, m.Limits.TakenBytes))
		if yes || err != nil {
			return err
		}
		historyKept := b.EventsKept()
		if v.Meta.Level() < format.LevelRetention {
			historyKept = fixedHistoryKept
		}
		if yes, err = v.historyDue(now, m.Limits.OldHistory, historyKept); yes || err != nil {
			return err
		}
		if v.Meta.Idempotencies > b.IdempotencyKeys {
			if yes, err = v.holds([]byte{format.PrefixForget}, forgettableEnd(&v.Meta, now)); yes || err != nil {
				return err
			}
		}
		if yes = v.Meta.Events-v.Meta.MassEvents > b.EventCount; yes || v.Meta.Events == 0 {
			return nil
		}
		return v.Scan(format.EventKey(v.Meta.EventFloor), format.PrefixEnd([]byte{format.PrefixEvent}), func(key, value []byte) bool {
			oldest, err := format.DecodeEvent(format.ParseEventKey(key), value)
			yes = err == nil && now >= oldest.Time.Add(b.EventsKept())
			return false
		})
	})
	return yes, err
}

// recordsIn counts the sessions and items that the writes store.
func recordsIn(writes []write) (n uint64) {
	for i := range writes {
		if w := &writes[i]; !w.deleted && (w.key[0] == format.PrefixSession || w.key[0] == format.PrefixItem) {
			n++
		}
	}
	return n
}

// Written measures the work that commands have left for sweeps since this process started. It counts each
// session or item that a command has stored, and at least one for each command.
func (m *Machine) Written() uint64 { return m.written.Load() }
