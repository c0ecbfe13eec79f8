package fsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/storage"
)

// Check returns an error if what the machine keeps in memory differs from the table. Tests call
// it between two log entries.
func (m *Machine) Check() error {
	raw, _, err := m.table.Get(format.MetaStateKey)
	if err != nil {
		return err
	}
	if !bytes.Equal(raw, m.metaRaw) || raw != nil && !bytes.Equal(raw, format.EncodeMeta(&m.meta)) {
		return errors.New("the counts in memory differ from those in the table")
	}
	incarnations, err := loadIncarnations(m.table)
	if err != nil {
		return err
	}
	if !maps.EqualFunc(m.incarnations, incarnations, func(known, stored *format.Incarnation) bool {
		return !known.Dirty && bytes.Equal(known.Stored, stored.Stored) && bytes.Equal(known.Encode(), stored.Stored)
	}) {
		return errors.New("the outcomes of commands in memory differ from those in the table")
	}
	if err := m.checkKeys(); err != nil {
		return err
	}
	var stored *format.Operations
	err = m.table.View(func(r storage.Reader) (err error) {
		stored, err = readOperations(r)
		return err
	})
	if err != nil {
		return err
	}
	for _, known := range []*format.Operations{m.ops, m.position.Load().Ops} {
		pending := slices.DeleteFunc(known.All(), func(o *format.Operation) bool { return o.Until != 0 })
		if !slices.EqualFunc(pending, stored.All(), func(a, b *format.Operation) bool {
			return a.Number == b.Number && bytes.Equal(format.EncodeOperation(a), format.EncodeOperation(b))
		}) {
			return errors.New("the bulk changes in memory differ from those in the table")
		}
	}
	return nil
}

// ErrStateHash means that the table has lost a write: a pair is missing or has an old
// value.
var ErrStateHash = errors.New("the table does not match its state hash")

// Scrub verifies the checksums of the whole table on disk, and the state hash. If the disk
// has returned wrong data, the error wraps storage.ErrCorrupt or ErrStateHash. The argument
// "pace" limits the processor time.
func (m *Machine) Scrub(ctx context.Context, pace storage.Pace) error {
	state, err := m.table.Export()
	if err != nil {
		return err
	}
	var hash, want uint64
	err = state.Each(pace, func(key, value []byte) error {
		if string(key) != string(format.MetaHashKey) {
			hash += format.PairHash(key, value)
			return ctx.Err()
		}
		var err error
		_, want, err = format.DecodeHash(value)
		return err
	})
	if err == nil {
		err = state.CheckChanges(pace)
	}
	if err == nil && hash != want {
		err = ErrStateHash
	}
	if err = errors.Join(err, state.Close()); err != nil {
		return fmt.Errorf("scrub %s: %w", state.Path, err)
	}
	return nil
}
