// Package raftstore stores what Raft must not lose: the log, the term and the vote in the
// file raft.db, and snapshots. It does not copy the state for a snapshot. Instead it uses the
// state machine's table, a file that contains the whole state up to some index (package
// storage). The package also adds what the Raft library lacks: checksums, a limit in bytes
// for cached entries, and a watchdog for disks that hang.
//
// The package must not know what a command means or which nodes are members, and does not use
// the network.
//
// Invariants:
//
//   - Each log entry, term and vote is on the disk (fsync) before the call that writes it
//     returns.
//   - Each entry, term and vote has a checksum, which is verified when it is read.
//   - The node stops after a write that fails or hangs, and when it finds damage.
//   - Only the state machine's table contains the state. A snapshot is that table as it was
//     last flushed to disk.
//
// entry.go, journal.go, checksum.go and votes.go describe the formats.
package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/holdfastdb/holdfast/storage/boltfile"
)

// The causes for which this package stops the node.
var (
	// ErrDisk means that a read or write of the disk failed, or took longer than the Watchdog
	// allows. Its text doesn't blame the disk, because an operation may also be waiting for a lock.
	ErrDisk = errors.New("a storage operation failed or hangs")
	// ErrCorrupt means that the log's file is damaged, or does not belong to the state
	// machine's table in the same data directory.
	ErrCorrupt = errors.New("the log is corrupt")
)

// Open verifies raft.db in dir, with all entries, and opens it.
func Open(dir string) (*Store, error) {
	path := filepath.Join(dir, LogFile)
	boltfile.ResetUnfinished(path)
	entries := verifiedEntries{terms: make(map[uint64]uint64)}
	file, err := inspect(path, entries.verify)
	if err == nil {
		err = file.StoreFreeList(path)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	store, err := OpenFile(dir, false)
	if err == nil {
		store.verified = entries.terms
	}
	return store, err
}

// verifiedEntries verifies the entries in raft.db and collects their terms by index.
type verifiedEntries struct {
	mu    sync.Mutex
	terms map[uint64]uint64
}

func (v *verifiedEntries) verify(key, value []byte) error {
	index := binary.BigEndian.Uint64(key)
	var l raft.Log
	if err := codec.NewDecoderBytes(value, &codec.MsgpackHandle{}).Decode(&l); err != nil {
		return fmt.Errorf("%w: entry %d: %w", ErrCorrupt, index, err)
	}
	if err := checkLog(index, &l); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.terms[index] = l.Term
	return nil
}

// OpenFile opens raft.db in dir without verifying it.
//
// Its options make writes faster. Without NoFreelistSync and FreelistMapType, appends after a
// truncation take three times as long. The initial mapping is large, because bbolt must wait
// for all readers before it can enlarge the mapping. Never set NoSync or NoGrowSync: a power
// cut could then lose acknowledged entries.
func OpenFile(dir string, readOnly bool) (*Store, error) {
	return openStore(dir, readOnly, journalHalfBytes)
}

func openStore(dir string, readOnly bool, halfBytes int64) (*Store, error) {
	path := filepath.Join(dir, LogFile)
	store, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout:         time.Second, // how long to wait if another process has locked the file
			NoFreelistSync:  true,
			FreelistType:    bbolt.FreelistMapType,
			InitialMmapSize: 1 << 30,
			ReadOnly:        readOnly,
		},
		MsgpackUseNewTimeFormat: true,
	})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("open %s: another process has it open", path)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	var whole *Store
	if err := CatchDamage(func() (err error) { whole, err = newStore(store, dir, readOnly, halfBytes); return err }); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", path, err), store.Close())
	}
	return whole, nil
}

// Empty reports whether the stores contain no term, no vote and no entry. In that case this
// node must not vote, even if its state machine has data: it may have voted before and lost
// the record of that vote.
func Empty(logs raft.LogStore, stable raft.StableStore) (bool, error) {
	last, err := logs.LastIndex()
	if err != nil {
		return false, fmt.Errorf("read the log: %w", err)
	}
	term, err := stable.GetUint64(KeyCurrentTerm)
	if err != nil && !NotFound(err) {
		return false, fmt.Errorf("read the term: %w", err)
	}
	return last == 0 && term == 0, nil
}

// LogFile is the name of the log's file in the data directory.
const LogFile = "raft.db"

const (
	logsBucket = "logs"
	confBucket = "conf"
)

// InspectFile returns an error if the log's file is damaged. bbolt would open a file that
// has only one undamaged meta page. InspectFile returns an error for it, because the last
// transaction may be lost, and with it an acknowledged entry or a vote. A missing or empty
// file is valid.
func InspectFile(path string) error {
	_, err := inspect(path, func(_, _ []byte) error { return nil })
	return err
}

// inspect is like InspectFile, and also returns what boltfile.Check has found. It calls the
// given function for each log entry, from several goroutines at the same time.
func inspect(path string, entry func(key, value []byte) error) (file boltfile.Figures, err error) {
	if stat, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || err == nil && stat.Size() == 0 {
		return file, nil
	}
	file, err = boltfile.Check(path, func(bucket string, key, value []byte) error {
		switch {
		case bucket == logsBucket && len(key) == 8:
			return entry(key, value)
		case bucket == confBucket && slices.Contains([]string{string(KeyCurrentTerm), string(keyLastVoteTerm), string(keyLastVoteCand), string(KeyJoinIndex), string(KeyJournal)}, string(key)):
		default:
			return fmt.Errorf("a key %q in bucket %q: %w", key, bucket, ErrCorrupt)
		}
		return nil
	})
	switch {
	case err != nil && boltfile.InUse(path):
		return boltfile.Figures{}, nil // the caller gets an error when it opens the file
	case errors.Is(err, boltfile.ErrDamaged):
		return file, fmt.Errorf("%w: %w", ErrCorrupt, err)
	case err != nil:
		return file, err
	case file.WholeMetas != 2:
		return file, fmt.Errorf("%w: one of two meta pages is damaged, and the last write may be lost", ErrCorrupt)
	case len(file.Buckets) != 0 && !slices.Equal(file.Buckets, []string{confBucket, logsBucket}):
		return file, fmt.Errorf("%w: it holds the buckets %q", ErrCorrupt, file.Buckets)
	}
	return file, nil
}
