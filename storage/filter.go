package storage

import "hash/maphash"

// filter is a Bloom filter over the keys in a memtable or a sortedRun. Most reads ask for
// keys that are in neither, and the filter avoids a search for them. Each key sets three
// bits in one word (Putze, Sanders and Singler, "Cache-, Hash- and Space-Efficient Bloom
// Filters", 2007).
type filter []uint64

var filterSeed = maphash.MakeSeed()

// hashOf returns the hash of a key, with which the methods of a filter identify it.
func hashOf(key []byte) uint64 { return maphash.Bytes(filterSeed, key) }

// newFilter returns an empty filter with 26 bits for each of the given number of keys. One
// result in 300 is then a false positive.
func newFilter(keys int) filter { return make(filter, keys*26/64+1) }

func (f filter) add(hash uint64) {
	word, bits := f.locate(hash)
	*word |= bits
}

// mayHave reports whether the key with this hash may have been added. If it returns false,
// the key was certainly not added.
func (f filter) mayHave(hash uint64) bool {
	word, bits := f.locate(hash)
	return *word&bits == bits
}

// locate returns the word of the filter that belongs to a key, and the three bits that the
// key sets in this word.
func (f filter) locate(h uint64) (word *uint64, bits uint64) {
	return &f[uint64(uint32(h))*uint64(len(f))>>32], 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63)
}
