package storage

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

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

// A small change makes bbolt copy the large values on the same leaf. If the file outgrows its mapping that way, the commit must not
// wait for the transaction that readers share.
func TestFlush_OutgrowsMappingWithLargeNeighbors(t *testing.T) {
	o := quiet()
	o.InitialMmapSize = 32 << 20
	table := newTestTable(t, o)
	const values = 56
	must.Do(t, table.Import(Point{Index: 1, Term: 1}, func(put func(key, value []byte) error) (err error) {
		for i := uint64(0); i < values && err == nil; i++ {
			err = put(ascending('k', 2*i), sampleValue(400<<10, i))
		}
		return err
	}))
	var b Batch
	for i := range uint64(values / 2) {
		b.Put(ascending('k', 4*i+1), []byte("small"))
	}
	table.Write(&b)
	table.Advance(2, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := table.Flush(ctx, 0, 0); err != nil {
		t.Error(err)
		table.mu.Lock()
		defer table.mu.Unlock()
		go table.disk.unpin() // lets the commit end
		table.disk = nil
	}
}
