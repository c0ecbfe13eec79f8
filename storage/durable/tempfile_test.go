package durable

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestTempFile_WorksWithoutDirectory(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", other)
	for name, c := range map[string]struct{ dir, want string }{
		"the directory exists":        {dir, dir},
		"the directory was deleted":   {filepath.Join(dir, "spool"), filepath.Join(dir, "spool")},
		"so was its parent directory": {filepath.Join(dir, "gone", "spool"), other},
	} {
		file, err := TempFile(c.dir)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if _, err := file.WriteString("x"); err != nil || filepath.Dir(file.Name()) != c.want {
			t.Errorf("%s: it is in %s, %v", name, filepath.Dir(file.Name()), err)
		}
		if _, err := os.Stat(file.Name()); !os.IsNotExist(err) {
			t.Errorf("%s: its name is still there: %v", name, err)
		}
		must.Do(t, file.Close())
	}
}
