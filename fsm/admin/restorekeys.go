package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var errKeysNeedLostCluster = session.ErrInvalidRequest.With("nothing was changed: keys=all is only for the restore " +
	"of a lost cluster into empty nodes: see docs/backups.md#restore-a-lost-cluster")

// revokeKeys revokes the keys that the archive's cluster had revoked, because the keys file of a new node may still
// list them. The key of this request may be among them, so the commands don't depend on it.
func (r *restorer) revokeKeys(ctx context.Context, keys []format.ArchivedKey) error {
	ctx = session.WithCredential(ctx, nil)
	for _, k := range keys {
		if k.Key.Revoked == 0 || r.s.StoredKeys().Revoked(k.Hash) {
			continue
		}
		body := format.RevokeKeyBody{Hash: k.Hash, Name: k.Key.Name, Role: k.Key.Role, Force: true}
		if _, err := r.propose(ctx, format.CmdRevokeKey, &body); err != nil {
			return err
		}
	}
	return nil
}

// restoreKeys gives the cluster the archive's keys. It must run after the sessions are restored, or running
// applications would find their users logged out. Revoked keys come first, because their limits decide who is who.
func (r *restorer) restoreKeys(ctx context.Context, keys []format.ArchivedKey) error {
	if err := r.s.core.RequireCommand(ctx, format.CmdRestoreKey); err != nil {
		return err
	}
	keys = slices.Clone(keys)
	slices.SortStableFunc(keys, func(a, b format.ArchivedKey) int {
		// If "app" is taken, it must not become "app-2" before the archive's own "app-2" has its name.
		return cmp.Or(cmp.Compare(b.Key.Revoked, a.Key.Revoked), cmp.Compare(b.Key.Name, a.Key.Name))
	})
	for _, k := range keys {
		if _, err := r.propose(ctx, format.CmdRestoreKey, &format.RestoreKeyBody{Restore: r.id, ArchivedKey: k}); err != nil {
			return err
		}
	}
	return nil
}

// describeKeys says what has become of the archive's valid keys.
func (r *restorer) describeKeys(ctx context.Context, keys []format.ArchivedKey) (all []session.RestoredKey, err error) {
	table, err := r.read(ctx)
	if err != nil {
		return nil, err
	}
	stored := table.StoredKeys()
	for _, k := range keys {
		if !k.Key.Valid() {
			continue
		}
		one, here := session.RestoredKey{Name: k.Key.Name, Role: k.Key.Role, State: session.KeyMissing}, stored.ByHash[k.Hash]
		if here.Revoked != 0 {
			one.State = session.KeyRevoked
		} else if here.Valid() {
			one.State = session.KeyValid
		}
		if here.Valid() && here.Name != one.Name {
			one.Renamed = here.Name
		}
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b session.RestoredKey) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}
