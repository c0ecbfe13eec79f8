package storage

import (
	"bytes"
	"container/heap"
	"encoding/binary"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"go.etcd.io/bbolt"
)

// The changes of each generation are stored in a bucket of their own. Its name is
// changesPrefix and the generation, 8 bytes. There are at most two such buckets, and the
// older one contains the changes that are being moved to the bucket "data".
//
// A key is the number of a run and of a part, 4 bytes each. The value is a part of the run:
// encoded changes in ascending order. Under movedKey is the last key that was moved. All
// values have a checksum, as those of the bucket "data" do.
var (
	changesPrefix = []byte("changes")
	movedKey      = []byte("moved")
)

const (
	// partBytes is the size at which a part of a run ends. Several parts fit into a page.
	// With larger ones, each flush would write some older parts again, because bbolt does not
	// split a page of four pairs.
	partBytes = 800
	// moveRatio is how many changes a flush moves to the bucket "data" for each one that it
	// adds to the buffer. It must be greater than 1, so that moving ends before the next
	// generation is complete.
	moveRatio = 2
)

func changesBucket(generation uint64) []byte {
	return binary.BigEndian.AppendUint64(bytes.Clone(changesPrefix), generation)
}

// openChanges returns the buffered changes of a file. The table buffers only scattered keys.
// If the file contains others, because another function selected them, they are all moved
// first.
func openChanges(db *bbolt.DB, file *checkedFile, scattered func([]byte) bool) (changes *changeBuffer, err error) {
	defer recoverDamage(&err, debug.SetPanicOnFault(true))
	if changes, err = file.loadChanges(); err != nil {
		return nil, err
	}
	for _, run := range changes.sources() {
		for i := range run.len() {
			if !scattered(run.at(i).key) {
				return &changeBuffer{}, moveAll(db, changes)
			}
		}
	}
	return changes, nil
}

// loadChanges returns the buffered changes of the file.
func (f *checkedFile) loadChanges() (*changeBuffer, error) {
	buffer := &changeBuffer{}
	var generations []uint64
	for _, name := range f.Buckets {
		if number, ok := strings.CutPrefix(name, string(changesPrefix)); ok && len(number) == 8 {
			generations = append(generations, binary.BigEndian.Uint64([]byte(number)))
		}
	}
	if len(generations) == 0 {
		return buffer, nil
	}
	if len(generations) > 2 {
		return nil, fmt.Errorf("%d generations of buffered changes: %w", len(generations), ErrCorrupt)
	}
	for i, generation := range generations {
		loaded, last, err := loadGeneration(f.changes[string(changesBucket(generation))])
		if err != nil {
			return nil, err
		}
		if last != nil && i > 0 {
			return nil, fmt.Errorf("two generations of buffered changes are being moved: %w", ErrCorrupt)
		}
		if last == nil && i == len(generations)-1 {
			loaded.generation, loaded.draining, loaded.moved = generation, buffer.draining, buffer.moved
			return loaded, nil
		}
		buffer = loaded.drain()
		buffer.generation = generation + 1
		if last != nil {
			buffer.moved = buffer.draining.seek(append(last, 0))
		}
	}
	return buffer, nil
}

// loadGeneration returns the changes of one generation as a single run, and the last key that
// was moved, or nil. It merges all stored runs at once and drops each part after its last
// change, because a generation takes much of a small node's memory.
func loadGeneration(stored []pair) (_ *changeBuffer, moved []byte, err error) {
	slices.SortFunc(stored, func(a, b pair) int { return bytes.Compare(a.key, b.key) })
	var runs storedRuns
	size, number := 0, uint32(0)
	for i, part := range stored {
		if bytes.Equal(part.key, movedKey) {
			moved = part.value
			continue
		}
		if len(part.key) != 8 {
			return nil, nil, fmt.Errorf("buffered changes: %w", ErrCorrupt)
		}
		if n := binary.BigEndian.Uint32(part.key); n != number || len(runs) == 0 {
			runs, number = append(runs, &storedRun{number: n}), n
		}
		last := runs[len(runs)-1]
		last.parts = append(last.parts, part.value)
		size += len(part.value)
		stored[i].value = nil
	}
	merged, err := runs.merge(size)
	if err != nil {
		return nil, nil, err
	}
	if merged.len() == 0 {
		return nil, nil, fmt.Errorf("a generation without changes: %w", ErrCorrupt)
	}
	buffer := (&changeBuffer{}).with(merged)
	buffer.nextRun, buffer.bytes = number+1, size
	return buffer, moved, nil
}

// storedRun iterates over the changes of a run as the file contains them.
type storedRun struct {
	change // the current one
	number uint32
	parts  [][]byte // begins with the changes that follow
}

