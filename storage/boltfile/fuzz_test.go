package boltfile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// FuzzCheck checks files in which some bytes were overwritten.
func FuzzCheck(f *testing.F) {
	golden := must.Get(os.ReadFile(filepath.Join("..", "testdata", "v1.db")))(f)
	path := filepath.Join(f.TempDir(), "some.db")
	for page := range 4 {
		at := page * os.Getpagesize()
		f.Add(uint32(at), golden[at:at+96])
	}
	f.Fuzz(func(t *testing.T, at uint32, changed []byte) {
		data := append([]byte(nil), golden...)
		copy(data[int(at)%len(data):], changed)
		must.Do(t, os.WriteFile(path, data, 0o600))
		if _, err := Check(path, nil); err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		for root := range uint64(len(data) / os.Getpagesize()) {
			for range Leaves(bytes.NewReader(data), root, nil, nil) { // must end, and not panic
			}
		}
	})
}
