package admin

import (
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// StoredKeys returns what this node knows about the cluster's keys, without waiting. The caller
// must not change it.
func (s *Admin) StoredKeys() *session.StoredKeys { return s.core.Background().Table().StoredKeys() }

// CreateKey makes the cluster accept a key. The count of the outcome is 0 if it does already. A
// key that was revoked is rejected. A nearly full disk does not matter, as somebody may need a key
// to free it.
func (s *Admin) CreateKey(ctx context.Context, c session.CreateKey) (session.Outcome, error) {
	if c.Key.Role == session.RoleBackup { // an older release would give the key a service key's rights
		if err := s.core.Require(ctx, format.LevelKeyBackups); err != nil {
			return session.Outcome{}, err
		}
	}
	return s.changeKeys(ctx, format.CmdCreateKey, &format.CreateKeyBody{Hash: c.Hash, Key: c.Key})
}

// RevokeKey revokes a key forever. The count of the outcome is 0 if it was revoked before. Each node
// rejects the key once it has applied the index of the outcome.
func (s *Admin) RevokeKey(ctx context.Context, r session.RevokeKey) (session.Outcome, error) {
	return s.changeKeys(ctx, format.CmdRevokeKey,
		&format.RevokeKeyBody{Hash: r.Hash, Name: r.Name, Role: r.Role, Force: r.Force, Operators: rawHashes(r.Operators)})
}

// NoteKeys records facts about keys that nodes have noticed.
func (s *Admin) NoteKeys(ctx context.Context, n session.NoteKeys) error {
	if n.Informed != nil {
		if _, err := s.changeKeys(ctx, format.CmdNoteKeys, &format.NoteKeysBody{Inform: true, Informed: n.Informed}); err != nil {
			return err
		}
	}
	for used := range slices.Chunk(n.Used, format.MaxElements) {
		if _, err := s.changeKeys(ctx, format.CmdNoteKeys, &format.NoteKeysBody{Used: rawHashes(used), At: n.At}); err != nil {
			return err
		}
	}
	return nil
}

func (s *Admin) changeKeys(ctx context.Context, what format.CommandType, body format.CommandBody) (session.Outcome, error) {
	return s.core.Outcome(s.core.Propose(ctx, format.Envelope{Type: what}, body))
}

func rawHashes(all []session.KeyHash) [][]byte {
	raw := make([][]byte, len(all))
	for i := range all {
		raw[i] = all[i][:]
	}
	return raw
}
