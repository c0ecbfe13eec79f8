package storage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"go.etcd.io/bbolt"
)

// These constants control how full bbolt leaves a page when it splits the page. The default
// of 50 % would waste half of the space for sessions and events: their keys ascend, so
// nothing is ever inserted into the older pages. The keys of indexes are inserted
// everywhere, and need some free space in all pages.
const (
	mixedFill   = 0.75
	orderedFill = 0.95 // for an import, which inserts all pairs in ascending order
)

// diskLock is a mutex that is held while the disk syncs. It's a channel, because testing/synctest stops the clock while a
// goroutine waits for a sync.Mutex. In the simulation, the sync would then never end.
type diskLock chan struct{}

func (l diskLock) Lock()   { l <- struct{}{} }
func (l diskLock) Unlock() { <-l }

// signal requests a flush, and wakes the flusher. The caller holds the lock t.mu.
func (t *Table) signal() {
	t.wanted = true
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// flushLoop flushes the memtable after each FlushInterval, and when the method "signal"
// requests it. It ends when the table is closed or a flush fails. Most flushes run on a
// thread with low priority, to leave the processor to requests. If that is too slow for the
// current writes, flushLoop flushes on its own thread, which has normal priority.
func (t *Table) flushLoop() {
	lowPriority, flushed := make(chan struct{}), make(chan error)
	defer close(lowPriority)
	t.done.Go(func() {
		lowerPriority()
		for range lowPriority {
			flushed <- t.flush()
		}
	})
	tick := time.NewTimer(t.untilFlush())
	defer tick.Stop()
	for {
		select {
		case <-t.stop:
			return
		case <-tick.C:
			tick.Reset(t.untilFlush())
		case <-t.wake:
		}
		var err error
		if t.needsFastFlush() {
			err = t.flush()
		} else {
			lowPriority <- struct{}{}
			err = <-flushed
		}
		if err != nil {
			t.o.Logger.Error("flush failed", "file", t.path, "error", err)
			t.told.Do(func() { t.o.OnError(err) })
			return
		}
	}
}

// SetFlushPhase makes the regular flushes begin at a certain part of each FlushInterval of the
// wall clock. The function returns this part, from 0 to 1, and is called after each flush. The
// nodes of a cluster take different parts, so that most of them do not flush at any given
// time, and a write never waits for the flushes of a majority.
func (t *Table) SetFlushPhase(phase func() float64) { t.phase.Store(&phase) }

// untilFlush returns the time until the next regular flush: one FlushInterval, or up to half
// an interval more or less if the phase has changed.
func (t *Table) untilFlush() time.Duration {
	interval := t.o.FlushInterval
	phase := t.phase.Load()
	if phase == nil {
		return interval
	}
	now := time.Now()
	next := now.Truncate(interval).Add(time.Duration((*phase)() * float64(interval)))
	for next.Sub(now) < interval/2 {
		next = next.Add(interval)
	}
	return next.Sub(now)
}

// needsFastFlush reports whether writers will soon have to wait for a flush.
func (t *Table) needsFastFlush() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mem.bytes >= slowAt*t.o.FlushBytes
}

// Flush waits until all writes up to the last Advance are on disk. If the log continues
// after the last Advance with entries that contain no data, the caller can pass the index
// and the term of the last such entry, and Flush stores them as the position of the state.
// With 0, 0 the position is that of the last Advance. Flush returns an error if ctx ends,
// if the flush fails, or if an import replaces the state in the meantime.
func (t *Table) Flush(ctx context.Context, index, term uint64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if index > t.written.Index {
		t.written.Index, t.written.Term = index, term
	}
	want, imports := t.written, t.imports
	if t.err != nil {
		return t.err
	}
	for t.durable.Index < want.Index || t.durable.ConfigurationIndex < want.ConfigurationIndex {
		switch {
		case t.err != nil:
			return t.err
		case t.imports != imports:
			return errors.New("flush: an import has replaced the state")
		case t.closed:
			return fmt.Errorf("flush: %w", errClosed)
		}
		t.signal()
		changed := t.changed
		t.mu.Unlock()
		var err error
		select {
		case <-changed:
		case <-ctx.Done():
			err = fmt.Errorf("flush: %w", ctx.Err())
		}
		t.mu.Lock()
		if err != nil {
			return err
		}
	}
	return nil
}

// flush freezes the memtable and commits it. If only a part of a log entry was written so
// far, nothing is flushed, and Advance starts another flush at the end of the entry.
func (t *Table) flush() error {
	t.flushing.Lock()
	defer t.flushing.Unlock()
	if !t.freeze() {
		return t.failed()
	}
	began := time.Now()
	t.committing(began)
	next, err := t.commit()

	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = time.Time{}
	if err != nil {
		t.err = fmt.Errorf("flush %s: %w", t.path, err)
	} else {
		t.setDisk(next)
		t.changes = next.changes
		bytes := t.frozen.bytes
		t.durable, t.frozen = t.frozenAt, nil
		t.flushes++
		t.lastTook = time.Since(began)
		t.o.OnFlush(t.lastTook, bytes)
	}
	t.notifyChanged()
	return t.err
}

