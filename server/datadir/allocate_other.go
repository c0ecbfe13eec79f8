//go:build !linux

package datadir

import "os"

// allocate does nothing, because this system cannot reserve disk space for a file.
func allocate(*os.File, int64) error { return nil }
