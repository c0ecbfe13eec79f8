package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"
)

// askBody is a node's request to the leader for a proof that the node is up to date. It
// also reports the node's state.
type askBody struct {
	applied   uint64
	hashIndex uint64
	hash      uint64
	wantsVote bool
	level     uint16        // the highest version of the commands that the node's release supports
	store     uint64        // the random id of the node's data directory, or 0 if it has none
	term      uint64        // the term in which the node followed the leader when it sent the request, or 0
	process   uint64        // the random id of the node's process
	proofAge  time.Duration // the age of the node's last proof
}

const askSize = 3*8 + 1 + knownSize + 3*8

func (q askBody) encode() []byte {
	b := make([]byte, 0, askSize)
	for _, v := range []uint64{q.applied, q.hashIndex, q.hash} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	vote := byte(0)
	if q.wantsVote {
		vote = 1
	}
	b = appendKnown(append(b, vote), q.level, q.store)
	for _, v := range []uint64{q.term, q.process, uint64(q.proofAge)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return b
}

// decodeAsk decodes a request for a proof that a node is up to date. It also accepts longer
// messages, because a newer node may append fields.
func decodeAsk(b []byte) (askBody, error) {
	if len(b) < askSize {
		return askBody{}, errMalformed
	}
	q := askBody{
		applied:   binary.BigEndian.Uint64(b),
		hashIndex: binary.BigEndian.Uint64(b[8:]),
		hash:      binary.BigEndian.Uint64(b[16:]),
		wantsVote: b[24] == 1,
	}
	q.level, q.store, b = decodeKnown(b[25:])
	q.term = binary.BigEndian.Uint64(b)
	q.process = binary.BigEndian.Uint64(b[8:])
	q.proofAge = time.Duration(binary.BigEndian.Uint64(b[16:]))
	return q, nil
}

// The bits of askResponse.verdict: reasons for which the node that asked must stop.
const (
	verdictRemoved  byte = 1 << 0
	verdictDiverged byte = 1 << 1
)

type askResponse struct {
	proof
	verdict byte
}

const askResponseSize = 5*8 + 1 + 8

func (a askResponse) encode() []byte {
	b := make([]byte, 0, askResponseSize)
	for _, v := range []uint64{a.term, a.index, uint64(a.clock), a.last, a.cluster} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return binary.BigEndian.AppendUint64(append(b, a.verdict), uint64(a.gap))
}

func decodeAskResponse(b []byte) (askResponse, error) {
	if len(b) < askResponseSize {
		return askResponse{}, errMalformed
	}
	u := func(i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }
	a := askResponse{proof: proof{term: u(0), index: u(1), clock: int64(u(2)), last: u(3), cluster: u(4)}, verdict: b[40]}
	a.gap = int64(binary.BigEndian.Uint64(b[41:]))
	return a, nil
}

// callAsk asks the leader for a proof that this node is up to date. It stops the node if
// the response says that the node was removed or that its state has diverged.
func (c *core) callAsk(ctx context.Context, leader string, proofAge time.Duration) (proof, error) {
	index, hash := c.machine.Hash()
	_, level := c.machine.Level()
	q := askBody{
		applied: c.mark.applied(), hashIndex: index, hash: hash, wantsVote: c.wantsVote(), level: level, store: c.store,
		term: c.followedTerm(leader), process: c.process, proofAge: proofAge,
	}
	b, err := c.call(ctx, leader, methodAsk, q.encode())
	if err != nil {
		return proof{}, err
	}
	a, err := decodeAskResponse(b)
	if err != nil {
		return proof{}, err
	}
	if err := c.checkVerdict(leader, a); err != nil {
		c.stop(err)
		return proof{}, err
	}
	if q.applied > a.last {
		return proof{}, c.stopForHistory(leader, fmt.Sprintf("its log ends at index %d", a.last))
	}
	return a.proof, nil
}

func (fr *freshness) callConfirm(ctx context.Context, id string, term uint64) (bool, error) {
	body := append(binary.BigEndian.AppendUint64(nil, term), fr.cfg.NodeID...)
	b, err := fr.call(ctx, id, methodConfirm, body)
	return err == nil && len(b) == 1 && b[0] == 1, err
}

// serveAsk handles a follower's request for a proof that it is up to date. The response
// also tells the follower whether it must stop, for example because it was removed.
func (n *Node) serveAsk(ctx context.Context, from string, q askBody) (askResponse, error) {
	if !n.leading() {
		return askResponse{}, errNotExecuted
	}
	if n.membership.followers.replaced(from, q.store) {
		n.membership.warnRejected("a node was told to stop", from, errReplaced)
		return askResponse{verdict: verdictRemoved}, nil
	}
	p, proven := n.freshness.proveTo(from, q.term)
	if !proven && ctx.Err() != nil { // serveQuickly does not wait for a round
		return askResponse{}, errNotExecuted
	}
	follower := n.membership.followers.update(from, q, n.mark.applied(), &n.hashes, n.cfg.scaled(time.Second))
	n.membership.damaged.heardFrom(from, time.Now())
	n.transport.Load().SendCommit() // the follower needs it to use the proof
	verdict := n.membership.verdict(from, follower)
	if verdict == 0 && follower.differs != 0 { // until a majority says whose state is right, the follower must not serve its own
		return askResponse{}, errNotExecuted
	}
	if verdict == 0 && !n.configured(from) { // its removal may still be undone, but Applied already counts it as removed
		return askResponse{}, errNotExecuted
	}
	if !proven {
		var err error
		if p, err = n.freshness.rounds.join(ctx); err != nil {
			return askResponse{}, fmt.Errorf("%w: %w", errNotExecuted, err)
		}
	}
	return askResponse{proof: p, verdict: verdict}, nil
}

// serveQuickly responds to a request for a proof, unless this node must ask others for it. The
// other requests are left to the method "serve".
func (n *Node) serveQuickly(from string, method uint8, body []byte) (response []byte, ok bool) {
	if method != methodConfirm && method != methodAsk {
		return nil, false
	}
	response, err := n.dispatch(endedContext, from, method, body)
	return append([]byte{responseOK}, response...), err == nil
}

// endedContext prevents a method from waiting.
var endedContext = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()
