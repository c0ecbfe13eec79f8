package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestFileID_DetectsMissingOrReplacedFile(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(path string) error
		want   error
	}{
		{"unchanged", func(string) error { return nil }, nil},
		{"written", func(path string) error { return os.WriteFile(path, []byte("new"), 0o600) }, nil},
		{"deleted", os.Remove, fs.ErrNotExist},
		{"moved", func(path string) error { return os.Rename(path, path+".old") }, fs.ErrNotExist},
		{"replaced", func(path string) error { return Replace(path, nil) }, ErrReplaced},
		{"its directory was moved", func(path string) error { return os.Rename(filepath.Dir(path), filepath.Dir(path)+".old") }, fs.ErrNotExist},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "data", "raft.db")
			must.Do(t, errors.Join(os.Mkdir(filepath.Dir(path), 0o700), WriteFile(path, []byte("old"))))
			file := must.Get(os.Open(path))(t)
			defer file.Close()
			id := must.Get(NewFileID(file))(t)
			must.Do(t, c.change(path))
			if err := id.Check(); !errors.Is(err, c.want) {
				t.Errorf("%v, want %v", err, c.want)
			}
		})
	}
}