// next moves to the next change. After the last one, the field "key" is nil.
func (r *storedRun) next() error {
	for len(r.parts) > 0 && len(r.parts[0]) == 0 {
		r.parts[0] = nil // for the garbage collector
		r.parts = r.parts[1:]
	}
	if len(r.parts) == 0 {
		r.change = change{}
		return nil
	}
	c, length, err := decodeChange(r.parts[0])
	if err != nil {
		return err
	}
	if bytes.Compare(r.key, c.key) >= 0 {
		return fmt.Errorf("buffered changes are not in order: %w", ErrCorrupt)
	}
	r.change, r.parts[0] = c, r.parts[0][length:]
	return nil
}

// storedRuns is a heap. The first run has the smallest key, and of several such runs it is the
// newest.
type storedRuns []*storedRun

func (h storedRuns) Len() int      { return len(h) }
func (h storedRuns) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h storedRuns) Less(i, j int) bool {
	order := bytes.Compare(h[i].key, h[j].key)
	return order < 0 || order == 0 && h[i].number > h[j].number
}
func (h *storedRuns) Push(any) {} // the heap never grows

func (h *storedRuns) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}

// merge returns the newest change of each key. The argument is the size of all changes.
func (h *storedRuns) merge(size int) (*sortedRun, error) {
	for _, r := range *h {
		if err := r.next(); err != nil {
			return nil, err
		}
	}
	*h = slices.DeleteFunc(*h, func(r *storedRun) bool { return r.key == nil })
	heap.Init(h)
	merged := &sortedRun{data: make([]byte, 0, size)}
	var last []byte
	for len(*h) > 0 {
		r := (*h)[0]
		if !bytes.Equal(r.key, last) {
			merged.add(r.change)
			last = r.key
		}
		if err := r.next(); err != nil {
			return nil, err
		}
		if r.key == nil {
			heap.Pop(h)
		} else {
			heap.Fix(h, 0)
		}
	}
	return merged, nil
}

// storeRun writes a run to the file, and returns the buffer with it.
func (b *changeBuffer) storeRun(tx *bbolt.Tx, run *sortedRun, values *valueArena) (*changeBuffer, error) {
	bucket, err := tx.CreateBucketIfNotExists(changesBucket(b.generation))
	if err != nil {
		return nil, err
	}
	if err := writeFormat(tx, formatWithChanges); err != nil {
		return nil, err
	}
	bucket.FillPercent = orderedFill
	for part, i := uint32(0), 0; i < run.len(); part++ {
		from := int(run.offsets[i])
		end := from
		for ; i < run.len() && end-from < partBytes; i++ {
			end += len(run.encoded(i))
		}
		key := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, b.nextRun), part)
		if err := bucket.Put(key, values.withChecksum(key, run.data[from:end])); err != nil {
			return nil, err
		}
	}
	return b.with(run), nil
}

// move writes up to n changes of the previous generation to the bucket "data", and returns
// the buffer without them. After the last one, it deletes the generation from the file.
func (b *changeBuffer) move(tx *bbolt.Tx, n int, values *valueArena) (*changeBuffer, error) {
	if b.draining == nil || n <= 0 {
		return b, nil
	}
	next := *b
	next.moved = min(b.moved+n, b.draining.len())
	data := tx.Bucket(dataBucket)
	data.FillPercent = mixedFill
	var last change
	for i := b.moved; i < next.moved; i++ {
		last = b.draining.at(i)
		if err := last.apply(data, values); err != nil {
			return nil, err
		}
	}
	name := changesBucket(b.generation - 1)
	if next.moved == b.draining.len() {
		next.draining, next.moved = nil, 0
		if next.empty() {
			if err := writeFormat(tx, formatPlain); err != nil {
				return nil, err
			}
		}
		return &next, tx.DeleteBucket(name)
	}
	return &next, tx.Bucket(name).Put(movedKey, withChecksum(movedKey, last.key))
}

// apply makes the change in the bucket "data".
func (c change) apply(data *bbolt.Bucket, values *valueArena) error {
	if c.deleted {
		return data.Delete(c.key)
	}
	return data.Put(c.key, values.withChecksum(c.key, c.value))
}

// moveAtOnce is the number of changes in each transaction of moveAll.
const moveAtOnce = 16384

// moveAll moves all buffered changes to the bucket "data". Afterwards the file has the
// first format again.
func moveAll(db *bbolt.DB, buffer *changeBuffer) error {
	for !buffer.empty() {
		if buffer.draining == nil {
			buffer = buffer.drain()
		}
		err := update(db, func(tx *bbolt.Tx) (err error) {
			buffer, err = buffer.move(tx, moveAtOnce, new(valueArena))
			return err
		})
		if err != nil {
			return fmt.Errorf("move the buffered changes: %w", err)
		}
	}
	return nil
}
