package fsm

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/storage"
)

// stage collects the changes of one log entry. Later commands of the same entry read the
// changed values from it. Other readers see all of the changes at once, after commit.
//
// The stage also updates the state hash, for which it needs the old value of each changed
// key. The caller has already read that value and passes it to the methods "replace" and
// "remove". The method "insert" is only for keys that do not exist. The caller must not
// change keys and values after passing them.
type stage struct {
	table   *logTable
	pending []write        // in the order of the first write to each key
	last    map[uint64]int // by the hash of a key: 1 + the position of the last write in "pending" whose key has this hash
	batch   storage.Batch
	lookup  [64]byte // room for a key that is only read
	hash    uint64
	hashed  int // total size of the values written, replaced and removed
}

type write struct {
	key     []byte
	value   []byte // must not be changed
	deleted bool
	earlier int // 1 + the position of the previous write whose key has the same hash, or 0
}

// keptWrites is the number of writes up to which the stage keeps its memory for the next entry.
const keptWrites = 4096

var stageSeed = maphash.MakeSeed()

// get reads a value. It panics if the table cannot be read, because a node must not
// continue with damaged data.
func (s *stage) get(key []byte) ([]byte, bool) {
	if w := s.find(key, s.last[maphash.Bytes(stageSeed, key)]); w != nil {
		return w.value, !w.deleted
	}
	value, ok, err := s.table.Get(key)
	if err != nil {
		panic(fmt.Sprintf("fsm: read the table: %v", err))
	}
	return value, ok
}

func (s *stage) insert(key, value []byte) {
	s.hashed += len(value)
	s.hash += format.PairHash(key, value)
	s.set(write{key: key, value: value})
}

func (s *stage) replace(key, old, value []byte) {
	s.hashed += len(old) + len(value)
	s.batch.Frees(len(old) - len(value))
	s.hash += format.PairHash(key, value) - format.PairHash(key, old)
	s.set(write{key: key, value: value})
}

func (s *stage) remove(key, old []byte) {
	s.hashed += len(old)
	s.batch.Frees(len(old))
	s.hash -= format.PairHash(key, old)
	s.set(write{key: key, deleted: true})
}

// put inserts or replaces a value. It is for callers that do not know the old value.
func (s *stage) put(key, value []byte) {
	if old, ok := s.get(key); ok {
		s.replace(key, old, value)
		return
	}
	s.insert(key, value)
}

func (s *stage) set(w write) {
	hash := maphash.Bytes(stageSeed, w.key)
	w.earlier = s.last[hash]
	if old := s.find(w.key, w.earlier); old != nil {
		old.value, old.deleted = w.value, w.deleted
		return
	}
	s.pending = append(s.pending, w)
	s.last[hash] = len(s.pending)
}

// find returns the pending write to a key, or nil. The second argument is the key's entry in s.last.
func (s *stage) find(key []byte, at int) *write {
	for ; at > 0; at = s.pending[at-1].earlier {
		if w := &s.pending[at-1]; bytes.Equal(w.key, key) {
			return w
		}
	}
	return nil
}

type pair struct{ key, value []byte }

// scan returns the pairs with from ≤ key < to, in ascending order and at most "limit" of
// them.
func (s *stage) scan(from, to []byte, limit int) []pair {
	return s.scanWith(from, to, limit, slices.Clone)
}

// each yields the result of scan. It's for callers that often stop at the first pair: only then does it read the others.
func (s *stage) each(from, to []byte, limit int) iter.Seq[pair] {
	return func(yield func(pair) bool) {
		first := s.scan(from, to, 1)
		if len(first) == 0 || !yield(first[0]) || limit == 1 {
			return
		}
		for _, p := range s.scan(append(slices.Clip(first[0].key), 0), to, limit-1) {
			if !yield(p) {
				return
			}
		}
	}
}

// scanKeys is like scan, but copies no value from the table.
func (s *stage) scanKeys(from, to []byte, limit int) []pair {
	return s.scanWith(from, to, limit, func([]byte) []byte { return nil })
}

