package fsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

// Save writes the state with all entries that were applied before the call.
// archiveFilter decides what the archive holds.
func (m *Machine) Save(ctx context.Context, w io.Writer) (at session.Index, err error) {
	if err := m.table.Flush(ctx, 0, 0); err != nil {
		return at, err
	}
	state, err := m.table.Export()
	if err != nil {
		return at, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	kept, err := newArchiveFilter(ctx, state)
	if err != nil {
		return at, err
	}
	h, err := archiveHeader(ctx, state, kept)
	if err != nil {
		return at, err
	}
	out, err := snapshot.NewWriter(w, h)
	if err != nil {
		return at, err
	}
	err = eachPair(ctx, state, nil, func(key, value []byte) error {
		kept, err := kept.apply(key, value)
		if err != nil || kept == nil {
			return err
		}
		return out.Put(key, kept)
	})
	if err == nil {
		err = out.Close()
	}
	return session.Index{Cluster: h.Cluster, Index: h.Index}, err
}

// archiveHeader reads the whole state to compute the header of its archive. It also
// verifies the state hash, because damage in the table would otherwise be found only
// when the archive is restored.
func archiveHeader(ctx context.Context, state *storage.Export, keep archiveFilter) (h snapshot.Header, err error) {
	h = snapshot.Header{Index: state.Point.Index, Term: state.Point.Term, Kind: snapshot.Saved}
	var whole, promised uint64
	err = eachPair(ctx, state, nil, func(key, value []byte) error {
		switch string(key) {
		case string(format.MetaHashKey):
			_, promised, err = format.DecodeHash(value)
			return err
		case string(format.MetaStateKey):
			state, err := format.DecodeMeta(value)
			if err != nil {
				return err
			}
			h.Cluster, h.Stamp = state.Public(), int64(state.Stamp)
		}
		share := format.PairHash(key, value)
		whole += share
		kept, err := keep.apply(key, value)
		switch {
		case err != nil || kept == nil:
			return err
		case !bytes.Equal(kept, value):
			share = format.PairHash(key, kept)
		}
		h.Hash += share
		return nil
	})
	if err == nil && whole != promised {
		err = fmt.Errorf("save: %w", ErrStateHash)
	}
	return h, err
}

// eachPair calls fn for all pairs whose keys start with the prefix.
func eachPair(ctx context.Context, state *storage.Export, prefix []byte, fn func(key, value []byte) error) error {
	return state.Range(storage.Steady, prefix, format.PrefixEnd(prefix), func(key, value []byte) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return fn(key, value)
	})
}

// archiveFilter decides what an archive for the operator holds. It leaves out indexes,
// which a restore creates again, and data that only this cluster needs: the outcomes of
// earlier commands, and the copies that takeItem has stored. It also leaves out the
// encrypted secrets of rotations, which a thief could decrypt with a stolen old token,
// and the tokens of identity providers, which would outlive a logout there.
// Pending bulk changes are applied to each session, and the counts are corrected
// accordingly.
type archiveFilter struct {
	ops   *format.Operations
	level uint16
	now   session.Time

	// The counts in the table may still include sessions, users and items that pending
	// bulk changes have ended or deleted. These fields say how many.
	sessions map[string]uint64 // by user
	users    uint64            // users whose sessions have all ended
	items    uint64

	endedLinks map[session.ID]bool // the linked sessions that are left out together with their items
}

func newArchiveFilter(ctx context.Context, state *storage.Export) (k archiveFilter, err error) {
	err = eachPair(ctx, state, format.MetaStateKey, func(_, value []byte) error {
		m, err := format.DecodeMeta(value)
		k.level, k.now = m.Level(), m.Stamp
		return err
	})
	if err != nil {
		return k, err
	}
	var all []*format.Operation
	err = eachPair(ctx, state, []byte{format.PrefixOperation}, func(key, value []byte) error {
		o, err := format.DecodeOperation(format.OperationNumber(key), value)
		all = append(all, o)
		return err
	})
	if k.ops = format.NewOperations(all); err != nil || k.ops == nil {
		return k, err
	}
	return k, k.count(ctx, state)
}

