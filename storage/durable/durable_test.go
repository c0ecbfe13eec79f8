package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// holds fails the test unless the file at path has this content and this mode, and is the
// only file in its directory.
func holds(t *testing.T, path, content string, mode os.FileMode) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil || string(raw) != content {
		t.Errorf("the file holds %q, %v; want %q", raw, err, content)
	}
	if stat, err := os.Stat(path); err != nil || stat.Mode().Perm() != mode {
		t.Errorf("the file is %v, %v; want mode %v", stat, err, mode)
	}
	if entries, err := os.ReadDir(filepath.Dir(path)); err != nil || len(entries) != 1 {
		t.Errorf("the directory holds %v, %v; want the file alone", entries, err)
	}
}

func TestReplace_LeavesOnlyNewFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peers.json")
	must.Do(t, os.WriteFile(path+".new", []byte("a longer text that a crash left behind"), 0o600))
	for _, content := range []string{"first", "2nd"} {
		must.Do(t, Replace(path, []byte(content)))
		holds(t, path, content, 0o600)
	}
}

func TestReplaceKeepingOwner_KeepsModeAndSymlink(t *testing.T) {
	path, link := filepath.Join(t.TempDir(), "keys.json"), filepath.Join(t.TempDir(), "link")
	must.Do(t, os.Symlink(path, link))
	must.Do(t, ReplaceKeepingOwner(path, []byte("first")))
	holds(t, path, "first", 0o600)
	must.Do(t, os.Chmod(path, 0o440))
	must.Do(t, ReplaceKeepingOwner(link, []byte("second")))
	holds(t, path, "second", 0o440)
	if stat, err := os.Lstat(link); err != nil || stat.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link is %v, %v", stat, err)
	}
}

func TestReplace_FailureLeavesNoTempFile(t *testing.T) {
	for name, replace := range map[string]func(string, []byte) error{"Replace": Replace, "ReplaceKeepingOwner": ReplaceKeepingOwner} {
		path := filepath.Join(t.TempDir(), "taken")
		must.Do(t, os.MkdirAll(filepath.Join(path, "full"), 0o700))
		if err := replace(path, []byte("new")); err == nil {
			t.Errorf("%s replaced a directory that is not empty", name)
		}
		if entries, err := os.ReadDir(filepath.Dir(path)); err != nil || len(entries) != 1 {
			t.Errorf("%s left %v, %v", name, entries, err)
		}
	}
}

func TestSyncDir_IgnoresUnsupportedSync(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{syscall.EINVAL, true}, // SMB shares
		{syscall.ENOTSUP, true},
		{syscall.ENOSYS, true},
		{syscall.EACCES, true},
		{syscall.EPERM, true},
		{syscall.EBADF, true},
		{syscall.EIO, false},
		{syscall.ENOSPC, false},
		{syscall.ENOENT, false},
		{nil, false},
	} {
		if got := cannotSync(&fs.PathError{Op: "sync", Err: c.err}); got != c.want {
			t.Errorf("%v: %t", c.err, got)
		}
	}
	if err := SyncDir(filepath.Join(t.TempDir(), "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing directory: %v", err)
	}
	if runtime.GOOS == "linux" { // its /proc can't be synced
		must.Do(t, SyncDir("/proc"))
	}
}

func TestUninterrupted_RetriesOnEINTR(t *testing.T) {
	calls := []error{syscall.EINTR, &fs.PathError{Op: "fallocate", Err: syscall.EINTR}, syscall.ENOSPC, nil}
	err := Uninterrupted(func() (err error) {
		err, calls = calls[0], calls[1:]
		return err
	})
	if !errors.Is(err, syscall.ENOSPC) || len(calls) != 1 {
		t.Errorf("%v, with %d calls left", err, len(calls))
	}
}
