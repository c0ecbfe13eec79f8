package admin

import (
	"context"
	"strings"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var errArchiveKey = session.ErrInvalidRequest.With("nothing was changed: the backup contains values of the Redis port, whose keys are encrypted with " +
	"the cluster key that the backup's cluster had at the time. Copy that key to a file next to this node's cluster key file, with the same owner " +
	"and mode and the suffix .old, such as /etc/holdfast/cluster.key.old, and try again; delete the file after the restore")

// reblinder changes the values of an archive from the blinding key of the cluster that made
// the archive to the blinding key of this cluster. A nil reblinder changes nothing.
type reblinder struct{ from, to *session.Blinder }

// archiveBlinding decrypts the blinding key of an archive. It returns nil if the restore goes
// without the archive's values.
func (s *Admin) archiveBlinding(held *format.Contents, mode format.RestoreMode) (*session.Blinder, error) {
	if held.Values == 0 || mode == format.RestoreNone {
		return nil, nil
	}
	// A cluster keeps its blinding key through all rotations, so its own archives need no former cluster key.
	if own, _ := s.cfg.Keys.Blinder(); own != nil {
		if _, _, err := plainKey(own, held.FirstValue[0], held.FirstValue[1]); err == nil {
			return own, nil
		}
	}
	keys, err := s.core.SealKeys(), error(nil)
	if s.cfg.ArchiveKeys != nil {
		keys, err = s.cfg.ArchiveKeys()
	}
	key, ok := session.FindBlindingKey(keys, held.BlindingKey)
	switch {
	case !ok && held.Values == held.Marks: // FLUSHALL keeps marks, so an operator who has lost the key can't remove them
		return nil, nil
	case !ok && err != nil:
		return nil, session.ErrInvalidRequest.With("nothing was changed: the backup needs a former cluster key: %v", err)
	case !ok:
		return nil, errArchiveKey
	}
	return session.NewBlinder(key)
}

// reblind returns what changes the values of an archive with the given blinding key, which may
// be nil. A cluster without a blinding key takes over that of the archive.
func (s *Admin) reblind(ctx context.Context, from *session.Blinder) (*reblinder, error) {
	if from == nil {
		return nil, nil
	}
	var to *session.Blinder
	err := retryUnavailable(ctx, func() (err error) {
		to, err = s.cfg.Keys.EnsureBlinder(ctx, &from.Key)
		return err
	})
	if err != nil || to.Key == from.Key {
		return nil, err
	}
	return &reblinder{from: from, to: to}, nil
}

// item returns an archived item as this cluster stores it.
func (r *reblinder) item(key, value []byte) ([]byte, []byte, error) {
	name, _ := format.ParseItemName(key)
	namespace, isValue := strings.CutPrefix(name.Namespace, format.ValueNamespacePrefix)
	if r == nil || !isValue {
		return key, value, nil
	}
	plain, is, err := plainKey(r.from, key, value)
	if err != nil {
		return nil, nil, err
	}
	blinded := r.to.Blind(namespace, plain)
	is.Sealed = r.to.Encrypt(blinded, plain)
	if is.Kind == session.MembersValue {
		members, err := format.DecodeValueFields(is.Value)
		if err == nil {
			members, err = r.from.OpenMembers(members)
		}
		if err != nil {
			return nil, nil, err
		}
		is.Value = format.EncodeValueFields(r.to.SealMembers(blinded, members))
	}
	return format.ValueKey(name.Namespace, blinded), format.EncodeItem(&is), nil
}

// plainKey decodes a stored value, and decrypts its key. It fails if the value has another blinding key.
func plainKey(b *session.Blinder, key, value []byte) (plain string, is format.ItemRecord, err error) {
	name, _ := format.ParseItemName(key)
	if is, err = format.DecodeItem(value); err != nil {
		return "", is, err
	}
	plain, err = b.Decrypt(strings.TrimPrefix(name.Namespace, format.ValueNamespacePrefix), session.BlindedKey([]byte(name.Key)), is.Sealed)
	return plain, is, err
}