func (k *archiveFilter) count(ctx context.Context, state *storage.Export) error {
	k.sessions, k.endedLinks = make(map[string]uint64), make(map[session.ID]bool)
	err := eachPair(ctx, state, []byte{format.PrefixItem}, func(key, value []byte) error {
		is, err := format.DecodeItem(value)
		if name, _ := format.ParseItemName(key); !is.Session.IsZero() && k.ops.Deleted(&is, name.Namespace, 0) {
			k.endedLinks[is.Session] = true
		}
		return err
	})
	if err != nil {
		return err
	}
	err = eachPair(ctx, state, []byte{format.PrefixSession}, func(key, value []byte) error {
		rec, err := format.DecodeSession(format.TailID(key), value)
		if err != nil {
			return err
		}
		ended := k.ops.Ends(&rec, 0) || k.endedLinks[rec.ID]
		if ended && rec.Linked() {
			k.endedLinks[rec.ID] = true
		}
		if ended && !k.ops.EndsUser(&rec, 0) {
			k.sessions[rec.UserID]++
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = eachPair(ctx, state, []byte{format.PrefixAccount}, func(key, value []byte) error {
		a, err := format.DecodeAccount(value)
		if n := k.sessions[string(key[1:])]; n > 0 && n == a.Live {
			k.users++
		}
		return err
	})
	if err != nil {
		return err
	}
	return eachPair(ctx, state, []byte{format.PrefixItem}, func(key, value []byte) error {
		kept, err := k.item(key, value)
		if kept == nil {
			k.items++
		}
		return err
	})
}

// apply returns the value that the archive holds for a pair of the table, or nil if it
// leaves out the pair.
func (k *archiveFilter) apply(key, value []byte) ([]byte, error) {
	switch key[0] {
	case format.PrefixMeta:
		switch string(key) {
		case string(format.MetaStateKey):
			return k.meta(value)
		case string(format.MetaBlindingKey):
			return value, nil
		}
	case format.PrefixEvent, format.PrefixDocument, format.PrefixAudit, format.PrefixCutoff:
		return value, nil
	case format.PrefixStoredKey:
		return k.storedKey(key, value)
	case format.PrefixAccount:
		return k.account(string(key[1:]), value)
	case format.PrefixItem:
		return k.item(key, value)
	case format.PrefixSession:
		return k.session(key, value)
	case format.PrefixIdempotency:
		m, err := format.DecodeIdempotency(value)
		if err != nil || m.Command == format.CmdLogout { // keep the logouts by identity providers, which must stay in force after a restore
			return value, err
		}
	}
	return nil, nil
}

// item applies pending deletes. It keeps their marks, or a late save could revive a session after a restore.
func (k *archiveFilter) item(key, value []byte) ([]byte, error) {
	if k.ops == nil {
		return value, nil
	}
	is, err := format.DecodeItem(value)
	if err != nil || k.endedLinks[is.Session] {
		return nil, err
	}
	name, _ := format.ParseItemName(key)
	o := k.ops.Deleting(&is, name.Namespace, 0)
	if o == nil {
		return value, nil
	}
	mark, marked := finalMark(&is, o, k.now)
	if !marked {
		return nil, nil
	}
	mark.QueuedAt = mark.ExpiresAt
	return format.EncodeItem(&mark), nil
}

// storedKey leaves out the last use of keys that only files have. It keeps valid keys only at levels at which every
// release can read them.
func (k *archiveFilter) storedKey(key, value []byte) ([]byte, error) {
	if k.level < format.LevelAccess || len(key) == len(format.InformedKey) {
		return nil, nil
	}
	_, stored, err := format.ParseStoredKey(key, value)
	isKept := stored.Revoked != 0 || stored.Valid() && k.level >= format.LevelKeyBackups
	if err != nil || !isKept {
		return nil, err
	}
	return value, nil
}

func (k *archiveFilter) meta(value []byte) ([]byte, error) {
	if k.ops == nil {
		return value, nil
	}
	m, err := format.DecodeMeta(value)
	if err != nil {
		return nil, err
	}
	for _, n := range k.sessions {
		m.Sessions -= n
		m.Revoked += n
	}
	m.Revoked += m.Ended
	m.Ended = 0
	m.Users -= k.users
	m.Items -= k.items
	return format.EncodeMeta(&m), nil
}

func (k *archiveFilter) account(user string, value []byte) ([]byte, error) {
	if k.ops == nil {
		return value, nil
	}
	a, err := format.DecodeAccount(value)
	a.Live -= k.sessions[user]
	a.Ended = 0
	if err != nil || a == (format.Account{}) {
		return nil, err
	}
	return format.EncodeAccount(a), nil
}

func (k *archiveFilter) session(key, value []byte) ([]byte, error) {
	rec, err := format.DecodeSession(format.TailID(key), value)
	if err != nil || rec.Rotation.GraceUntil == 0 && rec.AppliedOperation == 0 && !rec.HasTokens && k.ops == nil {
		return value, err
	}
	if !k.ops.Apply(&rec, 0) || k.endedLinks[rec.ID] {
		return nil, nil
	}
	rec.Session, rec.AppliedOperation = rec.WithoutGrace(), 0
	rec.HasTokens = false
	return format.EncodeSession(&rec), nil
}
