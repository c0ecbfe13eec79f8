package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var errKeysNeedLostCluster = session.ErrInvalidRequest.With("nothing was changed: keys=all is only for the restore " +
	"of a lost cluster into empty nodes: see docs/backups.md#restore-a-lost-cluster")

// applyKeys applies the archive's revocations, restores its keys if they are wanted, and describes the result. If the
// archive's cluster had revoked the key of this request, that revocation comes last, because it ends ctx.
func (r *restorer) applyKeys(ctx context.Context, keys []format.ArchivedKey, want session.Restore) ([]session.RestoredKey, error) {
	var own, others []format.ArchivedKey
	caller, inFile := session.CredentialOf(ctx), maps.Clone(want.FileKeys)
	for _, k := range keys {
		if caller != nil && k.Hash == caller.Key.Hash && k.Key.Revoked != 0 {
			own = append(own, k)
			delete(inFile, k.Hash) // its name will be free
		} else {
			others = append(others, k)
		}
	}
	if err := r.revokeKeys(ctx, others); err != nil {
		return nil, err
	}
	if want.Keys {
		if err := r.restoreKeys(ctx, others, inFile); err != nil {
			return nil, err
		}
	}
	described, err := r.describeKeys(ctx, keys)
	if err != nil {
		return nil, err
	}
	return described, r.revokeKeys(context.WithoutCancel(ctx), own)
}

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
// applications would find their users logged out. The keys of tenants come first, including revoked ones, because they
// decide who is who for all other keys.
func (r *restorer) restoreKeys(ctx context.Context, keys []format.ArchivedKey, inFile map[session.KeyHash]string) error {
	if err := r.s.core.RequireCommand(ctx, format.CmdRestoreKey); err != nil {
		return err
	}
	table, err := r.read(ctx)
	if err != nil {
		return err
	}
	keys = withUnusedNames(keys, table.StoredKeys(), inFile)
	slices.SortStableFunc(keys, func(a, b format.ArchivedKey) int { return cmp.Compare(b.Key.TenantID, a.Key.TenantID) })
	for _, k := range keys {
		if _, err := r.propose(ctx, format.CmdRestoreKey, &format.RestoreKeyBody{Restore: r.id, ArchivedKey: k}); err != nil {
			return err
		}
	}
	return nil
}

// withUnusedNames returns a copy of the archive's keys, with a suffix for each valid one whose name another key has.
// The state machine does that too, but it knows neither the keys file nor the archive's other keys.
func withUnusedNames(keys []format.ArchivedKey, stored *session.StoredKeys, inFile map[session.KeyHash]string) []format.ArchivedKey {
	taken := stored.ValidNames()
	for hash, name := range inFile {
		isArchived := slices.ContainsFunc(keys, func(k format.ArchivedKey) bool { return k.Hash == hash })
		if !isArchived && !stored.Revoked(hash) {
			taken = append(taken, name)
		}
	}
	reserved := slices.Clone(taken) // "app" must not become "app-2" if the archive has an "app-2"
	for _, k := range keys {
		if k.Key.Valid() {
			reserved = append(reserved, k.Key.Name)
		}
	}
	keys = slices.Clone(keys)
	for i, k := range keys {
		if k.Key.Valid() && slices.Contains(taken, k.Key.Name) {
			keys[i].Key.Name = session.UnusedKeyName(k.Key.Name, reserved)
		}
	}
	return keys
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
