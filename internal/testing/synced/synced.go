// Package synced lets a test check that data were synced to disk and would survive a power cut.
//
// It asks the kernel for the state of its page cache with cachestat(2), which needs Linux 6.5 or newer and a directory that
// is not in memory. Otherwise the test is skipped.
package synced

import (
	"os"
	"path/filepath"
	"testing"
)

// Dir returns a temporary directory for which the kernel can report unsynced data. It skips the test if there is none.
func Dir(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	probe := filepath.Join(dir, "probe")
	for range 3 { // try again if the kernel has already written the data to disk
		if err := os.WriteFile(probe, make([]byte, 64<<10), 0o600); err != nil {
			t.Fatal(err)
		}
		if pages, err := unsynced(probe); err == nil && pages > 0 {
			return dir
		}
	}
	t.Skip("NOT CHECKED: the kernel does not report unsynced data for the temporary directory")
	return ""
}

// Check fails the test if a part of the file is not synced to disk.
func Check(t testing.TB, path, after string) {
	t.Helper()
	pages, err := unsynced(path)
	if err != nil {
		t.Fatal(err)
	}
	if pages > 0 {
		t.Errorf("after %s, %d pages of %s are not synced", after, pages, filepath.Base(path))
	}
}
