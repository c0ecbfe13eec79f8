package storage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/storage/crashpoint"
	"github.com/holdfastdb/holdfast/storage/durable"
)

const importSuffix = ".import"

// Export gives access to the state of the file at one log position, the field Point. bbolt
// cannot reuse the pages of this state until Close is called, so the file grows meanwhile.
// Copy the data quickly and call Close.
type Export struct {
	Point Point
	Path  string // of the table
	disk  *disk
}

// Export returns the state of the file after the last flush. To include later writes, call
// Flush first.
func (t *Table) Export() (*Export, error) {
	d, err := t.pinWhole()
	if err != nil {
		return nil, fmt.Errorf("export: %w", err)
	}
	p, err := d.point()
	if err != nil {
		d.unpin()
		return nil, fmt.Errorf("export: %w", err)
	}
	return &Export{Point: p, Path: t.path, disk: d}, nil
}

// pinWhole is pinDisk for readers that do not read the memtables.
func (t *Table) pinWhole() (*disk, error) {
	t.mu.RLock()
	if t.disk == nil && !t.closed { // a flush has ended the shared transaction: wait for its result
		t.mu.RUnlock()
		t.flushing.Lock()
		defer t.flushing.Unlock()
		t.mu.RLock()
	}
	defer t.mu.RUnlock()
	if t.disk == nil && t.err != nil {
		return nil, t.err
	}
	return t.pinDisk()
}

// Each calls fn for every pair in ascending order, until fn returns an error. Key and value
// are valid only during the call. The argument "pace" limits the processor time.
func (e *Export) Each(pace Pace, fn func(key, value []byte) error) error {
	return e.Range(pace, nil, nil, fn)
}

// Range calls fn for every pair with from ≤ key < to in ascending order, until fn returns
// an error. If "to" is nil, it continues to the end of the table. Key and value are valid
// only during the call. The argument "pace" limits the processor time.
func (e *Export) Range(pace Pace, from, to []byte, fn func(key, value []byte) error) error {
	sleeps := pacer{pace: pace, began: time.Now()}
	ahead := &readAhead{}
	if pace != Gentle {
		// An import may have replaced the file at this path. The scan then prefetches from the wrong file, which only wastes time.
		if file, willNeed := openForAdvice(e.Path); file != nil {
			defer file.Close()
			defer ahead.start(file, willNeed, uint64(e.disk.data.Root()), from, to)()
		}
	}
	c, err := e.disk.seek(from)
	for err == nil && c.key != nil && (to == nil || bytes.Compare(c.key, to) < 0) {
		ahead.reached(c.key)
		var value []byte
		if value, err = c.value(); err == nil {
			sleeps.read(len(c.key) + len(value))
			err = fn(c.key, value)
		}
		if err == nil {
			err = c.next()
		}
	}
	if err != nil {
		return fmt.Errorf("export: %w", err)
	}
	return nil
}

// CheckChanges verifies the checksums of the buffered changes in the file, which Each does not
// read, because the memory holds them too. The argument "pace" limits the processor time.
func (e *Export) CheckChanges(pace Pace) (err error) {
	defer recoverDamage(&err, debug.SetPanicOnFault(true))
	sleeps := pacer{pace: pace, began: time.Now()}
	return e.disk.tx.ForEach(func(name []byte, bucket *bbolt.Bucket) error {
		if !bytes.HasPrefix(name, changesPrefix) {
			return nil
		}
		return bucket.ForEach(func(key, stored []byte) error {
			sleeps.read(len(stored))
			_, err := checkedValue(key, stored)
			return err
		})
	})
}

// Close ends the access to the state. It always returns nil. A second call does nothing.
func (e *Export) Close() error {
	if e.disk != nil {
		e.disk.unpin()
		e.disk = nil
	}
	return nil
}

// Import replaces the content of the table by a new state. The first argument is the log
// position of the new state. The function "fill" provides the key-value pairs: it must call
// the function "put" for each of them. It may reuse the memory of the key and the value
// after each call.
//
// Import writes the pairs to a new file, syncs it and renames it over the old one. No other
// goroutine may call Write or Advance during an import. If there is an error or a crash
// before the rename, the table keeps its old state. After an error later on, the table
// cannot be used any more, as after a failed flush.
//
// If somebody has deleted or replaced the table's directory, the new file is a temporary one,
// as lost after a restart as the old one.
func (t *Table) Import(p Point, fill func(put func(key, value []byte) error) error) error {
	t.flushing.Lock()
	defer t.flushing.Unlock()
	if err := t.unusable(); err != nil {
		return fmt.Errorf("import: %w", err)
	}
	path, lost := t.path+importSuffix, t.CheckFile() != nil
	if lost {
		dir, err := os.MkdirTemp("", "holdfast-*")
		if err != nil {
			return fmt.Errorf("import: %w", err)
		}
		defer os.RemoveAll(dir) // the open file stays usable
		path = filepath.Join(dir, filepath.Base(path))
	}
	var db *bbolt.DB
	err := withLowPriority(func() (err error) { db, err = t.writeImport(path, p, fill); return err })
	if err != nil {
		return fmt.Errorf("import: %w", err)
	}
	next, err := openDisk(db, &changeBuffer{}, t.o.Scattered)
	if err != nil {
		return errors.Join(fmt.Errorf("import: %w", err), db.Close())
	}
	if err = t.o.Step("import written"); err == nil && !lost {
		err = os.Rename(path, t.path)
	}
	if err != nil {
		next.unpin()
		return errors.Join(fmt.Errorf("import: %w", err), db.Close(), os.Remove(path))
	}
	// The table's path now refers to the new file, so the table must switch to the new file
	// even if there is an error now.
	if !lost {
		err = errors.Join(t.remember(), t.o.Step("import renamed"), durable.SyncDir(filepath.Dir(t.path)))
	}
	if err != nil {
		err = fmt.Errorf("import: %w", err)
	}
	t.replace(db, next, p, err)
	crashpoint.Pass("storage/import swapped")
	return err
}

// replace switches the table to the new file. It closes the old file in the background,
// because closing waits for all exports of that file.
func (t *Table) replace(db *bbolt.DB, next *disk, p Point, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.db
	t.setDisk(next)
	t.db, t.mem, t.frozen, t.changes = db, newMemtable(), nil, next.changes
	t.written, t.durable, t.frozenAt = p, p, p
	t.midEntry, t.err = false, err
	t.imports++
	t.notifyChanged()
	t.signal() // if err is not nil, the flusher passes it to OnError
	t.retired.Go(func() {
		if err := old.Close(); err != nil {
			t.o.Logger.Error("closing the replaced file failed", "file", t.path, "error", err)
		}
	})
}
