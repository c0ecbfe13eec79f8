package admin

import (
	"context"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/session"
)

// maxOwnedNamespaces limits the work of OwnedNamespaces.
const maxOwnedNamespaces = 1000

// OwnedNamespaces returns the sorted namespaces in which an owner has live items.
func (s *Admin) OwnedNamespaces(ctx context.Context, owner string, at session.Consistency) (owned []string, err error) {
	table, err := s.core.Read(ctx, at)
	if err != nil {
		return nil, err
	}
	names, err := namespaces(table, format.OwnerKey(owner, ""), maxOwnedNamespaces)
	if err != nil {
		return nil, err
	}
	for _, namespace := range names {
		prefix := format.OwnerKey(owner, format.ItemName(namespace, ""))
		_, err := table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *machine.View, key, _ []byte) (bool, error) {
			item, there, err := v.Item(namespace, string(key[len(prefix):]))
			live := there && item.LiveAt(table.Now)
			if live {
				owned = append(owned, namespace)
			}
			return !live, err
		})
		if err != nil {
			return nil, err
		}
	}
	return owned, nil
}
