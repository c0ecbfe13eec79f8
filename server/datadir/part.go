package datadir

import (
	"errors"
	"os"
)

// PartSuffix is the suffix of files that are not complete yet.
const PartSuffix = ".part"

// RemoveIfThere removes a file. It is no error if the file does not exist.
func RemoveIfThere(path string) error {
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
