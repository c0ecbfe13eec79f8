package main

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// dropFromCache removes a file's pages from the page cache. It syncs first, because dirty pages would stay.
func dropFromCache(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
}
