package cluster

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
)

// A recovery makes a cluster of one node after the majority was lost for good. It applies
// this node's whole log, even entries that may not have been committed. So every
// acknowledged write that this node has is kept, and entries that only lost nodes had are
// gone. The new log has a new cluster id, so that nodes with the old data are rejected,
// and clients do not wait for indexes of the old log.
//
// raft.RecoverCluster is not used: it keeps the cluster id, and restores a snapshot that is
// older than the state machine's table.

// RecoverySummary is what a data directory contains about its former cluster.
type RecoverySummary struct {
	NodeID  string
	Cluster uint64
	// Index and Term are those of the last entry in the log. If several nodes survived,
	// recover the one with the greatest term. If terms are equal, the greatest index
	// decides.
	Index, Term uint64
	// Time is when the last entry in the log was written; zero if unknown.
	Time time.Time
	// CompleteUntil is the time of the last entry that is known to be committed. The node has
	// every write that was acknowledged before that time. Zero if unknown.
	CompleteUntil time.Time
	// Voters and Others are the members of the last configuration.
	Voters, Others []string
	// Recovered is set if a recovery wrote the last entry, so the node hasn't led since.
	Recovered bool
}

// Confirmation returns the text that an operator must repeat to confirm the node and the
// end of its log.
func (w RecoverySummary) Confirmation() string {
	return fmt.Sprintf("%s:%d:%d", w.NodeID, w.Term, w.Index)
}

// RecoveredBy reports whether a confirmation is for the recovery that wrote this node's last entry. That recovery has
// raised the term, and the old one is unknown.
func (w RecoverySummary) RecoveredBy(confirmation string) bool {
	before := RecoverySummary{NodeID: w.NodeID, Index: w.Index - 1}
	_, err := fmt.Sscanf(strings.TrimPrefix(confirmation, w.NodeID), ":%d:", &before.Term)
	return w.Recovered && err == nil && before.Term <= w.Term && confirmation == before.Confirmation()
}

// ErrEmptyLog is returned for a data directory from which nothing can be recovered.
var ErrEmptyLog = errors.New("this node's log is empty: it has nothing to recover from; use another survivor")

// Recovery is the open data directory of the node that Recover recovers. No server may use
// it at the same time.
type Recovery struct {
	machine Machine
	logs    *raftstore.LogStore
	stable  raft.StableStore
	close   func() error
	summary RecoverySummary
}

// OpenRecovery opens the log in a data directory for a recovery, and changes nothing. The
// state machine must be open, and must not flush in the background.
// If readOnly is set, Recover fails.
func OpenRecovery(dir string, machine Machine, readOnly bool) (*Recovery, error) {
	id, err := readIdentity(dir)
	if err != nil {
		return nil, fmt.Errorf("this is not a node's data directory: %w", err)
	}
	if err := raftstore.InspectFile(filepath.Join(dir, LogFile)); err != nil {
		return nil, fmt.Errorf("open %s: %w", filepath.Join(dir, LogFile), err)
	}
	file, err := raftstore.OpenFile(dir, readOnly)
	if err != nil {
		return nil, err
	}
	r, err := newRecovery(id.NodeID, machine, file, file, file.Close)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return r, nil
}

func newRecovery(id string, machine Machine, file raft.LogStore, stable raft.StableStore, closing func() error) (*Recovery, error) {
	// If the disk hangs, this watchdog does nothing. The operator, who is waiting for the
	// result, can end the process.
	watch, tell := raftstore.NewWatchdog(time.Hour, func(error) {}), func(error) {}
	logs, stable := raftstore.NewLogStore(file, 0, watch, tell), raftstore.NewVoteStore(stable, watch, tell)
	r := &Recovery{machine: machine, logs: logs, stable: stable, close: closing, summary: RecoverySummary{NodeID: id, Cluster: machine.Cluster()}}
	if empty, err := raftstore.Empty(logs, stable); err != nil {
		return nil, err
	} else if empty {
		return nil, ErrEmptyLog
	}
	return r, r.readSummary()
}

// Close closes the log. It does not close the state machine.
func (r *Recovery) Close() error { return r.close() }

// Summary returns what the directory contains.
func (r *Recovery) Summary() RecoverySummary { return r.summary }

