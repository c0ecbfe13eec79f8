package storage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// closedTable creates a table with small and large pairs, and closes it. It returns the
// path and the content of the table's file.
func closedTable(t *testing.T) (path string, data []byte) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "state.db")
	table := must.Get(Open(path, quiet()))(t)
	var b Batch
	for i := range uint64(300) {
		b.Put(ascending('k', i), sampleValue(100+int(i)*30, i))
	}
	table.Write(&b)
	table.Advance(1, 1)
	must.Do(t, table.Close())
	data = must.Get(os.ReadFile(path))(t)
	return path, data
}

func TestOpen_RejectsTruncatedFile(t *testing.T) {
	path, data := closedTable(t)
	for _, n := range []int{1, 100, 4096, 5000, 8192, 16384, len(data) / 2} {
		must.Do(t, os.WriteFile(path, data[:n], 0o600))
		table, err := Open(path, quiet())
		if err == nil {
			_ = table.Close()
		}
		if err == nil || n >= 8192 && !errors.Is(err, ErrCorrupt) {
			t.Errorf("cut at %d of %d: %v", n, len(data), err)
		}
	}
}

func TestOpen_RejectsForeignFile(t *testing.T) {
	dir := t.TempDir()
	text := filepath.Join(dir, "text")
	must.Do(t, os.WriteFile(text, bytes.Repeat([]byte("not a table\n"), 10_000), 0o600))
	foreign := filepath.Join(dir, "foreign")
	db := must.Get(bbolt.Open(foreign, 0o600, nil))(t)
	err := db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("theirs")); return err })
	must.Do(t, errors.Join(err, db.Close()))
	for _, path := range []string{dir, text, foreign, filepath.Join(dir, "no", "such", "folder")} {
		if table, err := Open(path, quiet()); err == nil {
			t.Errorf("%s was opened", path)
			_ = table.Close()
		}
	}
}

// If the process is killed after bbolt has created the file, the file may not contain any
// buckets yet. Open must then create them.
func TestOpen_CreatesMissingBuckets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	db := must.Get(bbolt.Open(path, 0o600, nil))(t)
	must.Do(t, db.Close())
	table := must.Get(Open(path, quiet()))(t)
	must.Do(t, table.Close())
}

// If the disk cannot read a page, or returns wrong data, the table must return an error.
// The process must not crash.
func TestTable_DamageWhileOpenReturnsErrors(t *testing.T) {
	for name, harm := range map[string]func(t *testing.T, f *os.File, data []byte){
		"pages of noise": func(t *testing.T, f *os.File, data []byte) {
			for at := 2 * os.Getpagesize(); at < len(data); at++ {
				data[at] ^= 0xa5
			}
			must.Get(f.WriteAt(data, 0))(t)
		},
		"a file cut short": func(t *testing.T, f *os.File, data []byte) {
			must.Do(t, f.Truncate(int64(2*os.Getpagesize())))
		},
	} {
		t.Run(name, func(t *testing.T) {
			path, _ := closedTable(t)
			table := must.Get(Open(path, quiet()))(t)
			flushPairs(t, table, 2, map[string]string{"a": "1"}) // drops the stored list of free pages
			f := must.Get(os.OpenFile(path, os.O_RDWR, 0))(t)
			defer f.Close()
			harm(t, f, must.Get(os.ReadFile(path))(t))
			if _, _, err := table.Get(ascending('k', 7)); !errors.Is(err, ErrCorrupt) {
				t.Errorf("Get: %v", err)
			}
			if err := table.Scan(nil, nil, func(k, v []byte) bool { return true }); !errors.Is(err, ErrCorrupt) {
				t.Errorf("Scan: %v", err)
			}
			if e, err := table.Export(); err == nil {
				if err = e.Each(Steady, func(k, v []byte) error { return nil }); !errors.Is(err, ErrCorrupt) {
					t.Errorf("Export: %v", err)
				}
				_ = e.Close()
			} else if !errors.Is(err, ErrCorrupt) {
				t.Errorf("Export: %v", err)
			}
			put(table, map[string]string{"a": "2"})
			table.Advance(3, 1)
			if err := table.Close(); !errors.Is(err, ErrCorrupt) {
				t.Errorf("the last flush: %v", err)
			}
		})
	}
}