func (s *stage) scanWith(from, to []byte, limit int, keep func(value []byte) []byte) []pair {
	var staged []*write
	for i := range s.pending {
		if w := &s.pending[i]; bytes.Compare(w.key, from) >= 0 && (to == nil || bytes.Compare(w.key, to) < 0) {
			staged = append(staged, w)
		}
	}
	slices.SortFunc(staged, func(a, b *write) int { return bytes.Compare(a.key, b.key) })
	var out []pair
	// add appends changed pairs to the result: those up to the given key, or all if the key
	// is nil. It reports whether the pair with exactly this key has changed.
	add := func(key []byte) (itself bool) {
		for len(staged) > 0 && (key == nil || bytes.Compare(staged[0].key, key) <= 0) {
			w := staged[0]
			if !w.deleted && len(out) < limit {
				out = append(out, pair{w.key, w.value})
			}
			itself = key != nil && bytes.Equal(w.key, key)
			staged = staged[1:]
		}
		return itself
	}
	err := s.table.Scan(from, to, func(key, value []byte) bool {
		if !add(key) && len(out) < limit {
			out = append(out, pair{slices.Clone(key), keep(value)})
		}
		return len(out) < limit
	})
	if err != nil {
		panic(fmt.Sprintf("fsm: scan the table: %v", err))
	}
	add(nil)
	return out
}

// commit writes all changes to the table in one batch, and empties the stage for the next entry.
func (s *stage) commit() {
	s.batch.Grow(len(s.pending))
	for i := range s.pending {
		if w := &s.pending[i]; w.deleted {
			s.batch.Delete(w.key)
		} else {
			s.batch.Put(w.key, w.value)
		}
	}
	s.table.Write(&s.batch)
	if len(s.pending) > keptWrites {
		*s = stage{table: s.table, hash: s.hash, last: map[uint64]int{}}
	}
	s.batch.Reset()
	clear(s.pending)
	clear(s.last)
	s.pending, s.hashed = s.pending[:0], 0
}

// logTable wraps the table for the goroutine that applies the log. It numbers each call
// to the table, so that the disk watchdog can distinguish a log entry that takes long
// from a disk that hangs.
type logTable struct {
	*storage.Table
	calls   uint64        // number of calls so far; only for the goroutine that applies the log
	current atomic.Uint64 // number of the current call; 0 if there is none
}

func (t *logTable) begin() {
	t.calls++
	t.current.Store(t.calls)
}

func (t *logTable) end() { t.current.Store(0) }

func (t *logTable) Get(key []byte) (value []byte, ok bool, err error) {
	t.begin()
	defer t.end()
	return t.Table.Get(key)
}

// Scan counts the search for each pair as a call of its own, so that a long scan does not
// look like a disk that hangs.
func (t *logTable) Scan(from, to []byte, fn func(key, value []byte) bool) error {
	t.begin()
	defer t.end()
	return t.Table.Scan(from, to, func(key, value []byte) bool {
		t.begin()
		return fn(key, value)
	})
}

func (t *logTable) Write(b *storage.Batch) {
	t.begin()
	defer t.end()
	t.Table.Write(b)
}

func (t *logTable) Advance(index, term uint64) {
	t.begin()
	defer t.end()
	t.Table.Advance(index, term)
}

func (t *logTable) Configure(configuration []byte, index uint64) {
	t.begin()
	defer t.end()
	t.Table.Configure(configuration, index)
}

func (t *logTable) Durable() storage.Point {
	t.begin()
	defer t.end()
	return t.Table.Durable()
}

// Waiting returns a number that identifies the current call to the table, or 0 if there
// is none. If the number stays the same for long, the disk hangs. During a large write
// the number grows with each part that the table has written.
func (m *Machine) Waiting() uint64 {
	call := m.logTable.current.Load()
	if call == 0 {
		return 0
	}
	return call + m.table.Taken()
}
