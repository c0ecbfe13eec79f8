package cluster

import (
	"context"
	"errors"
	"slices"
	"time"
)

// proof is the result of a round, in which the leader checks that it still leads. It shows
// that at one moment during the round, there was no newer leader, and the index in the
// proof covered every acknowledged write and every entry that any node had applied.
type proof struct {
	term    uint64
	index   uint64 // the leader's commit index before it asked the voters whether it still leads
	clock   int64  // the time of the log's clock when a majority had confirmed that the leader still leads
	last    uint64 // the leader's last log index when a majority had confirmed that it still leads
	cluster uint64
	gap     int64 // see freshness.clockGap
}

var errNotConfirmed = errors.New("a majority did not confirm the leader")

// runRounds checks again and again that this node still leads in a term, until ctx ends.
func (fr *freshness) runRounds(ctx context.Context, term uint64) {
	defer func() { fr.rounds.take().finish(proof{}, errNotConfirmed) }()
	for {
		select {
		case <-ctx.Done():
			return
		case <-fr.rounds.wake:
		}
		if r := fr.rounds.take(); r != nil {
			p, err := fr.prove(ctx, term)
			fr.metrics.rounds.Inc()
			r.finish(p, err)
		}
	}
}

// prove checks that this node still leads. The order matters. First it reads the commit
// index. Then a majority of the voters confirms that they are still in this term and follow
// this leader, so no later term had a leader when the index was read. Finally, it checks
// its own term again.
func (fr *freshness) prove(ctx context.Context, term uint64) (proof, error) {
	if fr.leadingTerm() != term {
		return proof{}, errNotConfirmed
	}
	p := proof{term: term, index: fr.readIndex()}
	if hook := fr.roundTaken.Load(); hook != nil {
		(*hook)()
	}
	if !fr.confirmed(ctx, term) || fr.leadingTerm() != term {
		return proof{}, errNotConfirmed
	}
	fr.complete(&p)
	return p, nil
}

// readIndex returns the index that a node must have applied to be up to date: the commit
// index of this node, which leads. The index that this node has applied may be too low.
// Another node may apply entries faster and may already have served a read from them.
//
// Every node's state machine reaches the commit index, because a leader appends only
// commands and configurations after its opening entry. Entries of other types, such as a
// barrier of the Raft library, do not reach the state machine, so a read could wait for
// them until the next write.
func (fr *freshness) readIndex() uint64 { return fr.raft.Load().CommitIndex() }

// complete sets what a proof says beside the term and the index.
func (fr *freshness) complete(p *proof) {
	p.clock, p.gap = fr.clock.now(), fr.clockGap.Load()
	p.last = fr.raft.Load().LastIndex()
	p.cluster = fr.machine.Cluster()
}

// proveTo returns a proof for another voter without a round, if this node and that voter
// are a majority. The argument "term" is the term in which the voter followed this node
// when it asked. Until then, the voter had voted for no later leader, and neither had this
// node. So there was none, and this node's commit index covers every entry that was
// acknowledged or applied anywhere before the voter asked. The proof is valid only for
// reads of that voter.
//
// This also holds while the membership changes. A later leader's log would contain the last
// configuration that this node has committed, so its voters and those of this node's latest
// configuration would differ by one at most. Their majorities have a node in common.
func (fr *freshness) proveTo(voter string, term uint64) (p proof, ok bool) {
	if term == 0 || fr.leadingTerm() != term {
		return proof{}, false
	}
	voters := fr.voters()
	if len(voters)/2+1 > 2 || !slices.Contains(voters, voter) || !slices.Contains(voters, fr.cfg.NodeID) {
		return proof{}, false
	}
	p = proof{term: term, index: fr.readIndex()}
	fr.complete(&p)
	return p, fr.leadingTerm() == term
}

// confirmed asks the other voters whether this node still leads in the given term. It
// reports whether a majority, including this node, says so. It returns as soon as the
// result is certain.
func (fr *freshness) confirmed(ctx context.Context, term uint64) bool {
	voters := fr.voters()
	need, yes, out := len(voters)/2+1, 0, 0
	responses := make(chan bool, len(voters))
	for _, id := range voters {
		if id == fr.cfg.NodeID {
			yes++
			continue
		}
		if _, busy := fr.confirming.LoadOrStore(id, nil); busy {
			continue
		}
		started := fr.tasks.Go(func() {
			ctx, cancel := context.WithTimeout(fr.ctx, fr.cfg.scaled(400*time.Millisecond))
			defer cancel()
			ok, err := fr.callConfirm(ctx, id, term)
			fr.confirming.Delete(id) // first, or the next round could skip this voter
			responses <- ok && err == nil
		})
		if !started {
			fr.confirming.Delete(id)
			return false
		}
		out++
	}
	for yes < need && yes+out >= need {
		select {
		case ok := <-responses:
			out--
			if ok {
				yes++
			}
		case <-ctx.Done():
			return false
		}
	}
	return yes >= need
}

// serveConfirm reports whether this node still follows the given leader in the given term.
// A node raises its term before it votes in a later term. So if its term is still the given
// one, this node has not voted for another leader.
func (fr *freshness) serveConfirm(term uint64, leader string) bool {
	return term != 0 && fr.followedTerm(leader) == term
}
