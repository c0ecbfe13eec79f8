package service

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/spelling"
)

// ListUsers finds users by the beginning of their ids. The cursor is the first id that the
// next page may have.
func (s *Sessions) ListUsers(ctx context.Context, q session.ListUsers) (session.UserPage, error) {
	limit, err := session.ListLimit(q.Limit)
	if err = cmp.Or(err, session.ValidUserID(q.Prefix), session.ValidUserID(q.Cursor)); err != nil {
		return session.UserPage{}, err
	}
	list := userLister{want: &q, limit: limit, search: spelling.NewSearch(q.Prefix, q.Whole), from: q.Cursor, searchEffort: beginSearch(ctx)}
	list.share = &s.searches[q.Searcher]
	if _, err := s.waitReadable(ctx, q.Consistency); err != nil {
		return session.UserPage{}, err
	}
	err = s.readPage(ctx, &list.searchEffort, list.readBatch)
	return list.page, err
}

// userLister reads one page of users.
type userLister struct {
	want   *session.ListUsers
	limit  int
	search spelling.Search

	searchEffort
	page session.UserPage
	from string // the first id that was not read yet
}

// readBatch reads the next accounts. It reports whether there may be more for this page.
func (l *userLister) readBatch(v *fsm.View) (more bool, err error) {
	if l.page.Index.IsZero() {
		l.page.Index = v.Index
		if l.want.Cursor == "" && l.want.Prefix != "" {
			raw, ok, err := v.Get(format.AccountKey(l.want.Prefix))
			if ok && err == nil {
				err = l.add(v, l.want.Prefix, raw)
			}
			if err != nil {
				return false, err
			}
		}
	}
	var fault error
	for end := l.read + listBatch; l.read < end; {
		from := l.search.Next(l.from)
		l.from = "" // it stays empty after the last account
		err := v.Scan(format.AccountKey(from), []byte{format.PrefixAccount + 1}, func(key, value []byte) bool {
			l.from = string(key[1:])
			l.spend(1, lookupCost)
			switch {
			case l.search.Next(l.from) != l.from && !l.exhausted(): // continue at the next id that may be found
				return false
			case len(l.page.Users) == l.limit || l.exhausted():
				l.page.Next = l.from
				return false
			case l.from != l.want.Prefix:
				fault = l.add(v, l.from, value)
			}
			l.from += "\x00"
			return fault == nil && l.read < end
		})
		if err = cmp.Or(err, fault); err != nil || l.page.Next != "" || l.from == "" {
			return false, err
		}
	}
	return true, nil
}

// maxCounted limits the sessions of one user that are read to count those in a tenant.
const maxCounted = 256

// add adds a user to the page, if there are live sessions or the wanted history.
func (l *userLister) add(v *fsm.View, id string, account []byte) error {
	a, err := format.DecodeAccount(account)
	hasHistory := l.want.Whole && l.want.TenantID == "" && a.LastEvent != session.EventID{}
	if err != nil || a.Live == 0 && !hasHistory {
		return err
	}
	user, read := session.User{ID: id, Sessions: a.Live}, 0
	if l.want.TenantID != "" {
		user.Sessions = 0
	}
	var fault error
	var newest session.ID
	prefix := format.UserPrefix(id)
	err = v.Scan(prefix, format.PrefixEnd(prefix), func(key, _ []byte) bool {
		read++
		next := format.TailComplement(key)
		if l.want.TenantID == "" {
			newest = next
			return false
		}
		var there bool
		if there, fault = inTenant(v, l.want.TenantID, next); there {
			user.Sessions++
			newest = cmp.Or(newest, next)
		}
		return fault == nil && read < maxCounted
	})
	if fault == nil && !newest.IsZero() {
		user.LastLogin, fault = loginTime(v, newest)
		l.spend(0, lookupCost)
	}
	l.spend(read, read*lookupCost)
	if user.Sessions > 0 || hasHistory {
		l.page.Users = append(l.page.Users, user)
	}
	return cmp.Or(err, fault)
}

// loginTime returns when a session began, or 0 for a linked login that may have been imported: it had no address at
// first, or its item is older than its session.
func loginTime(v *fsm.View, id session.ID) (session.Time, error) {
	rec, there, err := v.Session(id)
	if there && rec.Linked() && (rec.Device.FirstIP == "" || id.Time().Sub(rec.CreatedAt) >= 10*time.Second) {
		return 0, nil
	}
	return id.Time(), err
}

// inTenant reports whether a session is in a tenant, which may be session.NoTenant.
func inTenant(v *fsm.View, tenant string, id session.ID) (bool, error) {
	if tenant == session.NoTenant { // the index by tenant lacks these sessions
		rec, there, err := v.Session(id)
		return there && rec.TenantID == "", err
	}
	_, there, err := v.Get(format.TenantKey(tenant, id))
	return there, err
}

// maxTenantsLike limits the result of TenantsLike.
const maxTenantsLike = 50

// TenantsLike returns the tenants with sessions whose ids look like the given one. It skips most of the index. It isn't
// throttled, because it has no cursor with which a caller could continue.
func (s *Sessions) TenantsLike(ctx context.Context, id string, at session.Consistency) (found []string, err error) {
	if err := session.ValidTenantID(id); err != nil {
		return nil, err
	}
	if _, err := s.waitReadable(ctx, at); err != nil {
		return nil, err
	}
	search, effort, from := spelling.NewSearch(id, true), beginSearch(ctx), []byte{format.PrefixTenant}
	err = s.readPage(ctx, &effort, func(v *fsm.View) (more bool, err error) {
		for end := effort.read + listBatch; effort.read < end && err == nil; effort.read++ {
			more = false
			err = v.Scan(from, []byte{format.PrefixTenant + 1}, func(key, _ []byte) bool {
				tenant := format.ParseTenant(key)
				next := search.Next(tenant)
				if next == tenant {
					found = append(found, tenant)
				}
				// The index is sorted by the length of the id, and has a key for each session.
				from = slices.MaxFunc([][]byte{format.TenantFrom(len(tenant), next), format.PrefixEnd(format.TenantPrefix(tenant))}, bytes.Compare)
				more = len(found) < maxTenantsLike && !effort.exhausted()
				return false
			})
			if !more {
				break
			}
		}
		return more, err
	})
	return found, err
}
