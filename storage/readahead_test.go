package storage

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// The test finds the pages of each value from its address in bbolt's memory mapping.
func TestReadAhead_RequestsPagesJustBeforeUse(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	table := must.Get(Open(path, quiet()))(t)
	defer table.Close()
	page, random := int64(os.Getpagesize()), rand.New(rand.NewPCG(1, 2))
	for entry := range uint64(8) { // several flushes, so that the leaves aren't in the file's order
		pairs := map[string]string{}
		for range 600 {
			size := page / 8
			if random.IntN(20) == 0 {
				size = 3 * page
			}
			pairs[fmt.Sprintf("%06d%0100d", random.IntN(1e6), 0)] = strings.Repeat("v", int(size))
		}
		flushPairs(t, table, entry+1, pairs)
	}
	state := must.Get(table.Export())(t)
	defer state.Close()
	if depth := state.disk.data.Stats().Depth; depth < 3 && page == 4096 {
		t.Fatalf("the tree has only %d levels", depth)
	}
	file := must.Get(os.Open(path))(t)
	defer file.Close()

	for _, keys := range [][2][]byte{{nil, nil}, {[]byte("4"), []byte("6")}, {[]byte("5"), []byte("5001")}, {[]byte("a"), nil}} {
		unread, read := map[int64]bool{}, map[int64]bool{} // the requested pages
		var ahead readAhead
		stop := ahead.start(file, func(offset, length int64) {
			for at := offset; at < offset+length; at += page {
				unread[at/page] = true
			}
		}, uint64(state.disk.data.Root()), keys[0], keys[1])
		must.Do(t, state.Range(Gentle, keys[0], keys[1], func(key, value []byte) error {
			ahead.reached(key)
			from := int64(uintptr(unsafe.Pointer(&key[0])) - table.db.Info().Data)
			for at := from / page; at <= (from+int64(len(key)+len(value)))/page; at++ {
				if !unread[at] && !read[at] {
					return fmt.Errorf("%q: page %d of key %.6s wasn't requested", keys, at, key)
				}
				delete(unread, at)
				read[at] = true
			}
			if len(unread) > 3*aheadLeaves*4 {
				return fmt.Errorf("%q: %d pages are requested ahead", keys, len(unread))
			}
			return nil
		}))
		if stop(); len(unread) > aheadLeaves+len(read)/10 {
			t.Errorf("%q: %d requested pages were read, and %d weren't", keys, len(read), len(unread))
		}
	}
}
