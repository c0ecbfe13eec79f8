//go:build unix

package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// mountOf returns the folder at which the disk that holds dir is mounted, and whether the data directory is on another disk.
// If dir does not exist yet, it takes the place of its parent.
func mountOf(dir, dataDir string) (mount string, apart bool, err error) {
	disk, err := deviceOf(dir)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		disk, err = deviceOf(dir)
	}
	if err != nil {
		return "", false, err
	}
	data, err := deviceOf(dataDir)
	if err != nil {
		return "", false, err
	}
	for mount = dir; mount != filepath.Dir(mount); mount = filepath.Dir(mount) {
		above, err := deviceOf(filepath.Dir(mount))
		if err != nil {
			return "", false, err
		}
		if above != disk {
			break
		}
	}
	return mount, disk != data, nil
}

// deviceOf returns the number of the disk that holds a file.
func deviceOf(path string) (uint64, error) {
	stat, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	raw, ok := stat.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, ErrNoDiskFigure
	}
	return uint64(raw.Dev), nil //nolint:unconvert // a signed number on some systems
}
