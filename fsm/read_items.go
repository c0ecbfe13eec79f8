package fsm

import (
	"cmp"
	"context"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/session"
)

// GetItem returns a live item. If there is none, the error is session.ErrNotFound.
func (s *Sessions) GetItem(ctx context.Context, name session.ItemName, at session.Consistency) (session.ItemView, error) {
	if err := session.ValidItemName(name); err != nil {
		return session.ItemView{}, err
	}
	key := format.ItemKey(format.ItemName(name.Namespace, name.Key))
	var v session.ItemView
	ok, err := s.lookupConfirmed(ctx, at, func(now session.Time) (lookupResult, error) {
		raw, there, seen, err := s.machine.Get(key)
		if v = (session.ItemView{Now: now, Index: seen.Index}); err != nil || !there {
			return lookupResult{}, err
		}
		is, there, err := seen.Item(name.Namespace, raw)
		if err == nil && !there {
			return lookupResult{}, nil
		}
		if v.Item = is.Item; err != nil || !is.LiveAt(now) {
			return lookupResult{expired: is.ExpiresAt}, err
		}
		return lookupResult{live: true}, nil
	})
	if err == nil && !ok {
		err = session.AsOf(errNoItem, v.Index)
	}
	return v, err
}

var errNoItem = session.ErrNotFound.With("the item does not exist")

// ListItems returns the keys of live items in byte order.
func (s *Sessions) ListItems(ctx context.Context, l session.ListItems) (session.ItemPage, error) {
	limit, err := listLimit(l.Limit)
	if err = cmp.Or(err, session.ValidNamespace(l.Namespace), session.ValidOwner(l.Owner)); err != nil {
		return session.ItemPage{}, err
	}
	namespace := format.ItemName(l.Namespace, "")
	prefix := format.ItemKey(namespace)
	if l.Owner != "" {
		prefix = format.OwnerKey(l.Owner, namespace)
	}
	from := prefix
	if l.Cursor != "" {
		from = append(append(prefix[:len(prefix):len(prefix)], l.Cursor...), 0)
	}
	now, err := s.waitReadable(ctx, l.Consistency)
	if err != nil {
		return session.ItemPage{}, err
	}
	var page session.ItemPage
	var own string // the last key that was read
	effort := beginSearch(ctx)
	page.Index, err = s.walk(ctx, from, format.PrefixEnd(prefix), func(v *machine.View, key, value []byte) (bool, error) {
		if len(page.Keys) == limit || effort.exhausted() {
			page.Next = own
			return false, nil
		}
		effort.read++
		own = string(key[len(prefix):])
		var err error
		if l.Owner != "" {
			if value, _, err = v.Get(format.ItemKey(namespace + own)); err != nil {
				return false, err
			}
		}
		is, there, err := v.Seen.Item(l.Namespace, value)
		if there && is.LiveAt(now) {
			page.Keys = append(page.Keys, own)
		}
		return true, err
	})
	return page, err
}
