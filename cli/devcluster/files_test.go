package devcluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// `holdfast heal` deletes the data of a server. The cluster must start with it again.
func TestFiles_CountsHealedNode(t *testing.T) {
	files := Files{Dir: t.TempDir()}
	for _, name := range []string{"n1", "n2", "n3"} {
		must.Do(t, os.Mkdir(filepath.Join(files.Dir, name), 0o700))
		must.Do(t, os.WriteFile(filepath.Join(files.Dir, name, "identity.json"), nil, 0o600))
	}
	if got := files.nodes(); got != 3 {
		t.Errorf("%d servers, want 3", got)
	}
}

func TestOpenFiles_HidesKeysFromGit(t *testing.T) {
	app := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(app, "index.js"), nil, 0o600))
	for dir, hidden := range map[string]bool{filepath.Join(app, DefaultDir): true, filepath.Join(app, "nodes"): true, app: false} {
		must.Get(OpenFiles(dir))(t)
		if text, _ := os.ReadFile(filepath.Join(dir, ".gitignore")); (string(text) == "*\n") != hidden {
			t.Errorf("%s: .gitignore has %q", dir, text)
		}
	}
}
