//go:build !linux

package harness

import "errors"

// FillDisk is never called on other systems, as nodes have disks of their own only on Linux.
func FillDisk(string, int64) error { return errors.ErrUnsupported }
