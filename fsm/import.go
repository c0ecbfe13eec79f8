package fsm

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

// Import replaces the whole state by an archive that Export has written. It verifies
// the archive before it replaces anything: after an error the old state is still there.
func (m *Machine) Import(r io.Reader) error {
	archive, err := snapshot.NewReader(r)
	if err != nil {
		return err
	}
	defer archive.Close()
	h := archive.Header()
	if h.Kind != snapshot.Member {
		return fmt.Errorf("cannot import an archive of kind %d: it is not an archive for members", h.Kind)
	}
	point := storage.Point{
		Index: h.Index, Term: h.Term, Configuration: h.Configuration, ConfigurationIndex: h.ConfigurationIndex,
	}
	// While the table is replaced, m.position does not describe it. Readers detect this by
	// comparing m.writing with the index in m.position.
	m.writing.Store(importing)
	err = m.table.Import(point, func(put func(key, value []byte) error) error {
		all, err := copyPairs(archive, put)
		if err == nil {
			err = all.check(h)
		}
		return err
	})
	if err != nil {
		m.writing.Store(m.position.Load().Applied)
		return err
	}
	err = m.load()
	notify(m.newEvents)
	return err
}

// importing is the value of Machine.writing during an import. No log entry has this
// index.
const importing = ^uint64(0)

// importedState holds those values of an archive that are verified before the archive
// replaces the old state.
type importedState struct {
	hash           uint64
	state, promise []byte // values of format.MetaStateKey and format.MetaHashKey; nil if absent
}

// copyPairs passes each key-value pair of an archive to the given function. It returns
// the values that importedState.check verifies.
func copyPairs(archive *snapshot.Reader, put func(key, value []byte) error) (all importedState, err error) {
	for {
		key, value, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return importedState{}, err
		}
		switch {
		case string(key) == string(format.MetaHashKey):
			all.promise = slices.Clone(value)
		case string(key) == string(format.MetaStateKey):
			all.state = slices.Clone(value)
		case key[0] == format.PrefixIncarnation:
			if _, _, err := format.ParseIncarnation(key, value); err != nil {
				return importedState{}, err
			}
		}
		if string(key) != string(format.MetaHashKey) {
			all.hash += format.PairHash(key, value)
		}
		if err := put(key, value); err != nil {
			return importedState{}, err
		}
	}
}

// check returns an error for every state that Machine.load would reject. It runs before
// the old state is replaced.
func (all *importedState) check(h snapshot.Header) error {
	if all.hash != h.Hash {
		return format.ErrArchiveHash
	}
	if all.state == nil && all.promise == nil {
		return nil // the archive is from a node that has not applied any entry
	}
	kept, err := format.DecodeMeta(all.state)
	if err == nil {
		err = kept.CheckLevel()
	}
	if err != nil {
		return err
	}
	index, hash, err := format.DecodeHash(all.promise)
	if err == nil && (index > h.Index || hash != h.Hash) {
		err = format.ErrArchiveHash
	}
	return err
}
