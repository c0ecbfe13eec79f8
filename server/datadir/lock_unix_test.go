//go:build linux || darwin || freebsd

package datadir

import (
	"errors"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestLockDir_EndsWhileAChildProcessStarts(t *testing.T) {
	dir := t.TempDir()
	lock := must.Get(LockDir(dir))(t)
	inherited := must.Get(syscall.Dup(int(lock.Fd())))(t)
	defer syscall.Close(inherited)
	for range 2 { // a failed attempt must not release it
		if _, err := LockDir(dir); !errors.Is(err, ErrDirInUse) {
			t.Errorf("while it's locked: %v", err)
		}
	}
	must.Do(t, lock.Close())
	must.Do(t, must.Get(LockDir(dir))(t).Close())
}
