package cluster

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/storage/crashpoint"
)

// leader implements Node.Leader.
func (c *core) leader() (id string, ok bool) {
	r := c.raft.Load()
	if r == nil {
		return "", false
	}
	_, leader := r.LeaderWithID()
	return string(leader), leader != ""
}

// leading implements Node.Leading.
func (c *core) leading() bool { return c.leadingTerm() != 0 }

// leadingTerm returns the term that this node leads, or 0 if it does not lead. It also
// returns 0 while a new leader has not yet applied the first entry of its term.
func (c *core) leadingTerm() uint64 {
	term := c.leads.Load()
	if term == 0 || term == c.endedTerm.Load() || !c.holdsTerm(term) {
		return 0
	}
	return term
}

// holdsTerm reports whether Raft regards this node as the leader of a term, even if its opening entry isn't committed.
func (c *core) holdsTerm(term uint64) bool {
	r := c.raft.Load()
	return r.State() == raft.Leader && r.CurrentTerm() == term
}

// knownLeader is the leader as this node knows it.
type knownLeader struct {
	id  string          // empty if there is none
	ctx context.Context // canceled when the leader changes or this node closes
}

// currentLeader returns the node to which writes must go now. This node counts only once it is leading.
func (c *core) currentLeader() knownLeader {
	ctx := c.untilLeaderChanges()
	if c.leading() {
		return knownLeader{id: c.cfg.NodeID, ctx: ctx}
	}
	if id, _ := c.leader(); id != c.cfg.NodeID {
		return knownLeader{id: id, ctx: ctx}
	}
	return knownLeader{ctx: ctx}
}

// awaitLeader waits until this node knows a leader. It fails if ctx ends or the node closes.
func (c *core) awaitLeader(ctx context.Context) (knownLeader, error) {
	for {
		leader := c.currentLeader()
		switch {
		case c.ctx.Err() != nil:
			return knownLeader{}, ErrDraining
		case ctx.Err() != nil:
			return knownLeader{}, ctx.Err()
		case leader.id != "":
			return leader, nil
		}
		select {
		case <-leader.ctx.Done():
		case <-ctx.Done():
		}
	}
}

// followedTerm returns the term in which this node follows the given leader, or 0.
func (c *core) followedTerm(leader string) uint64 {
	r := c.raft.Load()
	if r == nil {
		return 0
	}
	term := r.CurrentTerm()
	if _, id := r.LeaderWithID(); string(id) != leader || r.State() != raft.Follower {
		return 0
	}
	return term
}

// untilLeaderChanges returns a context that ends when this node sees another leader, when its own
// Raft state changes, or when it closes. Call it before you look up the leader, or you may miss a
// change.
func (c *core) untilLeaderChanges() context.Context {
	c.leaderMu.Lock()
	defer c.leaderMu.Unlock()
	return c.sameLeader
}

// announceLeader is called after each change of the leader or of this node's Raft state. It ends the
// context that untilLeaderChanges has returned, and creates the next one.
func (c *core) announceLeader() {
	c.leaderMu.Lock()
	defer c.leaderMu.Unlock()
	if c.cancelSameLeader != nil {
		c.cancelSameLeader()
	}
	c.sameLeader, c.cancelSameLeader = context.WithCancel(c.ctx)
}

// watchLeadership starts and ends the leader's tasks. Raft sends a notice whenever this
// node gains or loses the leadership. watchLeadership must receive every notice until
// Raft has stopped, because otherwise Raft's main loop blocks.
//
// The tasks of one term end before those of the next term begin. Otherwise a late task of
// one term could disturb the next one.
func (n *Node) watchLeadership(notices <-chan bool) {
	stop := func() {}
	defer func() { stop() }()
	over := make(chan struct{})
	close(over)
	for {
		select {
		case <-n.raftStopped:
			return
		case up := <-notices:
			stop()
			n.leads.Store(0)
			n.announceLeader()
			if up {
				ctx, cancel := context.WithCancel(n.ctx)
				stop = cancel
				n.metrics.elections.Inc()
				before, ends := over, make(chan struct{})
				over = ends
				n.tasks.Go(func() {
					defer close(ends)
					<-before
					n.lead(ctx)
				})
			}
		}
	}
}

// watchLeader calls announceLeader when the leader or this node's Raft state changes.
func (n *Node) watchLeader(r *raft.Raft) {
	changes := make(chan raft.Observation, 1)
	var countedTerm atomic.Uint64 // a follower that stalls loses its leader, and finds it again in the same term
	observer := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		switch seen := o.Data.(type) {
		case raft.LeaderObservation:
			n.noteLeader(r, string(seen.LeaderID))
			if term := r.CurrentTerm(); seen.LeaderID != "" && countedTerm.Swap(term) != term {
				n.metrics.leaders.Inc()
			}
			return true
		case raft.RaftState:
			return true
		}
		return false
	})
	r.RegisterObserver(observer)
	defer r.DeregisterObserver(observer)
	// The library may have found a leader before the observer was registered.
	if id, ok := n.leader(); ok {
		n.noteLeader(r, id)
	}
	n.announceLeader()
	for {
		select {
		case <-n.raftStopped:
			return
		case <-changes:
			n.announceLeader()
		}
	}
}

