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

// copy appends the change at position i of another run. Its key must be greater than all keys
// in the run.
func (r *sortedRun) copy(from *sortedRun, i int) {
	r.offsets = append(r.offsets, uint32(len(r.data)))
	r.data = append(r.data, from.encoded(i)...)
}

// finish prepares the run for reads. No change can be added afterwards.
func (r *sortedRun) finish() *sortedRun {
	r.known = newFilter(r.len())
	for i := range r.offsets {
		r.known.add(hashOf(r.at(i).key))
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

// mergeRuns returns a run with the changes of all given runs, the oldest of which is the first. If
// several contain a key, the newest change is kept. The runs and the result are prepared for reads.
func mergeRuns(runs []*sortedRun) *sortedRun {
	if len(runs) == 1 {
		return runs[0]
	}
	type head struct {
		run *sortedRun
		at  int
		key []byte
	}
	var heads []head // of the runs that have changes left, the newest first
	size, count := 0, 0
	for _, r := range slices.Backward(runs) {
		if r.len() > 0 {
			heads = append(heads, head{r, 0, r.at(0).key})
		}
		size, count = size+len(r.data), count+r.len()
	}
	merged := &sortedRun{data: make([]byte, 0, size), offsets: make([]uint32, 0, count), known: newFilter(count)}
	var last []byte
	for len(heads) > 0 {
		least := 0
		for i := 1; i < len(heads); i++ {
			if bytes.Compare(heads[i].key, heads[least].key) < 0 {
				least = i
			}
		}
		h := &heads[least]
		if !bytes.Equal(h.key, last) {
			merged.copy(h.run, h.at)
			merged.known.add(hashOf(h.key))
			last = h.key
		}
		if h.at++; h.at < h.run.len() {
			h.key = h.run.at(h.at).key
		} else {
			heads = slices.Delete(heads, least, least+1)
		}
	}
	return merged
}
