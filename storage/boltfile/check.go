package boltfile

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
)

// ErrDamaged means that the structure of the file is not valid.
var ErrDamaged = errors.New("the file is damaged: its pages are not valid")

// Figures describe a bbolt file as of its newest transaction.
type Figures struct {
	PageBytes int64
	FileBytes int64
	// Pages is the number of pages in the file, and Used is how many of them are in use.
	Pages, Used int64
	// WholeMetas is the number of undamaged meta pages, 2 or 1. If it is 1, bbolt uses the
	// undamaged one, and the last transaction may be missing.
	WholeMetas int
	// Transaction is the number of the newest transaction.
	Transaction int
	Buckets     []string // the names of the buckets in ascending order

	meta meta
	used []atomic.Uint64 // one bit for each page that is in use
}

// Check verifies the structure of the whole file. If fn is not nil, Check calls it for
// every pair, from several goroutines at the same time and in no particular order. The key
// and the value are valid only during the call. If fn returns an error, Check stops and
// returns an error.
//
// The file must have no nested buckets. No process may write the file during the check.
// Otherwise Check may report damage that does not exist.
func Check(path string, fn func(bucket string, key, value []byte) error) (Figures, error) {
	file, err := os.Open(path)
	if err != nil {
		return Figures{}, err
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return Figures{}, err
	}
	if fn == nil {
		fn = func(string, []byte, []byte) error { return nil }
	}
	newest, whole := readMetas(file)
	if whole == 0 {
		return Figures{}, fmt.Errorf("no meta page is whole: %w", ErrDamaged)
	}
	figures := Figures{
		PageBytes: newest.pageBytes, FileBytes: stat.Size(), Pages: newest.pages, WholeMetas: whole,
		Transaction: int(newest.txid), meta: newest,
	}
	if newest.pages > stat.Size()/newest.pageBytes {
		return figures, fmt.Errorf("it is cut short, %d bytes of %d pages of %d: %w", stat.Size(), newest.pages, newest.pageBytes, ErrDamaged)
	}
	w := newWalker(file, newest, fn)
	err = w.walk()
	figures.Used, figures.Buckets, figures.used = w.used.Load()+firstPage, w.buckets, w.seen
	return figures, err
}

// ResetUnfinished empties a file that bbolt began to create but couldn't finish, so that bbolt creates it again. Such a file is
// shorter than its first four pages, and has never had a transaction. Check reports whatever else is wrong with a file.
func ResetUnfinished(path string) {
	stat, err := os.Stat(path)
	if err != nil || stat.Size() >= 4*int64(os.Getpagesize()) {
		return
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer unlockAndClose(file)
	if !lock(file) {
		return
	}
	if first, whole := readMeta(file, 0); whole && first.txid == 0 { // the first transaction overwrites this page
		_ = file.Truncate(0)
	}
}