// lead runs from this node's election until ctx ends. It commits the first entry of the
// term and then runs the leader's tasks.
func (n *Node) lead(ctx context.Context) {
	term := n.raft.Load().CurrentTerm()
	var duties sync.WaitGroup
	defer duties.Wait()
	duties.Go(func() { n.checkups.run(ctx, term) })
	if err := n.commitOpening(ctx, term); err != nil {
		if ctx.Err() == nil {
			n.log.Warn("could not commit the opening entry", "term", term, "error", err)
		}
		return
	}
	crashpoint.Pass("cluster/term opened")
	n.transport.Load().SendCommit()
	n.recordElection(term)
	n.membership.followers.reset()
	n.leads.Store(term)
	n.announceLeader()
	n.log.Info("leading", "term", term, "index", n.mark.applied())
	duties.Go(func() { n.freshness.runRounds(ctx, term) })
	duties.Go(func() { n.freshness.runClock(ctx) })
	duties.Go(func() { n.keys.runAgreement(ctx) })
	duties.Go(func() { n.membership.runAutopilot(ctx) })
	duties.Go(func() { n.membership.runLeaderZone(ctx) })
}

// commitOpening commits the opening entry, which is the first one of the leader's term. Before
// that it moves the log's clock forward to the median of the voters' wall clocks, and the
// entry gets this time. So if the cluster was down for an hour, sessions that expired in
// that hour are not served any more.
//
// A new leader knows which earlier entries are committed only once an entry of its own is (Raft
// paper, 5.4.2). The Raft library's own first entry does not suffice: the state machine never
// receives it, so it does not show that the machine has applied the earlier ones.
func (n *Node) commitOpening(ctx context.Context, term uint64) error {
	for {
		if !n.holdsTerm(term) {
			return raft.ErrLeadershipLost
		}
		if n.freshness.lastProof.Load() != nil {
			n.freshness.moveClock(ctx, failoverClockTimeouts)
		} else if majority, _ := n.freshness.moveClock(ctx, fullClockTimeouts); !majority {
			// Until its first proof, this node's clock lacks the downtime, so the time must come from a majority.
			if err := pause(ctx, ctx, retryPause); err != nil {
				return err
			}
			continue
		}
		// Every opening entry contains a cluster id, but only the one in the log's first opening
		// entry is used.
		_, err := n.appendEntry(raftstore.EncodeOpening(n.clock.now(), randomID()))
		if !errors.Is(err, raft.ErrEnqueueTimeout) {
			return err
		}
	}
}

// randomID returns a random number that is not 0.
func randomID() uint64 {
	var b [8]byte
	for {
		_, _ = rand.Read(b[:]) // never fails
		if id := binary.BigEndian.Uint64(b[:]); id != 0 {
			return id
		}
	}
}

// Election describes how a node became the leader.
type Election struct {
	Term uint64
	// At is the time of the log's clock in the term's opening entry.
	At time.Time
	// Former is the leader before this one. It is empty if the new leader has heard of none
	// since its process started: then this is the cluster's first leader, or a majority was
	// down.
	Former string
	// HandedOver is set if the former leader has transferred the leadership.
	HandedOver bool
	// Pause is how long no write was possible: from the new leader's last contact with the
	// former one until the opening entry was applied. If Former is empty, it is the time
	// between the last two entries by the log's clock, which includes the time in which
	// nobody wrote. It is 0 for the first leader of a cluster. It is too short if a heartbeat
	// from before a partition or a freeze arrives after it, because that counts as
	// contact. The members' gaps (clusterstatus.Gap) then show the whole pause.
	Pause time.Duration
}

// currentElection implements Node.Election.
func (c *core) currentElection() (e Election, ok bool) {
	term, last := c.leadingTerm(), c.election.Load()
	if term == 0 || last == nil || last.Term != term {
		return Election{}, false
	}
	return *last, true
}

// lastLeader records what Election says about the leader before this node.
type lastLeader struct {
	mu      sync.Mutex
	id      string    // the last known leader
	contact time.Time // when this node lost contact with it; zero while it is the leader
	offered time.Time // when it has handed over the leadership to this node

	stamp, gap int64 // time of the last opening entry, and the time since the entry before it, in milliseconds
}

// noteLeader is called by Raft when this node finds a new leader, or loses the current one.
// The id is then empty.
func (n *Node) noteLeader(r *raft.Raft, id string) {
	l := &n.lastLeader
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case id == n.cfg.NodeID: // recordElection needs the former leader
	case id != "":
		l.id, l.contact, l.offered = id, time.Time{}, time.Time{}
	case l.contact.IsZero() && l.id == n.cfg.NodeID:
		// A leader steps down some time after it has lost the majority. It was last confirmed
		// when this node got its last proof that it is up to date.
		l.contact = time.Now()
		if last := n.freshness.lastProof.Load(); last != nil {
			l.contact = last.sent
		}
	case l.contact.IsZero() && l.id != "":
		l.contact = r.LastContact()
	}
}

// handedOver records that the leader hands the leadership over to this node.
func (l *lastLeader) handedOver() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offered = time.Now()
}

// recordOpening records the time in an opening entry, and the time in the entry before it. Both
// are in milliseconds; the latter is 0 if there is none.
func (l *lastLeader) recordOpening(stamp, before int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stamp, l.gap = stamp, 0
	if before > 0 {
		l.gap = max(0, stamp-before)
	}
}

// recordElection records the election of this node. Its opening entry was just applied.
func (n *Node) recordElection(term uint64) {
	l := &n.lastLeader
	l.mu.Lock()
	defer l.mu.Unlock()
	e := &Election{Term: term, At: time.UnixMilli(l.stamp), Former: l.id, HandedOver: !l.offered.IsZero()}
	switch {
	case l.id == "":
		e.Pause = time.Duration(l.gap) * time.Millisecond
	case e.HandedOver:
		e.Pause = time.Since(l.offered)
	default:
		e.Pause = time.Since(l.contact)
	}
	n.election.Store(e)
	l.id, l.contact, l.offered = n.cfg.NodeID, time.Time{}, time.Time{}
}
