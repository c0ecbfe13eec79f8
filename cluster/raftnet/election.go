package raftnet

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// An election takes up to twelve syncs in series: the candidate and then each voter write a term and a vote, in three
// transactions. No fixed timeout suits both a healthy disk and a slow one, and a candidate can't know how slow its voters are.
// So the election timeout is suspended while votes are being written, and no second election starts in that time.

const (
	// VoteSyncs is how many syncs a node needs to write a new term and its vote.
	VoteSyncs = 6
	// voteAttempts limits how long a candidate waits for one vote, in timeouts of a call. That's enough for VoteSyncs syncs just
	// below the default disk timeout.
	voteAttempts = 13
)

// errCampaigning is a candidate's response to a pre-vote. Other nodes compare its text, so never change it.
var errCampaigning = errors.New("this node's own election is in progress")

// Elections is what the transport needs to know and do during an election.
type Elections interface {
	// Voting reports whether this node is writing a term or a vote, or has just done so.
	Voting() bool
	// SyncTime returns how long this node's disk has recently taken for a sync.
	SyncTime() time.Duration
	// SuspendTimeout stops a candidate's election timeout, or starts it over if the argument is false.
	SuspendTimeout(bool)
}

// campaign is this node's attempt to become the leader.
type campaign struct {
	mu         sync.Mutex
	preVote    *raft.RequestPreVoteRequest // the latest one; all voters get the same pointer
	supporters []raft.ServerID             // the voters that have granted it
	rival      bool                        // a voter has responded to it with errCampaigning
	holds      int                         // how many calls keep the election timeout suspended
	suspended  bool
	opposed    bool // a voter has rejected this node's request for a vote
}

// hasSlowDisk reports whether this node's request for votes could take longer than a turn to get out.
func (g *Transport) hasSlowDisk() bool { return 2*g.elections.SyncTime() >= g.turn }

// rejectPreVote rejects a pre-vote while this node takes part in an election, and reports whether it did. Raft would grant the
// pre-vote, and the new candidate would split the votes or depose the winner.
//
// A fast candidate that has been rejected does grant it. It could otherwise wait long for a slow voter's decision, while the
// fast nodes can elect another one at once.
func (g *Transport) rejectPreVote(rpc raft.RPC, args *raft.RequestPreVoteRequest) bool {
	g.campaign.mu.Lock()
	campaigning := g.campaign.suspended && (!g.campaign.opposed || g.hasSlowDisk())
	g.campaign.mu.Unlock()
	switch {
	case campaigning:
		rpc.Respond(nil, errCampaigning)
	case g.elections.Voting():
		rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: args.Term}, nil)
	default:
		return false
	}
	return true
}

// RequestPreVote asks whether a voter would elect this node. If that completes a majority, Raft is about to write its own vote.
// A node with a slow disk then gives way to a candidate that is already writing. A fast one can overtake that candidate.
func (g *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if r := g.resigned.Load(); r != nil && time.Now().Before(r.until) {
		return errResigned
	}
	g.campaign.begin(args)
	err := callAgainIfStale(g.NetworkTransport.RequestPreVote, id, target, args, resp)
	rival := err != nil && err.Error() == errCampaigning.Error()
	supporters := g.campaign.record(args, id, err == nil && resp.Granted, rival)
	if rival {
		*resp = raft.RequestPreVoteResponse{Term: args.Term}
		return nil
	}
	if err != nil || !resp.Granted || supporters < len(g.voters())/2 {
		return err
	}
	defer g.holdTimeout()()
	g.sleep(g.turn / 20) // Raft must notice the suspension before it gets this response
	if g.hasSlowDisk() {
		g.sleep(g.turn / 2) // a rival's response may be on its way
		resp.Granted = !g.campaign.hasRival()
	}
	return nil
}

// begin forgets the responses to earlier pre-votes.
func (c *campaign) begin(preVote *raft.RequestPreVoteRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.preVote != preVote {
		c.preVote, c.supporters, c.rival = preVote, nil, false
	}
}

// record notes a voter's response to a pre-vote, and returns how many voters have granted it. That's 0 if it's outdated.
func (c *campaign) record(preVote *raft.RequestPreVoteRequest, id raft.ServerID, granted, rival bool) (supporters int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.preVote != preVote {
		return 0
	}
	if granted {
		c.supporters = append(c.supporters, id)
	}
	c.rival = c.rival || rival
	return len(c.supporters)
}

func (c *campaign) oppose() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opposed = true
}

func (c *campaign) hasRival() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rival
}

func (c *campaign) hasSupporter(id raft.ServerID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.supporters, id)
}

// RequestVote asks for a vote. It keeps waiting while the voter accepts connections, because its disk may be slow. A voter gives
// the same response to a repeated request.
//
// After a pre-vote, only its supporters suspend the timeout. Otherwise a frozen leader would delay the retry after a split vote.
func (g *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if args.LeadershipTransfer || g.campaign.hasSupporter(id) {
		defer g.holdTimeout()()
	}
	for attempt := 1; ; attempt++ {
		began := time.Now()
		err := callAgainIfStale(g.NetworkTransport.RequestVote, id, target, args, resp)
		if err == nil && !resp.Granted {
			g.campaign.oppose()
		}
		timedOut := err != nil && time.Since(began) >= g.timeout
		if !timedOut || attempt == voteAttempts || !g.isCandidate() || !g.reachable(id) {
			return err
		}
	}
}

func (g *Transport) isCandidate() bool {
	r := g.raft.Load()
	return r != nil && r.State() == raft.Candidate
}

// holdTimeout suspends the election timeout until the returned function is called, and this node has written its own vote.
func (g *Transport) holdTimeout() (release func()) {
	c := &g.campaign
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds++
	if !c.suspended {
		c.suspended, c.opposed = true, false
		g.elections.SuspendTimeout(true)
		g.tasks.Go(func() {
			for g.sleep(g.turn/4) && !g.resumeTimeout() {
			}
		})
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.holds--
	}
}

// resumeTimeout restarts the election timeout if this node's election is over, and reports whether it did.
func (g *Transport) resumeTimeout() bool {
	c := &g.campaign
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.isCandidate() && (c.holds > 0 || g.elections.Voting()) {
		return false
	}
	c.suspended = false
	g.elections.SuspendTimeout(false)
	return true
}
