package storage

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// Random updates scatter the free pages, so anything that needs adjacent pages would keep extending the file.
func TestFlush_ReusesScatteredFreePages(t *testing.T) {
	const keys, updates, warmUp, flushes = 18_000, 1500, 10, 40
	table := must.Get(Open(filepath.Join(t.TempDir(), "state.db"), quiet()))(t)
	defer table.Close()
	random, value := rand.New(rand.NewPCG(1, 2)), make([]byte, os.Getpagesize()/5)
	var pages [flushes]int64
	for n := range pages {
		var b Batch
		for i := range uint64(keys) {
			if n == 0 {
				b.Put(ascending('k', i), value)
			} else if i < updates { // one key of every 12, so that each flush changes as many pages
				b.Put(ascending('k', i*keys/updates+random.Uint64N(keys/updates)), value)
			}
		}
		table.Write(&b)
		table.Advance(uint64(n+1), 1)
		must.Do(t, table.Flush(t.Context(), 0, 0))
		pages[n] = table.Stats().FileBytes / int64(os.Getpagesize())
	}
	if pages[flushes-1] != pages[warmUp] {
		t.Errorf("the file keeps growing; its pages after each flush: %v", pages)
	}
}
