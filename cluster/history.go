package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

// Raft assumes that no node forgets what it has written. If a majority is rolled back to disk snapshots, the cluster reuses log
// indexes, and a node with a newer disk has applied entries that the leader never had. It would skip the leader's entries at
// those indexes, or let a snapshot replace the only copy of its own. So it stops with ErrOtherHistory as soon as one of these shows
// the difference:
//
//   - A serving majority lacks what this node has (stopIfMajorityDiffers). This node asks before it starts Raft, where a higher term
//     would make it the leader and stop the majority instead.
//   - An append disagrees with the last entry that this node has applied (package raftnet).
//   - The leader's log is shorter than what this node has applied (callAsk).
//   - Another member has applied an opening entry that can't precede this node's state. This node asks before it first serves a
//     request, and before it imports a snapshot, which says nothing about earlier entries.

// logPoint identifies a log entry. It's part of a report, so never rename a field.
type logPoint struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Stamp int64  `json:"stamp"`
}

// excludes reports whether two entries can't be in the same log, where terms and times never go back. The receiver must be the
// last entry that a state machine has applied, with that machine's time.
func (p logPoint) excludes(opening logPoint) bool {
	return opening.Index <= p.Index && (opening.Term > p.Term || opening.Stamp > p.Stamp)
}

// maxOpenings is how many opening entries a node reports. It keeps the first ones of its process, because a rollback restarts it.
const maxOpenings = 16

// history holds what this node needs to compare its past with that of the others.
type history struct {
	start logPoint // the state with which this process began

	mu       sync.Mutex
	openings []logPoint
}

func (h *history) recordOpening(entry logPoint) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.openings) < maxOpenings {
		h.openings = append(h.openings, entry)
	}
}

func (h *history) reported() []logPoint {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.openings)
}

// stopIfMajorityDiffers stops this node if a majority of the voters serves another history, and reports whether it did. It waits
// at most a second for their reports.
//
// A majority has stored each entry that this node has applied, and a majority has reached the term of each entry in this node's
// log, committed or not. So a single member may lag behind in either respect, but a majority can't.
func (c *core) stopIfMajorityDiffers() bool {
	_, _, stored, _ := c.machine.Durable()
	voters, _ := Voters(stored) // none if the table has no configuration yet
	start := c.history.start
	var last raft.Log
	if _, index, err := c.logs.Bounds(); err == nil && index > 0 {
		_ = c.logs.Lookup(index, &last) // checkStores has verified the entry
	}
	reports, _ := c.reports(c.ctx, voters)
	var differing []string
	for _, r := range reports {
		differs := r.Term < max(start.Term, last.Term) || r.LastIndex < start.Index || slices.ContainsFunc(r.Openings, start.excludes)
		if differs && r.Ready && r.Cluster == c.machine.Cluster() {
			differing = append(differing, r.ID)
		}
	}
	if 2*len(differing) <= len(voters) {
		return false
	}
	_ = c.stopForHistory("the majority", strings.Join(differing, ", ")+" serve another history")
	return true
}

// compareHistory stops this node and returns the reason if a report shows another history.
func (c *core) compareHistory(reports ...report) error {
	for _, r := range reports {
		if r.Cluster != c.machine.Cluster() {
			continue
		}
		if i := slices.IndexFunc(r.Openings, c.history.start.excludes); i >= 0 {
			return c.stopForHistory(r.ID, fmt.Sprintf("it has another entry at index %d", r.Openings[i].Index))
		}
	}
	return nil
}

// stopForHistory stops this node because its history differs from that of another one, and returns the reason.
func (c *core) stopForHistory(other, how string) error {
	index, term, stamp := c.machine.Applied()
	err := fmt.Errorf("%w: its data goes up to index %d of term %d, written at %s, and %s doesn't have all of it: %s",
		ErrOtherHistory, index, term, timeText(stamp), other, how)
	c.stop(err)
	return err
}
