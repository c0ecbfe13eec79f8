package storage

import (
	"bytes"
	"encoding/binary"
	"slices"
)

const (
	// nodeBytes is added to memtable.bytes for each pair, in addition to the size of its
	// key and value. About 100 bytes are for the node, and the rest for the pages that
	// change when the pair is flushed.
	nodeBytes = 256
	// expectedKeys is the number of keys for which the filter is made. A memtable is usually
	// flushed when it has half as many.
	expectedKeys = 20_000
	leafSlots    = 64  // a leaf with this many slots is split
	slab         = 128 // nodes that are allocated at once
)

// memtable is an ordered map: a linked list of nodes, with an index of two levels. It has no lock of its own; the
// caller must hold one. If a key is deleted, its node stays in the list and is marked as
// deleted. Otherwise a read would find the old value in the file.
//
// A search mostly waits for memory. So the index consists of arrays that contain the beginnings of the keys, and a
// search rarely reads a node or a key.
type memtable struct {
	head   *memnode // has no key, and precedes all other nodes
	leaves [][]slot // one slot for each node, including the head, in ascending order
	firsts []slot   // the first slot of each leaf
	bytes  int64
	len    int
	known  filter    // the keys in the list
	spare  []memnode // the unused rest of a slab
}

type memnode struct {
	change
	next *memnode
}

// slot refers to a node.
type slot struct {
	start keyStart
	node  *memnode
}

// keyStart holds the first 16 bytes of a key, padded with zeros.
type keyStart struct{ high, low uint64 }

func startOf(key []byte) keyStart {
	if len(key) < 16 {
		var padded [16]byte
		copy(padded[:], key)
		key = padded[:]
	}
	return keyStart{binary.BigEndian.Uint64(key), binary.BigEndian.Uint64(key[8:])}
}

func newMemtable() *memtable {
	head := slot{node: &memnode{}}
	return &memtable{head: head.node, leaves: [][]slot{newLeaf(head)}, firsts: []slot{head}, known: newFilter(expectedKeys)}
}

func newLeaf(slots ...slot) []slot { return append(make([]slot, 0, leafSlots), slots...) }

// lastAtMost returns the position of the last slot whose key is not greater than the given one. The first slot must have such a key.
func lastAtMost(slots []slot, start keyStart, key []byte) int {
	low, high := 0, len(slots)
	for high-low > 1 {
		middle := int(uint(low+high) / 2)
		s := &slots[middle]
		if s.start.high < start.high || s.start.high == start.high &&
			(s.start.low < start.low || s.start.low == start.low && bytes.Compare(s.node.key, key) <= 0) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// find returns the position of the last node whose key is not greater than the given one, and whether the keys are equal.
func (m *memtable) find(start keyStart, key []byte) (leaf, at int, equal bool) {
	leaf = lastAtMost(m.firsts, start, key)
	at = lastAtMost(m.leaves[leaf], start, key)
	s := &m.leaves[leaf][at]
	return leaf, at, s.start == start && s.node != m.head && bytes.Equal(s.node.key, key)
}

// apply adds the writes of a batch, in their order. The memtable does not copy the keys and values.
func (m *memtable) apply(writes []change) {
	for _, w := range writes {
		start := startOf(w.key)
		leaf, at, equal := m.find(start, w.key)
		found := m.leaves[leaf][at].node
		if equal {
			m.bytes += int64(len(w.value) - len(found.value))
			found.value, found.deleted = w.value, w.deleted
			continue
		}
		if len(m.spare) == 0 {
			m.spare = make([]memnode, slab)
		}
		n := &m.spare[0]
		m.spare = m.spare[1:]
		n.change, n.next, found.next = w, found.next, n
		m.index(leaf, at+1, slot{start, n})
		m.known.add(hashOf(w.key))
		m.len++
		m.bytes += int64(len(w.key) + len(w.value) + nodeBytes)
	}
}

// index inserts a slot into a leaf, and splits the leaf if it is full then.
func (m *memtable) index(leaf, at int, s slot) {
	slots := slices.Insert(m.leaves[leaf], at, s)
	if len(slots) == leafSlots {
		upper := newLeaf(slots[leafSlots/2:]...)
		m.leaves, m.firsts = slices.Insert(m.leaves, leaf+1, upper), slices.Insert(m.firsts, leaf+1, upper[0])
		slots = slots[:leafSlots/2]
	}
	m.leaves[leaf] = slots
}

// get returns the node of the key, or nil if there is none. The node may be marked as
// deleted. The second argument is the key's hash.
func (m *memtable) get(key []byte, hash uint64) *memnode {
	if !m.known.mayHave(hash) {
		return nil
	}
	if leaf, at, equal := m.find(startOf(key), key); equal {
		return m.leaves[leaf][at].node
	}
	return nil
}

// seek returns the first node whose key is not less than the given one, or nil if there is
// none.
func (m *memtable) seek(key []byte) *memnode { return m.lastBefore(key).next }

// lastBefore returns the last node whose key is less than the given one. If there is none,
// it returns m.head, which has no key.
func (m *memtable) lastBefore(key []byte) *memnode {
	leaf, at, equal := m.find(startOf(key), key)
	switch {
	case !equal:
		return m.leaves[leaf][at].node
	case at > 0:
		return m.leaves[leaf][at-1].node
	}
	previous := m.leaves[leaf-1]
	return previous[len(previous)-1].node
}
