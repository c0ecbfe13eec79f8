package fsm

import (
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/fsm/format"
)

// A user's limits apply to each format.Pool. The record about the user counts the sessions of all pools, and each tenant's
// pool has a tally too. Confined sessions from before level 7 stay in the shared pool until an eviction comes across them.

// belongsApart reports whether a session should be counted in its tenant's pool.
func (e *entry) belongsApart(rec *format.SessionRecord) bool {
	return rec.Confined && rec.UserID != "" && rec.TenantID != "" && e.reached(format.LevelRetention)
}

// poolOf returns the pool of the session that a command creates.
func (e *entry) poolOf(b *format.CreateBody) format.Pool {
	if b.WithinTenant && e.reached(format.LevelRetention) {
		return format.Pool{User: b.UserID, Tenant: b.TenantID}
	}
	return format.Pool{User: b.UserID}
}

// tally returns the number of a pool's sessions, including expired ones that no sweep has removed yet.
func (e *entry) tally(p format.Pool) format.Tally {
	if p.Tenant == "" {
		a, _ := e.account(p.User)
		return format.Tally{Live: a.Live - a.Apart, Impersonated: a.Impersonated}
	}
	raw, there := e.get(format.TallyKey(p))
	if !there {
		return format.Tally{}
	}
	t, err := format.DecodeTally(raw)
	if err != nil {
		panic(fmt.Sprintf("fsm: %v", err))
	}
	return t
}

// countInPool adds a session to its pool (+1) or subtracts it (-1). The caller updates a.Live, and stores the account.
func (e *entry) countInPool(a *format.Account, rec *format.SessionRecord, by int) {
	if !rec.Apart {
		a.Impersonated += format.TallyOf(rec).Impersonated * uint64(by)
		return
	}
	a.Apart += uint64(by)
	key, old := format.TallyKey(rec.Pool()), e.tally(rec.Pool())
	switch next := old.Plus(format.TallyOf(rec), by); {
	case old.Live == 0:
		e.insert(key, format.EncodeTally(next))
	case next.Live == 0:
		e.remove(key, format.EncodeTally(old))
	default:
		e.replace(key, format.EncodeTally(old), format.EncodeTally(next))
	}
}

// emptyPools subtracts all sessions of a user from their pools. The caller updates a.Live, and stores the account.
func (e *entry) emptyPools(a *format.Account, user string) {
	if a.Apart > 0 {
		prefix := format.TallyKey(format.Pool{User: user})
		for _, p := range e.scan(prefix, format.PrefixEnd(prefix), math.MaxInt) { // one for each tenant that has had a key
			e.remove(p.key, p.value)
		}
	}
	a.Apart, a.Impersonated = 0, 0
}

// setApart moves a live session from the shared pool to that of its tenant.
func (e *entry) setApart(rec *format.SessionRecord) {
	a, raw := e.account(rec.UserID)
	e.countInPool(&a, rec, -1)
	rec.Apart = true
	e.countInPool(&a, rec, +1)
	e.saveAccount(rec.UserID, a, raw)
	e.save(rec)
}

// scanLimit returns how many keys a scan of one person's sessions reads. From level 7 on, each pool can be full, so
// there is no limit. Current commands only scan after they have found that there are few sessions.
func (e *entry) scanLimit(beforePools int) int {
	if e.reached(format.LevelRetention) {
		return math.MaxInt
	}
	return beforePools
}
