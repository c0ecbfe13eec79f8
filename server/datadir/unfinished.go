package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/output"
)

// UnfinishedFile is in a data directory while `holdfast init` fills it, and contains the command that starts over.
const UnfinishedFile = "unfinished"

// RestoreCommand restores a single node that has lost its data.
const RestoreCommand = "holdfast init --restore FILE --sessions all --keys all"

// NodeFiles are the files in a data directory that a new cluster must not inherit.
var NodeFiles = []string{TableFile, cluster.LogFile, cluster.JournalFile, cluster.SpoolDir, cluster.IdentityFile, cluster.PeersFile, markerFile}

// MoveAwayCommand returns a shell command that empties a data directory without deleting anything. The directory itself stays,
// because it may be a mount point.
func MoveAwayCommand(dir string) string {
	dir = filepath.Clean(dir)
	return fmt.Sprintf("mkdir -m 700 %s && mv %s/* %[1]s", output.ShellQuote(dir+time.Now().UTC().Format(".old-20060102T150405Z")), output.ShellQuote(dir))
}

// RejectUnfinished returns an error if `holdfast init` hasn't finished a data directory. A server must not use such a directory:
// it may hold half of a backup.
func RejectUnfinished(dir string) error {
	marker := filepath.Join(dir, UnfinishedFile)
	command, err := os.ReadFile(marker)
	if err != nil {
		return nil // opening the directory reports other problems
	}
	return fmt.Errorf("data-dir: the setup of %s didn't finish: run %s again, which moves its files into a subdirectory. "+
		"If you have replaced all of them with a node's data, run this instead: rm %s", dir, command, output.ShellQuote(marker))
}
