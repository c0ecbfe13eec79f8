package simulate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// logDisk simulates a node's raft.db, the file with the Raft log. Writes take time, and a power cut can interrupt them. As
// in bbolt, a transaction is applied completely or not at all, and readers see it only after it is synced.
type logDisk struct {
	diskFault *diskFault
	dead      chan struct{} // closed by the power cut
	writing   chan struct{} // used as a lock, because fake time would stand still while a goroutine waits for a mutex

	mu     sync.Mutex
	synced image
	dirty  func(*image) // the transaction that is being written, or nil
}

// image is the content of a disk. The log may have a gap where a snapshot replaced entries.
type image struct {
	entries []raft.Log // sorted by index
	values  map[string][]byte
}

func newLogDisk(t *diskFault) *logDisk {
	return &logDisk{
		diskFault: t, dead: make(chan struct{}), writing: make(chan struct{}, 1),
		synced: image{values: make(map[string][]byte)},
	}
}

// cutPower returns the disk for the node's next process, with everything that was synced. A transaction in progress is
// applied or lost at random. The killed process keeps the old disk, on which appends fail.
func (d *logDisk) cutPower(rng *rand.Rand) *logDisk {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.dead)
	next := newLogDisk(d.diskFault)
	next.synced = image{entries: slices.Clone(d.synced.entries), values: maps.Clone(d.synced.values)}
	if d.dirty != nil && rng.IntN(2) == 0 {
		d.dirty(&next.synced)
	}
	return next
}

// An append needs one sync of the journal. Every other write is a transaction in bbolt, which syncs its pages and then its meta page.
const appendSyncs, transactionSyncs = 1, 2

// write executes one transaction.
func (d *logDisk) write(syncs int, change func(*image)) {
	d.writing <- struct{}{}
	defer func() { <-d.writing }()
	d.mu.Lock()
	d.dirty = change
	// Do not delay writes to an empty disk. A new node holds a lock during its first writes, and a shutdown may wait for that
	// lock. Fake time stands still while a goroutine waits for a lock, so the delay would never end.
	blank := len(d.synced.entries) == 0
	d.mu.Unlock()
	if !blank {
		for range syncs {
			d.diskFault.sync(d.dead)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dirty = nil
	change(&d.synced)
}

// place returns the position of the entry with the given index, or the position where it would be inserted.
func (i *image) place(index uint64) (at int, found bool) {
	return slices.BinarySearchFunc(i.entries, index, func(l raft.Log, index uint64) int { return cmp.Compare(l.Index, index) })
}

func (d *logDisk) FirstIndex() (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.synced.entries) == 0 {
		return 0, nil
	}
	return d.synced.entries[0].Index, nil
}

func (d *logDisk) LastIndex() (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.synced.entries) == 0 {
		return 0, nil
	}
	return d.synced.entries[len(d.synced.entries)-1].Index, nil
}

func (d *logDisk) GetLog(index uint64, log *raft.Log) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, found := d.synced.place(index)
	if !found {
		return raft.ErrLogNotFound
	}
	*log = d.synced.entries[at]
	return nil
}

func (d *logDisk) StoreLog(log *raft.Log) error { return d.StoreLogs([]*raft.Log{log}) }

func (d *logDisk) StoreLogs(logs []*raft.Log) error {
	written := make([]raft.Log, len(logs))
	for i, l := range logs {
		written[i] = *l
	}
	d.write(appendSyncs, func(i *image) {
		for _, l := range written {
			at, found := i.place(l.Index)
			if found {
				i.entries[at] = l
			} else {
				i.entries = slices.Insert(i.entries, at, l)
			}
		}
	})
	select {
	case <-d.dead: // otherwise, a killed leader could commit and apply an entry that it never synced
		return errPowerCut
	default:
		return nil
	}
}

func TestLogDisk_PowerCutFailsAnAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, stored := newLogDisk(new(diskFault)), make(chan error)
		if err := d.StoreLog(&raft.Log{Index: 1}); err != nil {
			t.Fatal(err)
		}
		go func() { stored <- d.StoreLog(&raft.Log{Index: 2}) }()
		synctest.Wait()
		d.cutPower(rand.New(rand.NewPCG(1, 0)))
		if err := <-stored; !errors.Is(err, errPowerCut) {
			t.Errorf("the interrupted append returned %v", err)
		}
	})
}

func (d *logDisk) DeleteRange(from, to uint64) error {
	syncs := transactionSyncs
	if last, _ := d.LastIndex(); to >= last {
		syncs *= 3 // the real store empties its journal first
	}
	d.write(syncs, func(i *image) {
		first, _ := i.place(from)
		behind, _ := i.place(to + 1)
		i.entries = slices.Delete(i.entries, first, behind)
	})
	return nil
}

// errNotFound is returned for a missing key. hashicorp/raft recognises this error by its text.
var errNotFound = errors.New("not found")

func (d *logDisk) Set(key, value []byte) error {
	stored := slices.Clone(value)
	d.write(transactionSyncs, func(i *image) { i.values[string(key)] = stored })
	return nil
}

func (d *logDisk) Get(key []byte) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	value, ok := d.synced.values[string(key)]
	if !ok {
		return nil, errNotFound
	}
	return slices.Clone(value), nil
}

func (d *logDisk) SetUint64(key []byte, value uint64) error {
	return d.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

func (d *logDisk) GetUint64(key []byte) (uint64, error) {
	value, err := d.Get(key)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}
