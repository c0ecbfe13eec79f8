package datadir

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage"
)

func TestRecovery_TableFlushesOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		must.Do(t, must.Get(storage.Open(TablePath(dir), storage.Options{}))(t).Close())
		table := must.Get(openExisting(dir))(t)
		defer table.Close()
		var entry storage.Batch
		entry.Put([]byte("k"), make([]byte, storage.MaxValueBytes))
		table.Write(&entry)
		table.Advance(1, 1)
		time.Sleep(time.Hour)
		if table.Durable().Index != 0 {
			t.Error("a crash would leave half of a recovery on disk")
		}
		must.Do(t, table.Flush(t.Context(), 0, 0))
	})
}
