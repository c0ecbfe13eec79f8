package service

import (
	"bytes"
	"cmp"
	"context"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// eachOf calls fn for the sessions whose index keys start with the given prefix, and that the next log entry may find live.
// It first waits until this node has applied the entry with the given index. If the index is 0, it waits instead until
// this node is up to date, and so sees every acknowledged write.
//
// "live" is false if a session has expired only by this node's estimate of the time. That estimate may be too high, so
// a write must not skip such a session.
func (s *Sessions) eachOf(ctx context.Context, prefix []byte, index uint64, fn func(rec *format.SessionRecord, live bool) error) error {
	return s.eachAt(ctx, prefix, session.Consistency{AtLeast: s.machine.IndexAt(index), Strong: index == 0}, fn)
}

// EachOfUser calls fn for each live session of a user, the newest first. fn must be fast, because writers wait.
func (s *Sessions) EachOfUser(ctx context.Context, user string, at session.Consistency, fn func(*session.Session)) error {
	return s.eachAt(ctx, format.UserPrefix(user), at, func(rec *format.SessionRecord, live bool) error {
		if live && !s.saved.covers(rec) {
			fn(&rec.Session)
		}
		return nil
	})
}

func (s *Sessions) eachAt(ctx context.Context, prefix []byte, at session.Consistency, fn func(*format.SessionRecord, bool) error) error {
	now, err := s.waitReadable(ctx, at)
	if err != nil {
		return err
	}
	_, err = walk(ctx, s.machine, prefix, format.PrefixEnd(prefix), func(v *fsm.View, key, _ []byte) (bool, error) {
		id := format.TailID(key)
		if prefix[0] == format.PrefixUser {
			id = format.TailComplement(key)
		}
		rec, there, err := v.Session(id)
		if err == nil && there && rec.LiveAt(v.Meta.Stamp) {
			err = fn(&rec, rec.LiveAt(now))
		}
		return err == nil, err
	})
	return err
}

const (
	// listBatch is how many pairs are read at a time. Writers wait meanwhile.
	listBatch = 256
	// maxPageBytes limits the data on one page of a list, so that a few large responses do
	// not exhaust the memory. A page of the default length always fits.
	maxPageBytes = 4 << 20
)

// List returns live sessions, the newest first: those of a user, of a tenant, of a user in a
// tenant, or of all users. The cursor is the id of the last session that was read for the
// previous page.
func (s *Sessions) List(ctx context.Context, l session.List) (session.Page, error) {
	return Metered(ctx, func() (session.Page, error) { return s.list(ctx, l) })
}

func (s *Sessions) list(ctx context.Context, l session.List) (session.Page, error) {
	limit, err := session.ListLimit(l.Limit)
	if err != nil {
		return session.Page{}, err
	}
	list := lister{ctx: ctx, want: &l, limit: limit, saved: s.saved, searchEffort: beginSearch(ctx)}
	if l.Cursor != "" {
		if list.last, err = session.ParseID(l.Cursor); err != nil {
			return session.Page{}, session.ErrInvalidRequest.With("the cursor is not valid: use the one that the previous page has returned")
		}
	}
	if list.page.Now, err = s.waitReadable(ctx, l.Consistency); err != nil {
		return session.Page{}, err
	}
	if l.Filters() || list.scansAll() {
		list.share = &s.searches[l.Searcher]
	}
	if l.Filters() && list.scansAll() {
		list.warm = func() {
			from, to := list.unread()
			s.machine.WarmBack(from, to, listBatch+1)
		}
	}
	if err = s.readPage(ctx, &list.searchEffort, list.readBatch); err != nil {
		return session.Page{}, err
	}
	list.page.Filtered = l.Filters()
	if l.Filters() && !list.last.IsZero() {
		list.page.SearchedTo = list.last.Time()
	}
	if list.stored > 0 {
		list.page.SearchedShare = min(float64(list.visited)/float64(list.stored), 1)
	}
	return list.page, nil
}

// lister reads one page of sessions.
type lister struct {
	ctx   context.Context
	want  *session.List
	limit int
	saved *savedLogouts

	searchEffort
	page session.Page
	last session.ID // the last session that was read, or that of the cursor
	size int        // of the data on the page
	held int        // the ReadSize of the page's sessions

	// The account of the user says how many live sessions there were when the list began. The
	// list can stop after the last of them, although the index may still hold many that have ended.
	live, seen uint64
	// A search of all sessions reports its progress: how many it has visited for this page, and how many there are.
	visited, stored uint64
}

// readBatch reads the next sessions. It reports whether there may be more for this page.
func (l *lister) readBatch(v *fsm.View) (more bool, err error) {
	if l.page.Index.IsZero() {
		l.page.Index = v.Index
		if err := l.count(v); err != nil {
			return false, err
		}
	}
	end := l.read + listBatch
	var fault error
	err = l.scan(v, func(id session.ID, raw []byte) bool {
		switch {
		case len(l.page.Sessions) == l.limit, l.exhausted():
			l.page.Next = l.last.String()
			return false
		case l.read >= end, l.credit <= 0:
			more = true
			return false
		}
		var fits bool
		if fits, fault = l.add(v, id, raw); fault != nil {
			return false
		}
		if !fits {
			l.page.Next = l.last.String()
			return false
		}
		l.last = id
		l.visited++
		return !l.hasAll(v)
	})
	return more, cmp.Or(err, fault)
}

// scansAll reports whether no index has the wanted sessions. The index by tenant lacks those without a tenant.
func (l *lister) scansAll() bool {
	return l.want.UserID == "" && session.TenantOf(l.want.TenantID) == ""
}

// unread returns the range of the sessions that are older than l.last.
func (l *lister) unread() (from, to []byte) {
	if l.last.IsZero() {
		return []byte{format.PrefixSession}, []byte{format.PrefixSession + 1}
	}
	return []byte{format.PrefixSession}, format.SessionKey(l.last)
}

// scan calls fn for the sessions after l.last, the newest first, until it returns false. The record
// is valid only during the call, and nil if the ID comes from an index.
func (l *lister) scan(v *fsm.View, fn func(id session.ID, raw []byte) bool) error {
	var prefix []byte
	switch {
	case l.scansAll():
		from, to := l.unread()
		return v.ScanBack(from, to, func(key, raw []byte) bool { return fn(format.TailID(key), raw) })
	case l.want.UserID != "":
		prefix = format.UserPrefix(l.want.UserID)
	default:
		prefix = format.TenantPrefix(l.want.TenantID)
	}
	from, to := prefix, format.PrefixEnd(prefix)
	if !l.last.IsZero() {
		from = append(format.AppendComplement(prefix, l.last), 0)
	}
	return v.Scan(from, to, func(key, _ []byte) bool { return fn(format.TailComplement(key), nil) })
}

// count reads how many sessions there are, if the state knows that.
func (l *lister) count(v *fsm.View) error {
	if l.want.UserID != "" {
		raw, ok, err := v.Get(format.AccountKey(l.want.UserID))
		if err != nil || !ok {
			return err
		}
		a, err := format.DecodeAccount(raw)
		if err != nil {
			return err
		}
		l.live = a.Live
	}
	switch {
	case l.want.Filters() && l.want.UserID == "" && l.want.TenantID == "":
		l.stored = v.Meta.Sessions
	case l.want.Filters() || l.want.TenantID != "":
	case l.want.UserID != "":
		l.page.Total = l.live
	default:
		l.page.Total = v.Meta.Sessions
	}
	return nil
}

// add adds a session to the page if it is wanted. It returns false if the page has no room
// for its data.
func (l *lister) add(v *fsm.View, id session.ID, raw []byte) (fits bool, err error) {
	raw, err = l.fetch(v, id, raw)
	if err != nil || raw == nil {
		return true, err
	}
	rec, there, err := v.Seen.Session(id, raw)
	if err != nil || !there {
		return true, err
	}
	if rec.LiveAt(l.page.Now) && !l.saved.covers(&rec) && l.want.Selects(&rec.Session) {
		if l.size += len(rec.Data); l.size > maxPageBytes && len(l.page.Sessions) > 0 {
			return false, nil
		}
		l.held += rec.ReadSize()
		if err := session.Hold(l.ctx, l.held); err != nil {
			return false, err
		}
		l.page.Sessions = append(l.page.Sessions, rec.Session)
	}
	l.seen++
	return true, nil
}

// fetch returns a record that outlives the scan, or nil if it's missing or the filters reject it.
func (l *lister) fetch(v *fsm.View, id session.ID, scanned []byte) ([]byte, error) {
	if scanned != nil && l.want.Filters() {
		l.spend(1, skimCost)
		if ok, err := l.matches(scanned); err != nil || !ok {
			return nil, err
		}
		l.spend(0, decodeCost)
		return bytes.Clone(scanned), nil
	}
	l.spend(1, lookupCost)
	raw, ok, err := v.Get(format.SessionKey(id))
	if ok && l.want.Filters() {
		ok, err = l.matches(raw)
	}
	if err != nil || !ok {
		return nil, err
	}
	return raw, nil
}

// matches reports whether the filters select a record. It decodes only the fields that they compare. A pending bulk change
// can't affect the result, because it only patches the data or ends the session.
func (l *lister) matches(raw []byte) (bool, error) {
	l.spend(len(raw)/searchUnit, len(raw)*lookupCost/searchUnit)
	if l.want.MatchUser != nil || !l.want.Profile.IsZero() {
		id, profile, err := format.DecodeUser(raw)
		if err != nil || !l.want.Profile.Matches(&profile) || l.want.MatchUser != nil && !l.want.MatchUser(id, profile) {
			return false, err
		}
	}
	if l.want.Match == nil {
		return true, nil
	}
	device, err := format.DecodeDevice(raw)
	return err == nil && l.want.Match(&device), err
}

// hasAll reports whether all live sessions of the user were read.
func (l *lister) hasAll(v *fsm.View) bool {
	return v.Ops != nil && l.want.UserID != "" && l.want.Cursor == "" && v.Index == l.page.Index && l.seen == l.live
}

// walk calls the given function for the pairs with from ≤ key < to, until it returns
// false. It reads the pairs in batches, and writes can happen between two batches. The
// returned index is that of the first batch.
func walk(ctx context.Context, table Reader, from, to []byte, each func(v *fsm.View, key, value []byte) (more bool, err error)) (at session.Index, err error) {
	for more := true; more; {
		err := viewBatch(ctx, table, func(v *fsm.View) error {
			if at.IsZero() {
				at = v.Index
			}
			more = false
			var next []byte
			var fault error
			seen := 0
			err := v.Scan(from, to, func(key, value []byte) bool {
				if more = seen == listBatch; more {
					return false
				}
				seen++
				next = append(append(next[:0], key...), 0)
				var on bool
				on, fault = each(v, key, value)
				return on && fault == nil
			})
			from = next
			return cmp.Or(err, fault)
		})
		if err != nil {
			return at, err
		}
		if more && ctx.Err() != nil {
			return at, errListTooSlow
		}
	}
	return at, nil
}
