package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// ErrReplaced means that a path no longer names the file that was opened there.
var ErrReplaced = errors.New("another file has taken its place")

// FileID remembers which file or directory was opened at a path. The file stays usable after
// somebody has deleted, moved or replaced it, but the next process will not find it.
type FileID struct {
	path string
	file fs.FileInfo
}

// NewFileID identifies an open file.
func NewFileID(file *os.File) (FileID, error) {
	info, err := file.Stat()
	return FileID{path: file.Name(), file: info}, err
}

// FileIDOf identifies the file that is at path now.
func FileIDOf(path string) (FileID, error) {
	info, err := os.Stat(path)
	return FileID{path: path, file: info}, err
}

// Check returns an error if the path no longer names the same file.
func (id FileID) Check() error {
	now, err := os.Stat(id.path)
	if err == nil && !os.SameFile(id.file, now) {
		err = fmt.Errorf("%s: %w", id.path, ErrReplaced)
	}
	return err
}
