//go:build unix

package durable

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestOwner_RootWritesAsDirectoryOwner(t *testing.T) {
	const service = 12345
	for name, write := range map[string]func(path string) error{
		"Replace":             func(path string) error { return Replace(path, nil) },
		"ReplaceKeepingOwner": func(path string) error { return ReplaceKeepingOwner(path, nil) },
		"WriteFile":           func(path string) error { return WriteFile(path, nil) },
		"Rename": func(path string) error {
			return errors.Join(os.WriteFile(path+".new", nil, 0o600), Rename(path+".new", path))
		},
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.Chown(filepath.Dir(path), service, service); err != nil {
			t.Skipf("NOT CHECKED: the owner of files that root writes: run this test as root: %v", err)
		}
		must.Do(t, write(path))
		stat := must.Get(os.Stat(path))(t)
		if owner := stat.Sys().(*syscall.Stat_t); owner.Uid != service || owner.Gid != service || stat.Mode() != 0o600 {
			t.Errorf("%s: the file belongs to %d:%d and has mode %v", name, owner.Uid, owner.Gid, stat.Mode())
		}
	}
}

// Whoever may write to a directory must not make root give them another file.
func TestOwner_RootRejectsLinkedFiles(t *testing.T) {
	dir := t.TempDir()
	secret, planted := filepath.Join(dir, "secret"), filepath.Join(dir, "theirs", "file")
	must.Do(t, errors.Join(os.WriteFile(secret, nil, 0o600), os.Mkdir(filepath.Dir(planted), 0o700)))
	if err := os.Chown(filepath.Dir(planted), 12345, 12345); err != nil {
		t.Skipf("NOT CHECKED: run this test as root: %v", err)
	}
	for name, plant := range map[string]func(old, path string) error{"a hard link": os.Link, "a symbolic link": os.Symlink} {
		must.Do(t, plant(secret, planted))
		if err := Rename(planted, planted+".new"); err == nil {
			t.Errorf("%s was accepted", name)
		}
		if stat, err := os.Stat(secret); err != nil || stat.Sys().(*syscall.Stat_t).Uid != 0 {
			t.Errorf("%s: the file was given away: %v", name, err)
		}
		must.Do(t, os.Remove(planted))
	}
}
