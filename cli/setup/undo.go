package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// undoLog has a step for each change to a file, which takes that change back.
type undoLog []func() error

func (u *undoLog) add(step func() error) { *u = append(*u, step) }

// run takes the changes back, newest first. It stops at an error, so that the marker stays as long as unfinished data does.
func (u *undoLog) run() error {
	for _, step := range slices.Backward(*u) {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// willCreate notes that this run may create a path. A path that already exists is never removed.
func (u *undoLog) willCreate(path string) {
	if isMissing(path) {
		u.add(func() error { return os.RemoveAll(path) })
	}
}

// write replaces or creates a file.
func (u *undoLog) write(path string, content []byte) error {
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	u.willCreate(path)
	if err := durable.ReplaceKeepingOwner(path, content); err != nil || old == nil {
		return err
	}
	u.add(func() error { return durable.ReplaceKeepingOwner(path, old) })
	return nil
}

// missingDirs returns the directories on a path that don't exist, the deepest first.
func missingDirs(path string) (dirs []string) {
	for ; isMissing(path) && path != filepath.Dir(path); path = filepath.Dir(path) {
		dirs = append(dirs, path)
	}
	return dirs
}
