package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"
)

// change is a new value of a key, or its deletion.
type change struct {
	key, value []byte
	deleted    bool
}

// sortedRun is a list of changes in the ascending order of their keys, with one change for
// each key. It is never modified once it is in a changeBuffer. All changes are encoded in
// one byte slice, so that the garbage collector does not have to scan them.
type sortedRun struct {
	data    []byte
	offsets []uint32 // the position of each change in data
	known   filter   // the keys in the run; nil while the run is built
}

// appendChange encodes a change: the length of the key, the length of the value plus 1 or 0
// for a deletion, the key and the value.
func appendChange(dst []byte, c change) []byte {
	size := 0
	if !c.deleted {
		size = len(c.value) + 1
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.key)))
	dst = binary.AppendUvarint(dst, uint64(size))
	return append(append(dst, c.key...), c.value...)
}

// decodeChange decodes the change at the beginning of b and returns its length.
func decodeChange(b []byte) (c change, length int, err error) {
	keyLen, n := binary.Uvarint(b)
	valueLen, m := binary.Uvarint(b[max(n, 0):])
	if n <= 0 || m <= 0 || keyLen == 0 || keyLen > MaxKeyBytes || valueLen > MaxValueBytes+1 {
		return c, 0, fmt.Errorf("a buffered change: %w", ErrCorrupt)
	}
	head := n + m
	if valueLen == 0 {
		c.deleted = true
	} else {
		valueLen--
	}
	length = head + int(keyLen) + int(valueLen)
	if length > len(b) {
		return c, 0, fmt.Errorf("a buffered change: %w", ErrCorrupt)
	}
	value := head + int(keyLen)
	c.key = b[head:value:value]
	if !c.deleted {
		c.value = b[value:length:length]
	}
	return c, length, nil
}

func (r *sortedRun) len() int { return len(r.offsets) }

// at returns the change at position i. The run contains only valid changes, so there is no
// error.
func (r *sortedRun) at(i int) change {
	c, _, _ := decodeChange(r.data[r.offsets[i]:])
	return c
}

// encoded returns the encoded change at position i.
func (r *sortedRun) encoded(i int) []byte {
	if i == r.len()-1 {
		return r.data[r.offsets[i]:]
	}
	return r.data[r.offsets[i]:r.offsets[i+1]]
}

// add appends a change whose key is greater than all keys in the run.
func (r *sortedRun) add(c change) {
	r.offsets = append(r.offsets, uint32(len(r.data)))
	r.data = appendChange(r.data, c)
}

// reset empties an unfinished run, and keeps its memory.
func (r *sortedRun) reset() { r.data, r.offsets = r.data[:0], r.offsets[:0] }

// clone returns a copy of an unfinished run, without spare capacity.
func (r *sortedRun) clone() *sortedRun {
	return &sortedRun{data: bytes.Clone(r.data), offsets: slices.Clone(r.offsets)}
}

// finish prepares the run for reads. No change can be added afterwards.
func (r *sortedRun) finish() *sortedRun {
	r.known = newFilter(r.len())
	// Most additions miss the CPU's cache. In a loop of their own, they wait for memory at the same time.
	var hashes [256]uint64
	for from := 0; from < r.len(); from += len(hashes) {
		some := hashes[:min(len(hashes), r.len()-from)]
		for i := range some {
			some[i] = hashOf(r.at(from + i).key)
		}
		for _, hash := range some {
			r.known.add(hash)
		}
	}
	return r
}

// seek returns the position of the first change whose key is not less than the given one.
func (r *sortedRun) seek(key []byte) int {
	return sort.Search(r.len(), func(i int) bool { return bytes.Compare(r.at(i).key, key) >= 0 })
}

// get returns the change of a key. The second argument is the key's hash.
func (r *sortedRun) get(key []byte, hash uint64) (change, bool) {
	if !r.known.mayHave(hash) {
		return change{}, false
	}
	if i := r.seek(key); i < r.len() {
		if c := r.at(i); bytes.Equal(c.key, key) {
			return c, true
		}
	}
	return change{}, false
}
