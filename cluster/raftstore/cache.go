package raftstore

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// sizeHistory is the number of entries whose size the cache remembers. It remembers the
// size even after it has dropped the entry.
const sizeHistory = 16384

// logCache contains the newest entries of the log, so that replication and Apply need not
// read them from the file. Its size in bytes is limited. The Raft library has a cache too,
// but that one limits only the number of entries, and each compaction of the log empties
// it.
type logCache struct {
	limit int64

	mu      sync.Mutex
	entries []*raft.Log // with consecutive indexes
	bytes   int64       // total size of these entries

	appended int64 // total size of all entries that were ever added to the cache
	sizes    [sizeHistory]uint32
}

func newLogCache(limit int64) *logCache { return &logCache{limit: limit} }

// entrySize returns the approximate size of an entry in memory.
func entrySize(l *raft.Log) int64 { return int64(len(l.Data)) + 64 }

func (c *logCache) get(index uint64, into *raft.Log) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.entries) == 0 {
		return false
	}
	offset := index - c.entries[0].Index
	if offset >= uint64(len(c.entries)) || c.entries[offset].Index != index {
		return false
	}
	*into = *c.entries[offset]
	return true
}

// last returns the index of the newest entry, or 0 if the cache is empty. The caller holds c.mu.
func (c *logCache) last() uint64 {
	if len(c.entries) == 0 {
		return 0
	}
	return c.entries[len(c.entries)-1].Index
}

func (c *logCache) add(logs []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range logs {
		if l.Index != c.last()+1 {
			c.entries, c.bytes = nil, 0
		}
		size := entrySize(l)
		c.entries = append(c.entries, new(*l)) // the leader's entry is part of Raft's future, and would keep its replies in memory
		c.bytes += size
		c.appended += size
		c.sizes[l.Index%sizeHistory] = uint32(size)
	}
	for c.bytes > c.limit && len(c.entries) > 1 {
		c.bytes -= entrySize(c.entries[0])
		c.entries[0] = nil // for the garbage collector
		c.entries = c.entries[1:]
	}
}

// remove deletes the entries between two indexes, inclusive. Raft deletes entries only at the
// beginning or the end of the log.
func (c *logCache) remove(from, to uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = slices.DeleteFunc(c.entries, func(l *raft.Log) bool {
		removed := from <= l.Index && l.Index <= to
		if removed {
			c.bytes -= entrySize(l)
		}
		return removed
	})
}

// written returns the total size of all entries that were ever added to the cache, in
// bytes.
func (c *logCache) written() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.appended
}

// tail returns how many of the newest entries fit into maxBytes, but at most maxEntries. It
// estimates the size of entries that were written before this process started.
func (c *logCache) tail(maxBytes int64, maxEntries int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	var sum int64
	n := 0
	for n < maxEntries && n < sizeHistory && uint64(n) < c.last() {
		size := int64(c.sizes[(c.last()-uint64(n))%sizeHistory])
		if size == 0 {
			size = max(256, sum/int64(max(n, 1)))
		}
		if sum += size; sum > maxBytes {
			break
		}
		n++
	}
	return n
}
