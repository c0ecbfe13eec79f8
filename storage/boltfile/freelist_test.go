package boltfile

import (
	"os"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// bbolt searches a file for its free pages when it opens it. It must find the same pages in
// the stored list.
func TestStoreFreeList_ReadableByBbolt(t *testing.T) {
	for name, pages := range map[string]int64{"as written": 0, "more pages than the header of a list can count": 70_000} {
		t.Run(name, func(t *testing.T) {
			path := writeFile(t)
			if pages > 0 {
				addFreePages(t, path, pages)
			}
			want := freePages(t, path)
			figures := must.Get(Check(path, nil))(t)
			must.Do(t, figures.StoreFreeList(path))
			listed, err := Check(path, nil)
			if err != nil || listed.meta.freelist == noFreelist || listed.Transaction != figures.Transaction {
				t.Fatalf("%v, list at page %d, transaction %d, want %d", err, listed.meta.freelist, listed.Transaction, figures.Transaction)
			}
			// The pages of the list are in use now.
			if got := freePages(t, path) + int(listed.Used-figures.Used) - int(listed.Pages-figures.Pages); got != want {
				t.Errorf("%d free pages, want %d", got, want)
			}
		})
	}
}

// addFreePages makes a file longer without writing to the new pages.
func addFreePages(t *testing.T, path string, pages int64) {
	t.Helper()
	file := must.Get(os.OpenFile(path, os.O_RDWR, 0))(t)
	defer file.Close()
	m, _ := readMetas(file)
	m.pages += pages
	must.Get(file.WriteAt(m.encode(), int64(m.txid%2)*m.pageBytes+pageHeaderBytes))(t)
	must.Do(t, file.Truncate(m.pages*m.pageBytes))
}

// freePages returns how many free pages bbolt finds.
func freePages(t *testing.T, path string) int {
	t.Helper()
	db := must.Get(bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType}))(t)
	defer db.Close()
	return db.Stats().FreePageN
}