func (t *Table) committing(since time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = since
}

// Committing returns how long the current commit to disk has taken so far, or 0 if there is
// none. A long time means that the disk hangs. Writers notice that only later, because they
// write to memory.
func (t *Table) Committing() time.Duration {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.began.IsZero() {
		return 0
	}
	return time.Since(t.began)
}

// freeze makes the current memtable the frozen one and creates an empty one for later
// writes. It reports whether there is anything to commit.
func (t *Table) freeze() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.midEntry {
		t.wanted = true
		return false
	}
	t.wanted = false
	clean := t.mem.len == 0 && t.written.Index == t.durable.Index && t.written.ConfigurationIndex == t.durable.ConfigurationIndex
	if t.err != nil || clean {
		return false
	}
	t.frozen, t.mem, t.frozenAt = t.mem, newMemtable(), t.written
	// A change copies its whole leaf, whose other values may be large. At worst, the commit copies every page once.
	if 2*t.disk.tx.Size()+growth(t.frozen) > int64(t.o.InitialMmapSize) {
		// The file may outgrow its memory mapping. The commit then maps the file again, but
		// first waits for all open transactions to end. So end the transaction that readers
		// share. During the commit, each read opens a transaction of its own.
		t.setDisk(nil)
	}
	return true
}

// growth returns an upper limit for how much the file grows when the memtable is committed, apart from copies of large values.
// Each pair changes a leaf page, which may merge with its neighbour, and the branch pages
// above it. So does each buffered change that is moved meanwhile. New pages are at least half full.
func growth(m *memtable) int64 {
	const meta = 1 << 20
	return meta + 4*m.bytes + 4*(1+moveRatio)*int64(m.len)*int64(os.Getpagesize())
}

func (t *Table) failed() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.err
}

// unusable returns an error if the table is closed, or if a flush or an import has
// failed.
func (t *Table) unusable() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.closed {
		return errClosed
	}
	return t.err
}

// commit writes the frozen memtable and its log position in one transaction with an fsync,
// and returns the new state for readers. The caller holds the lock t.flushing, so t.frozen
// and t.frozenAt do not change.
func (t *Table) commit() (next *disk, err error) {
	defer recoverDamage(&err, debug.SetPanicOnFault(true))
	if err := t.o.Step("frozen"); err != nil {
		return nil, err
	}
	var changes *changeBuffer
	if err := update(t.db, func(tx *bbolt.Tx) (err error) {
		changes, err = t.writeFrozen(tx)
		return err
	}); err != nil {
		return nil, err
	}
	if err := t.o.Step("committed"); err != nil {
		return nil, err
	}
	return openDisk(t.db, changes, t.o.Scattered)
}

// writeFrozen writes the pairs of the frozen memtable in the order of their keys, which is
// fastest with bbolt and takes the least space. It returns the new state of the buffered
// changes.
func (t *Table) writeFrozen(tx *bbolt.Tx) (*changeBuffer, error) {
	data := tx.Bucket(dataBucket)
	data.FillPercent = mixedFill
	t.values.reset()
	scattered := &t.scattered
	scattered.reset()
	buffer := t.buffers.Load() || !t.changes.empty() // a buffered change would override a later pair in data
	// The flush rests in between, because three nodes on one machine often flush at the same time.
	sleeps := pacer{pace: Steady, began: time.Now(), hurry: t.needsFastFlush}
	for n := t.frozen.head.next; n != nil; n = n.next {
		sleeps.read(len(n.key) + len(n.value))
		if buffer && t.o.Scattered(n.key) {
			scattered.add(n.change)
		} else if err := n.apply(data, &t.values); err != nil {
			return nil, err
		}
	}
	changes, err := t.writeScattered(tx, scattered.clone())
	if err != nil {
		return nil, err
	}
	if err := t.o.Step("written"); err != nil {
		return nil, err
	}
	return changes, writePoint(tx, t.frozenAt)
}

// writeScattered adds the changes to the buffer. It also moves some earlier changes to the
// bucket "data" if the buffer is large enough.
func (t *Table) writeScattered(tx *bbolt.Tx, run *sortedRun) (changes *changeBuffer, err error) {
	changes = t.changes
	if run.len() == 0 {
		return changes, nil
	}
	if changes.draining == nil && changes.bytes >= t.o.BufferBytes {
		changes = changes.drain()
	}
	if changes, err = changes.storeRun(tx, run, &t.values); err != nil {
		return nil, err
	}
	return changes.move(tx, moveRatio*run.len(), &t.values)
}
