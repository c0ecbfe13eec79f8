package settings

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestList_KeepsThePathOfAnExistingFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "my keys")
	must.Do(t, os.WriteFile(path, nil, 0o600))
	for text, want := range map[string][]string{path: {path}, "age1a, " + path: {"age1a", path}, "age1a age1b": {"age1a", "age1b"}, "no file": {"no", "file"}} {
		var got []string
		must.Do(t, (&list{target: &got, names: true, files: true}).Set(text))
		if !slices.Equal(got, want) {
			t.Errorf("%q became %q", text, got)
		}
	}
}
