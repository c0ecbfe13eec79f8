package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/cluster/raftstore"
)

// The files of this package in a data directory. identity.json and peers.json stay when a
// node's data is deleted.
const (
	IdentityFile = "identity.json"
	PeersFile    = "peers.json"
	LogFile      = raftstore.LogFile
	JournalFile  = raftstore.JournalFile
	SpoolDir     = raftstore.SpoolDir
)

// InspectLogFile returns an error if the log's file is damaged.
func InspectLogFile(path string) error { return raftstore.InspectFile(path) }

// Inspect returns an error for each damaged file of this package in a data directory. No
// process may have the directory open.
func Inspect(dir string) error {
	var faults []error
	if _, err := readIdentity(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		faults = append(faults, fmt.Errorf("%s: %w", IdentityFile, err))
	}
	if err := raftstore.InspectFile(filepath.Join(dir, LogFile)); err != nil {
		faults = append(faults, fmt.Errorf("%s: %w", LogFile, err))
	} else if err := raftstore.CheckEntries(dir); err != nil {
		faults = append(faults, fmt.Errorf("%s: %w", LogFile, err))
	}
	return errors.Join(faults...)
}

// Voters returns the ids of the voters in a configuration that a state machine has
// stored.
func Voters(configuration []byte) ([]string, error) {
	c, err := raftstore.DecodeConfiguration(configuration)
	if err != nil {
		return nil, err
	}
	voters := raftnet.Voters(c)
	slices.Sort(voters)
	return voters, nil
}

// RejoinFile is the name of a file in a data directory. It shows that the node was a member
// of a cluster when its data was deleted. A node with this file and an empty log joins a
// cluster and never forms one. Without the file, a node with BootstrapExpect 1 would start
// a second cluster if it did not find the others at once. A node with a log ignores the
// file, so the file need not be removed.
const RejoinFile = "rejoin"

var errRejoins = errors.New("this node was healed or emptied while it was a member of a cluster: it waits to join that cluster again, and does not form a new one; " +
	"if that cluster is lost permanently, delete the file rejoin in the data directory")

func mustRejoin(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, RejoinFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("check for the file %s: %w", RejoinFile, err)
	}
	return err == nil, nil
}

// LastIndex returns the index of the last log entry in a data directory that no process has open, or 0 if the log is empty.
func LastIndex(dir string) (uint64, error) {
	file, err := raftstore.OpenFile(dir, true)
	if err != nil {
		return 0, err
	}
	last, err := file.LastIndex()
	return last, errors.Join(err, file.Close())
}

// TrimLog deletes the log entries before the given index from a data directory that no process has open. The state machine must have
// that entry on disk. It returns the number of deleted entries.
func TrimLog(dir string, durable uint64) (deleted uint64, err error) {
	file, err := raftstore.Open(dir)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	first, err := file.FirstIndex()
	if err != nil {
		return 0, err
	}
	last, err := file.LastIndex()
	keep := min(durable, last) // one entry always stays, because a node with an empty log may form a new cluster
	if err != nil || first == 0 || first >= keep {
		return 0, err
	}
	return keep - first, file.DeleteRange(first, keep-1)
}
