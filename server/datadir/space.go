package datadir

import "errors"

// Disk describes a file system.
type Disk struct {
	Free, Size int64 // in bytes; Free is what this process may still write
	ReadOnly   bool
}

// ErrNoDiskFigure means that this system does not report the free space of a disk.
var ErrNoDiskFigure = errors.New("the free space of a disk is not known on this system")
