package cluster

import "io"

// Machine is the replicated state machine. This package does not know what a command means:
// it passes the commands to the machine as bytes, in the order of the log, and returns the
// machine's replies.
//
// Begin, Apply, Configure and Import are called one at a time, in the order of the log. All
// other methods may be called at any time from any goroutine.
type Machine interface {
	// Apply applies one log entry. It gets Raft's index and term, and the time at which the
	// leader wrote the entry, in milliseconds since the Unix epoch. If the previous entry has
	// a later time, that time applies to this entry too. So time never goes back.
	//
	// An entry that is already applied is skipped, and Apply returns nil. Otherwise Apply
	// returns one reply for each command. If awaited is false, no caller on this node is waiting
	// for the replies, and Apply may return nil.
	// The commands belong to the log: the machine must not change them, and if it keeps one,
	// the whole entry stays in memory.
	Apply(index, term uint64, stamp int64, commands [][]byte, awaited bool) (replies [][]byte)

	// Waiting returns the number of the disk operation for which Apply, Begin or Configure
	// is waiting, or 0 if there is none. Each operation gets a new number. So if the result
	// stays the same for long, the disk hangs.
	Waiting() uint64

	// Begin applies an opening entry, the first one of a leader's term. The machine stores the
	// cluster id if it has none yet, and ignores it otherwise.
	Begin(index, term uint64, stamp int64, cluster uint64)

	// Rename gives the state a new cluster id when an operator recovers the cluster from one
	// node. The new log begins after the given index. If the machine has already applied that
	// index, Rename fails.
	Rename(index, term, cluster uint64) error

	// Configure stores the Raft configuration that was committed at the given index. The
	// machine does not interpret its bytes.
	Configure(index uint64, configuration []byte)

	// Applied returns the index, the term and the time of the last applied entry, or zeros.
	// The time may be that of an earlier entry, as Apply explains.
	Applied() (index, term uint64, stamp int64)

	// Cluster returns the id of the cluster, or 0 before the first entry.
	Cluster() uint64

	// Public returns the cluster id that clients get as a part of each index, or 0 if there
	// is none yet. It changes when an operator restores an archive. So nodes can ignore
	// older indexes, whose writes may be lost.
	Public() uint64

	// Level returns two feature levels (versions of the commands): the one that the log has
	// reached, and the highest one that this release supports. The oldest releases support
	// level 1.
	Level() (reached, known uint16)

	// Durable returns the last applied entry and the last configuration that are on disk now,
	// so that they survive a power failure.
	Durable() (index, term uint64, configuration []byte, configurationIndex uint64)

	// Flush writes to disk everything that was applied before the call. The given index may
	// be greater than that of the last entry that the machine has applied. The entries
	// between them are Raft's own, which the machine never sees. Flush records them as
	// applied too.
	Flush(index, term uint64) error

	// Export writes the whole state that is on disk. It returns the last applied entry and
	// the last configuration in that state, as Durable does.
	Export(w io.Writer) (index, term uint64, configuration []byte, configurationIndex uint64, err error)

	// Import replaces the whole state with one that Export wrote. If it fails, the old state
	// remains in memory and on disk.
	Import(r io.Reader) error

	// Hash returns a hash of the whole state, and the index of the last entry that is
	// applied in that state. Machines that have applied the same entries have the same
	// hash.
	Hash() (index, hash uint64)
}
