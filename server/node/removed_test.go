package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/diskwatch"
)

func TestPrepareRejoin_LeavesEmptyDataDir(t *testing.T) {
	for _, test := range []struct {
		name  string
		found func(dir string) error
	}{
		{"the directory was deleted", func(string) error { return nil }},
		{"a link to it remains", func(dir string) error { return os.Symlink("deleted", dir) }},
		{"the files of another node are there", func(dir string) error {
			return errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, cluster.IdentityFile), []byte(`{"format":1,"node_id":"other"}`), 0o600))
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			must.Do(t, test.found(dir))
			if err := prepareRejoin(config.Config{DataDir: dir}, diskwatch.ErrStorageLost); !errors.Is(err, diskwatch.ErrStorageLost) {
				t.Error(err)
			}
			if _, err := os.Stat(filepath.Join(dir, cluster.RejoinFile)); err != nil {
				t.Errorf("the node does not wait for its cluster: %v", err)
			}
			if _, err := os.Stat(filepath.Join(dir, cluster.IdentityFile)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the identity is still there: %v", err)
			}
		})
	}
}