// readSummary fills in the summary from the state machine's data, the newer log entries,
// and the last configuration.
func (r *Recovery) readSummary() error {
	durable, term, configuration, configurationIndex := r.machine.Durable()
	_, _, stamp := r.machine.Applied()
	if stamp > 0 {
		r.summary.CompleteUntil = time.UnixMilli(stamp)
	}
	r.summary.Index, r.summary.Term = durable, term
	err := r.each(func(l *raft.Log) error {
		r.summary.Index, r.summary.Term = l.Index, l.Term
		switch l.Type {
		case raft.LogConfiguration:
			configuration = l.Data
		case raft.LogCommand:
			e, err := raftstore.DecodeEntry(l.Data)
			if err != nil {
				return fmt.Errorf("%w: entry %d: %w", ErrCorrupt, l.Index, err)
			}
			stamp = max(stamp, e.Stamp)
			if e.Kind == raftstore.KindOpening && r.summary.Cluster == 0 {
				r.summary.Cluster = e.Cluster
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if stamp > 0 {
		r.summary.Time = time.UnixMilli(stamp)
	}
	if len(configuration) == 0 {
		return errors.New("neither the table nor the log knows the members of the cluster: use another survivor")
	}
	c, err := raftstore.DecodeConfiguration(configuration)
	if err != nil {
		return err
	}
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			r.summary.Voters = append(r.summary.Voters, string(s.ID))
		} else {
			r.summary.Others = append(r.summary.Others, string(s.ID))
		}
	}
	// A recovery writes its configuration to the table, and not to the log.
	last, err := r.logs.LastIndex()
	r.summary.Recovered = last < durable && configurationIndex == durable &&
		sameConfiguration(c, bootstrapConfiguration([]string{r.summary.NodeID}))
	return err
}

// each calls a function for every entry that follows the table, unless a snapshot has replaced the log. It is an error if
// entries are missing between the table and the log.
func (r *Recovery) each(do func(*raft.Log) error) error {
	durable, term, _, _ := r.machine.Durable()
	if r.logs.Contradicts(durable, term) {
		return nil
	}
	lowest, err := r.logs.FirstIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	last, err := r.logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	if lowest > durable+1 {
		return fmt.Errorf("the log begins at entry %d, but the table ends at %d: the table does not belong to this log; use another survivor",
			lowest, durable)
	}
	for index := durable + 1; index <= last; index++ {
		var l raft.Log
		if err := r.logs.GetLog(index, &l); err != nil {
			return fmt.Errorf("read entry %d: %w", index, err)
		}
		if err := do(&l); err != nil {
			return err
		}
	}
	return nil
}

// Recover makes this node the only member of a new cluster that has the old state, and
// returns the new cluster's id. If the process crashes, the directory contains either the
// recovered node, or still the old one, on which Recover can be called again. For that, the
// table is written first, in one transaction, then the term, and the log is deleted last.
func (r *Recovery) Recover() (cluster uint64, err error) {
	if err := r.clearJoinIndex(); err != nil {
		return 0, err
	}
	durable, durableTerm, _, _ := r.machine.Durable()
	if err := r.logs.DropReplaced(durable, durableTerm); err != nil {
		return 0, fmt.Errorf("delete entries that a snapshot replaced: %w", err)
	}
	if err := r.each(r.apply); err != nil {
		return 0, err
	}
	term, err := r.nextTerm()
	if err != nil {
		return 0, err
	}
	cluster = drawSuccessor(r.summary.Cluster)
	index := r.summary.Index + 1
	if err := r.machine.Rename(index, term, cluster); err != nil {
		return 0, err
	}
	r.machine.Configure(index, raft.EncodeConfiguration(bootstrapConfiguration([]string{r.summary.NodeID})))
	if err := r.machine.Flush(index, term); err != nil {
		return 0, fmt.Errorf("flush the table: %w", err)
	}
	return cluster, r.forgetLog(index, term)
}

// clearJoinIndex deletes the join index. A node that has joined must reach this index
// before it may start an election. After the recovery, no other node could send it the
// missing entries, so it would never lead.
func (r *Recovery) clearJoinIndex() error {
	at, err := r.stable.GetUint64(raftstore.KeyJoinIndex)
	if raftstore.NotFound(err) || err == nil && at == 0 {
		return nil
	}
	if err == nil {
		err = r.stable.SetUint64(raftstore.KeyJoinIndex, 0)
	}
	if err != nil {
		return fmt.Errorf("delete the join index: %w", err)
	}
	return nil
}

func (r *Recovery) apply(l *raft.Log) (err error) {
	defer func() {
		if broken := recover(); broken != nil {
			err = fmt.Errorf("%w: apply entry %d: %v", ErrMachine, l.Index, broken)
		}
	}()
	switch l.Type {
	case raft.LogConfiguration:
		r.machine.Configure(l.Index, l.Data)
	case raft.LogCommand:
		e, err := raftstore.DecodeEntry(l.Data)
		if err != nil {
			return fmt.Errorf("%w: entry %d: %w", ErrCorrupt, l.Index, err)
		}
		if e.Kind == raftstore.KindOpening {
			r.machine.Begin(l.Index, l.Term, e.Stamp, e.Cluster)
		} else {
			r.machine.Apply(l.Index, l.Term, e.Stamp, e.Commands, false)
		}
	}
	return nil
}

// nextTerm returns a term that is greater than every term that this node has seen.
func (r *Recovery) nextTerm() (uint64, error) {
	current, err := r.stable.GetUint64(raftstore.KeyCurrentTerm)
	if err != nil {
		return 0, fmt.Errorf("read the term: %w", err)
	}
	return max(current, r.summary.Term) + 1, nil
}

// forgetLog writes the new term and deletes the log entries, whose effects the state
// machine has already stored. It writes the term first, because the process may crash in
// between. With the new term, Raft continues after the stored state even if old log entries
// remain.
func (r *Recovery) forgetLog(index, term uint64) error {
	if err := r.stable.SetUint64(raftstore.KeyCurrentTerm, term); err != nil {
		return fmt.Errorf("write the term: %w", err)
	}
	first, err := r.logs.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	if err := r.logs.DeleteRange(first, index-1); err != nil {
		return fmt.Errorf("drop the log: %w", err)
	}
	return nil
}

// Confirms returns an error unless text equals the text that Confirmation returns.
func (w RecoverySummary) Confirms(text string) error {
	if text == w.Confirmation() {
		return nil
	}
	return fmt.Errorf("the confirmation %q does not match this node and the end of its log: must be %q", text, w.Confirmation())
}
