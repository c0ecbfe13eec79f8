package storage

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"

	"github.com/holdfastdb/holdfast/storage/boltfile"
)

// Inspect returns an error if the file at path is damaged, as Open would. It returns nil if
// there is no file. No process may write the file meanwhile.
func Inspect(path string) error {
	_, err := check(path, slog.New(slog.DiscardHandler))
	return err
}

// PointOf returns the log position up to which the file at path is complete. No process may
// write the file meanwhile. PointOf also works on a damaged file, if the damage is not in
// the pages that it needs to find the position.
func PointOf(path string) (Point, error) {
	var stored []byte
	_, err := boltfile.Check(path, func(bucket string, key, value []byte) error {
		if bucket == string(metaBucket) && bytes.Equal(key, pointKey) {
			stored = bytes.Clone(value)
			return errFound
		}
		return nil
	})
	var p Point
	if stored != nil {
		p, err = decodePoint(stored)
	}
	if err != nil {
		return Point{}, fmt.Errorf("read the point of %s: %w", path, err)
	}
	return p, nil
}

// MoveBuffered moves the buffered changes of the file at path to the places of their keys. Until then, the file still has the
// keys that they delete. No process may have the file open.
func MoveBuffered(path string) error {
	t, err := Open(path, Options{}) // without scattered keys, nothing stays in the buffer
	if err != nil {
		return err
	}
	return t.Close()
}

// errFound ends a Check that has found what it was looking for.
var errFound = errors.New("found")
