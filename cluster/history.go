package cluster

import (
	"fmt"
	"slices"
	"sync"
)

// Raft assumes that no node forgets what it has written. If a majority is rolled back to disk snapshots, the cluster reuses log
// indexes, and a node with a newer disk has applied entries that the leader never had. It would skip the leader's entries at
// those indexes, or let a snapshot replace the only copy of its own. So it stops with ErrOtherHistory as soon as one of these shows
// the difference:
//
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
	at := c.history.start
	err := fmt.Errorf("%w: its data goes up to index %d of term %d, written at %s, and %s doesn't have all of it: %s",
		ErrOtherHistory, at.Index, at.Term, timeText(at.Stamp), other, how)
	c.stop(err)
	return err
}
