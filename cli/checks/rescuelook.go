package checks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
)

// survivor is a node that still has its data.
type survivor struct {
	id          string
	label       string    // the id, and the machine if it is known
	dir         string    // empty if unknown
	term, index uint64    // of the last entry in its log; 0 if unknown
	until       time.Time // the data contain every write that was acknowledged before this time; zero if unknown
	voter, runs bool
	fault       string // why the data of a stopped node cannot be used for a recovery
}

func (s survivor) confirmation() string { return fmt.Sprintf("%s:%d:%d", s.id, s.term, s.index) }

// rescueState holds what `holdfast rescue` has found out about a cluster.
type rescueState struct {
	status *clusterstatus.Status // nil if no node that responds knows the voters
	led    bool
	quorum health.Quorum // only without a leader
	voters []string
	found  []survivor // the node with the newest data comes first
	blank  []string   // nodes that run with an empty data directory; only without a leader
	silent []string   // errors that name the addresses which do not respond
}

func (r *Rescue) look(ctx context.Context) (*rescueState, error) {
	limited, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	nodes := probe(limited, r.addrs)
	status, err := statusFrom(ctx, r.key, nodes)
	if err != nil {
		return nil, err
	}
	w := &rescueState{}
	for _, text := range r.survivors {
		one, _ := parseSurvivor(text) // Check has reported errors
		w.add(one)
	}
	if status != nil {
		w.addMembers(status)
	}
	for _, n := range nodes {
		if !n.alive {
			w.silent = append(w.silent, n.problem)
		}
	}
	for _, dir := range r.dirs {
		if err := w.addStopped(dir); err != nil {
			return nil, err
		}
	}
	slices.Sort(w.voters)
	w.sort()
	return w, nil
}

// add adds a survivor, or replaces what was known about it.
func (w *rescueState) add(one survivor) {
	w.found = append(slices.DeleteFunc(w.found, func(s survivor) bool { return s.id == one.id }), one)
}

// sort puts the survivor with the newest data first: the log with the greatest term, and within a term the greatest index.
func (w *rescueState) sort() {
	rank := map[bool]int{true: 0, false: 1}
	slices.SortFunc(w.found, func(a, b survivor) int {
		return cmp.Or(cmp.Compare(b.term, a.term), cmp.Compare(b.index, a.index), cmp.Compare(rank[a.voter], rank[b.voter]), cmp.Compare(a.id, b.id))
	})
}

// find returns what is known about a node with data. It returns the zero value if nothing is known.
func (w *rescueState) find(id string) survivor {
	for _, s := range w.found {
		if s.id == id {
			return s
		}
	}
	return survivor{}
}

func (w *rescueState) addMembers(status *clusterstatus.Status) {
	leaderless := false
	w.quorum, leaderless = health.QuorumOf(*status)
	w.led = !leaderless && status.Leader != ""
	for _, m := range status.Members {
		if m.Voter {
			w.voters = append(w.voters, m.ID)
			w.status = status
		}
		switch {
		case m.State == clusterstatus.StateDown:
		case !w.led && health.IsBlank(m):
			w.blank = append(w.blank, m.ID)
		default:
			until, _ := time.Parse(time.RFC3339Nano, m.AppliedAt) // zero if the node does not report it
			w.add(survivor{
				id: m.ID, label: fmt.Sprintf("%s (%s)", m.ID, hostOf(m.ClusterAddr)), dir: m.DataDir,
				term: m.LastLogTerm, index: m.LastLogIndex, until: until, voter: m.Voter, runs: true,
			})
		}
	}
}

// addStopped adds the stopped node whose data directory is dir.
func (w *rescueState) addStopped(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	seen, err := cluster.Examine(dir, "", nil)
	if err != nil {
		return fmt.Errorf("data-dir %s: not a node's data directory, or not readable: %w", dir, err)
	}
	one := survivor{id: seen.NodeID, label: seen.NodeID + " (this machine)", dir: dir}
	var words cluster.RecoverySummary
	err = datadir.WithRecovery(dir, "", func(r *cluster.Recovery) error {
		words = r.Summary()
		return nil
	})
	switch {
	case errors.Is(err, datadir.ErrDirInUse) && w.find(one.id).runs:
		return nil
	case errors.Is(err, datadir.ErrDirInUse):
		return fmt.Errorf("data-dir %s: node %s is running on it: omit this directory, and add the node's HTTP address to --addr", dir, one.id)
	case errors.Is(err, datadir.ErrSoleVoter) && !w.led:
		return fmt.Errorf("data-dir %s: %w; keep the other nodes stopped, and run this with the HTTP address of %s", dir, err, one.id)
	case err != nil:
		one.fault = output.OneLine([]error{err}).Error()
	}
	one.term, one.index, one.until = words.Term, words.Index, words.CompleteUntil
	if one.until.IsZero() {
		one.until = words.Time
	}
	one.voter = slices.Contains(words.Voters, one.id)
	if w.status == nil && len(words.Voters) > len(w.voters) {
		w.voters = words.Voters
	}
	w.add(one)
	return nil
}
