package admin

import (
	"context"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// maxOwnedNamespaces limits the work of OwnedNamespaces.
const maxOwnedNamespaces = 1000

// OwnedNamespaces returns the sorted namespaces in which an owner has live items that no logout of sessions would end,
// and those in which it has any items.
func (s *Admin) OwnedNamespaces(ctx context.Context, owner string, at session.Consistency) (unlinked, all []string, err error) {
	return s.ownedNamespaces(ctx, owner, at, maxOwnedNamespaces, session.ID.IsZero)
}

// ownedNamespaces counts only the items whose link to a session is wanted.
func (s *Admin) ownedNamespaces(ctx context.Context, owner string, at session.Consistency, limit int, wanted func(session.ID) bool) (owned, names []string, err error) {
	table, err := s.core.Read(ctx, at)
	if err != nil {
		return nil, nil, err
	}
	names, err = namespaces(table, format.OwnerKey(owner, ""), limit)
	if err != nil {
		return nil, nil, err
	}
	for _, namespace := range names {
		prefix := format.OwnerKey(owner, format.ItemName(namespace, ""))
		_, err := table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *fsm.View, key, _ []byte) (bool, error) {
			item, there, err := v.Item(namespace, string(key[len(prefix):]))
			live := there && item.LiveAt(table.Now) && wanted(item.Session)
			if live {
				owned = append(owned, namespace)
			}
			return !live, err
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return owned, names, nil
}

// maxSampledItems is how many items of each namespace Stores reads at most.
const maxSampledItems = 10_000

// Stores returns the namespaces with linked items, each with the tenant of its first linked session.
func (s *Admin) Stores(ctx context.Context, at session.Consistency) (stores []session.Store, err error) {
	table, err := s.core.Read(ctx, at)
	if err != nil {
		return nil, err
	}
	names, err := namespaces(table, []byte{format.PrefixItem}, maxOwnedNamespaces)
	if err != nil {
		return nil, err
	}
	for _, namespace := range names {
		prefix, read := format.ItemKey(format.ItemName(namespace, "")), 0
		_, err := table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *fsm.View, _, value []byte) (bool, error) {
			item, there, err := v.DecodeItem(namespace, value)
			read++
			if !there || item.Session.IsZero() {
				return read < maxSampledItems && item.Kind == session.NoValue, err
			}
			rec, _, err := v.Session(item.Session)
			stores = append(stores, session.Store{Namespace: namespace, TenantID: rec.TenantID})
			return false, err
		})
		if err != nil {
			return nil, err
		}
	}
	return stores, nil
}
