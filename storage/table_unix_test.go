//go:build unix

package storage

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// The disk fills up while bbolt writes the four pages of a new file.
func TestOpen_SucceedsAfterFullDiskAtFirstStart(t *testing.T) {
	if !needed.OwnProcess(t) {
		return
	}
	var limit syscall.Rlimit
	must.Do(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	for pages := range 4 {
		path := filepath.Join(t.TempDir(), "state.db")
		must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: uint64(pages * os.Getpagesize()), Max: limit.Max}))
		_, full := Open(path, quiet())
		must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
		opened, err := Open(path, quiet())
		if full == nil || err != nil {
			t.Fatalf("with room for %d pages: %v; afterward: %v", pages, full, err)
		}
		must.Do(t, opened.Close())
	}
}
