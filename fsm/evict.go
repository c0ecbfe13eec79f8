package fsm

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// makeRoom returns the sessions that must end so that a new session does not
// exceed the user's session limit, or a rejection. The argument "shown" is the session
// that the new one replaces, or nil.
func (e *entry) makeRoom(version uint8, b *format.CreateBody, shown *format.SessionRecord) ([]format.SessionRecord, format.Reply) {
	if version == 1 {
		return e.selectEvictions(b, shown)
	}
	return e.selectEvictionsV2(b, shown)
}

// selectEvictions chooses the sessions to evict for version 1 of the create command.
func (e *entry) selectEvictions(b *format.CreateBody, shown *format.SessionRecord) ([]format.SessionRecord, format.Reply) {
	if b.UserID == "" {
		return nil, format.Reply{}
	}
	there := e.otherSessions(e.poolOf(b), shown)
	if there >= maxUserSessions {
		return nil, reject(format.CodeSessionLimit)
	}
	if b.MaxPerUser == 0 || there < b.MaxPerUser {
		return nil, format.Reply{}
	}
	return e.searchEvictions(b, shown)
}

// searchEvictions reads all sessions of the user, and chooses those to evict.
func (e *entry) searchEvictions(b *format.CreateBody, shown *format.SessionRecord) ([]format.SessionRecord, format.Reply) {
	// A key that is limited to a tenant can name any user, so the sessions that it has created don't count against logins
	// outside that tenant.
	sessions := slices.DeleteFunc(e.userSessions(b.UserID), func(h format.SessionRecord) bool {
		return h.Impersonated() || shown != nil && h.ID == shown.ID || (b.WithinTenant || h.Confined) && h.TenantID != b.TenantID
	})
	over := len(sessions) + 1 - int(min(b.MaxPerUser, maxUserSessions))
	if over <= 0 {
		return nil, format.Reply{}
	}
	if b.Reject {
		return nil, reject(format.CodeSessionLimit)
	}
	slices.SortFunc(sessions, func(x, y format.SessionRecord) int {
		return cmp.Or(cmp.Compare(x.LastActiveAt, y.LastActiveAt), slices.Compare(x.ID[:], y.ID[:]))
	})
	return sessions[:over], format.Reply{}
}

// otherSessions returns the number of a pool's sessions, without the one that the new
// session replaces and those in which staff acts for the user. Expired sessions that no
// sweep has removed yet are included.
func (e *entry) otherSessions(p format.Pool, shown *format.SessionRecord) uint64 {
	if shown != nil && shown.Pool() == p && !shown.Impersonated() {
		return e.tally(p).Logins() - 1
	}
	return e.tally(p).Logins()
}

// selectEvictionsV2 chooses the sessions to evict from version 2 of the create command on. If the user
// has more sessions than one log entry can read, the proposing node chooses the sessions
// to evict and sends their ids in the command. A command with too few ids is rejected with
// format.CodeChooseEvictions, and the node sends it again with more.
func (e *entry) selectEvictionsV2(b *format.CreateBody, shown *format.SessionRecord) ([]format.SessionRecord, format.Reply) {
	limit := uint64(maxUserSessions)
	if b.MaxPerUser != 0 {
		limit = min(limit, b.MaxPerUser)
	}
	if b.UserID == "" {
		return nil, format.Reply{}
	}
	a, _ := e.account(b.UserID)
	pool := e.poolOf(b)
	switch {
	case a.Live < limit:
		return nil, format.Reply{}
	case (e.reached(format.LevelVisitors) || b.WithinTenant && e.reached(format.LevelRetention) || a.Apart > 0) && a.Live+a.Ended <= e.m.Limits.Rewrites:
		// No tally says which sessions share the limit, because that depends on their tenants and on which are confined. So this
		// search must not depend on how much work the entry has already done.
		return e.searchEvictions(b, shown)
	case e.otherSessions(pool, shown) < limit:
		return nil, format.Reply{}
	case limit < maxUserSessions && e.direct(a.Live+a.Ended):
		return e.searchEvictions(b, shown)
	case b.WithinTenant && !e.reached(format.LevelRetention):
		// Nobody has counted the user's sessions of this tenant, and those of other tenants must
		// stay. So only maxUserSessions applies.
		if e.otherSessions(pool, shown) >= maxUserSessions {
			return nil, reject(format.CodeSessionLimit)
		}
		return nil, format.Reply{}
	}
	live, removed := e.proposedEvictions(b, shown)
	there := e.otherSessions(pool, shown) - e.overdue().ofPools[pool].Logins()
	switch {
	case there < limit:
		return nil, format.Reply{}
	case b.Reject && (!e.mayCountEnded() || (len(b.Evict) > 0 && removed == 0)):
		return nil, reject(format.CodeSessionLimit)
	}
	over := min(there+1-limit, maxEvictions)
	if b.Reject || uint64(len(live)) < over {
		p := reject(format.CodeChooseEvictions)
		p.Count = over
		return nil, p
	}
	return live[:over], format.Reply{}
}

// proposedEvictions reads the sessions that the proposing node has chosen to evict. It
// returns the live ones, and deletes the ended ones from the table. The second result is
// how many of the deleted sessions were counted in the pool.
func (e *entry) proposedEvictions(b *format.CreateBody, shown *format.SessionRecord) (live []format.SessionRecord, removed int) {
	pool := e.poolOf(b)
	for _, id := range evictions(b) {
		before := e.otherSessions(pool, shown)
		h, ok := e.session(id)
		switch {
		case !ok || h.UserID != b.UserID || (shown != nil && h.ID == shown.ID):
		case !h.LiveAt(e.now):
			e.end(&h, session.EventExpired, "")
		case h.Impersonated(), h.Pool() != pool:
		case !h.Apart && e.belongsApart(&h):
			e.setApart(&h)
		case !slices.ContainsFunc(live, func(one format.SessionRecord) bool { return one.ID == h.ID }):
			live = append(live, h)
		}
		if e.otherSessions(pool, shown) < before {
			removed++
		}
	}
	return live, removed
}

// maxEvictions limits how many sessions one create command evicts. If the user still has
// too many sessions after that, later logins evict the rest.
const maxEvictions = 100

// evictions returns the ids of the sessions that the proposing node has chosen to evict,
// in the order in which they must be evicted.
func evictions(b *format.CreateBody) []session.ID {
	const length = len(session.ID{})
	ids := make([]session.ID, 0, len(b.Evict)/length)
	for rest := b.Evict; len(rest) >= length && len(ids) < 2*maxEvictions; rest = rest[length:] {
		ids = append(ids, session.ID(rest))
	}
	return ids
}
