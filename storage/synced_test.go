package storage

import (
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/synced"
)

// The node deletes log entries that the table reports as durable. So a power cut must not
// undo the writes of these entries.
func TestTable_SyncsFlushAndImport(t *testing.T) {
	path := filepath.Join(synced.Dir(t), "state.db")
	table := must.Get(Open(path, quiet()))(t)
	defer table.Close()
	put(table, map[string]string{"a": "1"})
	table.Advance(1, 1)
	must.Do(t, table.Flush(t.Context(), 1, 1))
	synced.Check(t, path, "a flush")
	must.Do(t, table.Import(Point{Index: 9, Term: 2}, func(put func(key, value []byte) error) error {
		return put([]byte("b"), []byte("2"))
	}))
	synced.Check(t, path, "an import")
}
