package items

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// GetItem returns a live item. If there is none, the error is session.ErrNotFound.
func (s *Items) GetItem(ctx context.Context, name session.ItemName, at session.Consistency) (session.ItemView, error) {
	if err := session.ValidItemName(name); err != nil {
		return session.ItemView{}, err
	}
	var v session.ItemView
	ok, err := s.core.Lookup(ctx, at, func(table service.Table) (live bool, expired session.Time, err error) {
		is, there, seen, err := peekItem(table, name, func(value []byte, borrowed bool) ([]byte, error) {
			if err := session.Hold(ctx, len(value)); err != nil || !borrowed {
				return value, err
			}
			return bytes.Clone(value), nil
		})
		v = session.ItemView{Now: table.Now, Index: seen.Index}
		if there && seen.MayHaveEnded(&is) {
			is, there, v.Index, err = viewItem(table, name)
		}
		if err != nil || !there || s.core.EndedBySavedLogout(is.Session) {
			return false, 0, err
		}
		if v.Item = is.Item; !is.LiveAt(table.Now) {
			return false, is.ExpiresAt, nil
		}
		return true, 0, nil
	})
	if err == nil && !ok {
		err = session.AsOf(errNoItem, v.Index)
	}
	return v, err
}

// VisitItem is GetItem for a browser's own session. If the item is linked, the read counts as activity of its login.
// The item's expiry stays.
func (s *Items) VisitItem(
	ctx context.Context, name session.ItemName, client session.Client, at session.Consistency,
) (session.ItemView, error) {
	v, err := s.GetItem(ctx, name, at)
	if err != nil || v.Item.Session.IsZero() {
		return v, err
	}
	err = s.core.RecordLoginRead(ctx, v.Item.Session, client)
	if errors.Is(err, session.ErrSessionInvalid) {
		err = session.AsOf(errNoItem, s.core.Background().Table().Index())
	}
	return v, err
}

// peekItem reads this node's copy of an item. Its value may be in the table's memory, so the result has what "keep" returns instead.
func peekItem(table service.Reader, name session.ItemName, keep func(value []byte, borrowed bool) ([]byte, error)) (is format.ItemRecord, there bool, seen fsm.Seen, err error) {
	key := format.ItemKey(format.ItemName(name.Namespace, name.Key))
	err = table.PeekAll([][]byte{key}, func(_ int, at *fsm.Seen, raw []byte, borrowed bool) (err error) {
		there, seen = false, *at
		if raw != nil {
			is, there, err = seen.Item(name.Namespace, raw)
		}
		if there && err == nil {
			is.Value, err = keep(is.Value, borrowed)
		}
		return err
	})
	return is, there && err == nil, seen, err
}

// HasOwner reports whether this node's copy of an item has an owner. It doesn't wait, so the copy may be outdated.
func (s *Items) HasOwner(name session.ItemName) bool {
	is, there := s.peekWithoutValue(name)
	return there && is.Owner != ""
}

// peekWithoutValue returns this node's copy of an item, which may be outdated.
func (s *Items) peekWithoutValue(name session.ItemName) (is format.ItemRecord, there bool) {
	drop := func([]byte, bool) ([]byte, error) { return nil, nil }
	is, there, _, _ = peekItem(s.core.Background().Table(), name, drop)
	return is, there
}

// viewItem reads an item and its session from one state.
func viewItem(table service.Table, name session.ItemName) (is format.ItemRecord, there bool, at session.Index, err error) {
	err = table.View(func(v *fsm.View) (err error) {
		at = v.Index
		is, there, err = v.Item(name.Namespace, name.Key)
		return err
	})
	return is, there, at, err
}

var errNoItem = session.ErrNotFound.With("the item does not exist")

// pageBytes bounds the memory of a page with values. The page ends with the value that reaches this total.
const pageBytes = 1 << 20

// ListItems returns the keys of live items in byte order.
func (s *Items) ListItems(ctx context.Context, l session.ListItems) (session.ItemPage, error) {
	return service.Metered(ctx, func() (session.ItemPage, error) { return s.listItems(ctx, l) })
}

func (s *Items) listItems(ctx context.Context, l session.ListItems) (session.ItemPage, error) {
	limit, err := session.ListLimit(l.Limit)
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
	table, err := s.core.Read(ctx, l.Consistency)
	if err != nil {
		return session.ItemPage{}, err
	}
	page := session.ItemPage{Now: table.Now}
	var size int
	var own string // the last key that was read
	var cut bool
	page.Index, cut, err = table.Search(ctx, from, format.PrefixEnd(prefix), func(v *fsm.View, key, value []byte) (bool, error) {
		if len(page.Keys) == limit || size >= pageBytes {
			page.Next = own
			return false, nil
		}
		own = string(key[len(prefix):])
		var err error
		if l.Owner != "" {
			if value, _, err = v.Get(format.ItemKey(namespace + own)); err != nil {
				return false, err
			}
		}
		is, there, err := v.DecodeItem(l.Namespace, value)
		if !there || !is.LiveAt(table.Now) || l.Values && s.core.EndedBySavedLogout(is.Session) {
			return true, err
		}
		page.Keys = append(page.Keys, own)
		if l.Values {
			size += len(is.Value)
			if err := session.Hold(ctx, size); err != nil {
				return false, err
			}
			is.Value = bytes.Clone(is.Value) // the table's memory is valid only during the search
			page.Items = append(page.Items, is.Item)
		}
		return true, err
	})
	if cut {
		page.Next = own
	}
	return page, err
}
