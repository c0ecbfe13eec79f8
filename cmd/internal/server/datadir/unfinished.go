package datadir

import (
	"fmt"
	"os"
	"path/filepath"
)

// UnfinishedFile is in a data directory while `holdfast init` fills it, and contains the command that starts over.
const UnfinishedFile = "unfinished"

// RejectUnfinished returns an error if `holdfast init` hasn't finished a data directory. A server must not use such a directory:
// it may hold half of a backup, and the next attempt deletes its data.
func RejectUnfinished(dir string) error {
	command, err := os.ReadFile(filepath.Join(dir, UnfinishedFile))
	if err != nil {
		return nil // opening the directory reports other problems
	}
	return fmt.Errorf("data-dir: the setup of %s didn't finish: run %s again", dir, command)
}
