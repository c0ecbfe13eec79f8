package storage

import (
	"fmt"
	"slices"
)

// Batch collects writes that Table.Write applies together.
type Batch struct {
	writes []change
	freed  int64 // see Frees
}

// Put sets key to value. The batch does not copy them, so do not change them afterwards.
// Put panics if the key is empty or longer than MaxKeyBytes, or if the value is longer
// than MaxValueBytes.
func (b *Batch) Put(key, value []byte) {
	if len(key) == 0 || len(key) > MaxKeyBytes || len(value) > MaxValueBytes {
		panic(fmt.Sprintf("storage: a pair of %d and %d bytes", len(key), len(value)))
	}
	b.writes = append(b.writes, change{key: key, value: value})
}

// Delete deletes key. It does nothing if there is no such key.
func (b *Batch) Delete(key []byte) {
	b.writes = append(b.writes, change{key: key, deleted: true})
}

// Frees notes that a write deletes or shortens a value by this many bytes. A flush holds a copy of the value's
// neighbors, which are often just as large. So these bytes count toward Options.FlushBytes, as if they were written.
func (b *Batch) Frees(bytes int) {
	const page = 4096 // nodeBytes covers smaller values
	if bytes > page {
		b.freed += int64(bytes)
	}
}

// Grow allocates room for n more writes.
func (b *Batch) Grow(n int) { b.writes = slices.Grow(b.writes, n) }

// Reset empties the batch, and keeps its memory for the next writes.
func (b *Batch) Reset() {
	clear(b.writes)
	b.writes, b.freed = b.writes[:0], 0
}
