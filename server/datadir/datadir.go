package datadir

import (
	"errors"
	"path/filepath"
)

// ErrDirInUse means that another process uses the data directory.
var ErrDirInUse = errors.New("another process has the data directory open: stop the node first")

// TableFile is the name of the file in the data directory that contains the sessions and items.
const TableFile = "table.db"

func TablePath(dir string) string { return filepath.Join(dir, TableFile) }
