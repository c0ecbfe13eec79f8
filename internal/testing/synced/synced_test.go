package synced

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestUnsynced_CountsPagesUntilFsync(t *testing.T) {
	path := filepath.Join(Dir(t), "file")
	file := must.Get(os.Create(path))(t)
	defer file.Close()
	must.Get(file.Write(make([]byte, 40960)))(t)
	if pages, err := unsynced(path); err != nil || pages == 0 {
		t.Errorf("before the fsync: %d pages, %v", pages, err)
	}
	must.Do(t, file.Sync())
	Check(t, path, "an fsync")
}
