package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft commits at the pace of a majority's disks, and doesn't wait until any follower has applied an entry. So bulk work,
// such as a restore, could leave a slow member so far behind that it rejects reads.
//
// To prevent that, a node with bulk work keeps asking each member to confirm the newest applied entry. While a question
// is open, the work may take only a window of steps. The window grows as long as the member responds within
// bulkDelay, so a distant member costs no speed.
const (
	bulkDelay   = 500 * time.Millisecond
	firstWindow = 4
)

// bulkPace holds the state of those questions.
type bulkPace struct {
	mu      sync.Mutex
	members map[string]*bulkMember
}

type bulkMember struct {
	asking bool
	steps  int // taken since the open question was asked
	window int
	// absent is set if the member didn't confirm the last question in time. It's down, cut off, or too far behind to
	// serve reads anyway, so nothing waits for it until it has caught up.
	absent bool
}

// admitBulk implements Node.AdmitBulk.
func (n *Node) admitBulk() bool {
	others := n.otherMembers()
	n.bulk.mu.Lock()
	defer n.bulk.mu.Unlock()
	current := make(map[string]*bulkMember, len(others))
	for _, id := range others {
		m := n.bulk.members[id]
		switch {
		case m == nil:
			m = &bulkMember{window: firstWindow}
		case m.asking && !m.absent && m.steps >= m.window:
			return false
		}
		current[id] = m
	}
	n.bulk.members = current
	for id, m := range current {
		if !m.asking {
			m.asking, m.steps = true, 0
			n.tasks.Go(func() { n.askApplied(id, m) })
		}
		m.steps++
	}
	return true
}

// askApplied waits until a member has applied what this node has applied, and adjusts the member's window.
func (n *Node) askApplied(id string, m *bulkMember) {
	began := time.Now()
	err := n.appliedOn(n.ctx, raft.ServerID(id), n.mark.applied())
	if err != nil {
		n.bulk.mu.Lock()
		m.absent = true
		n.bulk.mu.Unlock()
		_ = pause(n.ctx, n.ctx, bulkDelay)
	}
	n.bulk.mu.Lock()
	defer n.bulk.mu.Unlock()
	m.asking, m.absent = false, err != nil
	if time.Since(began) < n.cfg.scaled(bulkDelay) {
		m.window = min(m.window, m.steps) + 2
	} else {
		m.window = max(min(m.window, m.steps)/2, 1)
	}
}
