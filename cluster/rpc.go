package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// The methods that nodes call on each other. Each number keeps its meaning for ever,
// because the other nodes may run another release.
const (
	methodPropose uint8 = 1  // asks the leader to propose a batch of commands
	methodAsk     uint8 = 2  // asks the leader for a proof that the sender is up to date
	methodConfirm uint8 = 3  // asks a voter whether the sender still leads in a term
	methodWall    uint8 = 4  // returns the node's wall clock
	methodStatus  uint8 = 5  // returns the node's report
	methodJoin    uint8 = 6  // asks the leader to add the sender, whose log is empty
	methodForm    uint8 = 7  // sends the first configuration of a new cluster
	methodApplied uint8 = 8  // returns once the node has applied an index
	methodChange  uint8 = 9  // asks the leader to change the membership
	methodKeys    uint8 = 10 // carries out a step of a cluster key rotation
	methodDrain   uint8 = 11 // asks a node to drain and exit
	methodVote    uint8 = 13 // tells a node whether it may be a voter
	methodDamaged uint8 = 14 // reports that the sender stops because its data is damaged
	methodQuery   uint8 = 15 // asks the program that runs the node a question (Config.OnQuery)
	methodStopped uint8 = 16 // tells the leader that the sender's process serves no more reads
	methodVitals  uint8 = 17 // asks a member to measure its disk and CPU, or its links
	methodEcho    uint8 = 18 // returns the request, to measure a link
	methodLinks   uint8 = 19 // asks a follower to connect to other followers
)

// The first byte of every response.
const (
	responseOK        byte = 0
	responseNotLeader byte = 1 // the request was not executed, usually because this node does not lead
	responseRejected  byte = 2 // the rest is the reason, as text
	responseUnknown   byte = 3 // a proposal's outcome is unknown
)

// rejectedError is the response of a node that rejected a request.
type rejectedError struct{ node, reason string }

func (e *rejectedError) Error() string { return e.node + " refused: " + e.reason }

var errMalformed = errors.New("malformed message")

// checkResponse returns a response without its first byte. That byte is the result of the
// request, and checkResponse converts it to an error.
func checkResponse(id string, response []byte, err error) ([]byte, error) {
	if err != nil {
		if errors.Is(err, wire.ErrNotSent) {
			return nil, fmt.Errorf("%w: %w", errNotExecuted, err)
		}
		return nil, err
	}
	if len(response) == 0 {
		return nil, errMalformed
	}
	switch response[0] {
	case responseOK:
		return response[1:], nil
	case responseNotLeader:
		return nil, errNotExecuted
	case responseRejected:
		return nil, &rejectedError{node: id, reason: string(response[1:])}
	default:
		return nil, errAttemptUnknown
	}
}

// serve responds to a request from another node, whose id comes from its certificate.
func (n *Node) serve(ctx context.Context, from string, method uint8, body []byte) []byte {
	response, err := n.dispatch(ctx, from, method, body)
	switch {
	case err == nil:
		return append([]byte{responseOK}, response...)
	case errors.Is(err, errNotExecuted):
		return []byte{responseNotLeader}
	case errors.Is(err, errAttemptUnknown):
		return []byte{responseUnknown}
	default:
		return append([]byte{responseRejected}, err.Error()...)
	}
}

func (n *Node) dispatch(ctx context.Context, from string, method uint8, body []byte) ([]byte, error) {
	switch method {
	case methodPropose:
		return n.serveForwarded(ctx, body)
	case methodAsk:
		q, err := decodeAsk(body)
		if err != nil {
			return nil, err
		}
		a, err := n.serveAsk(ctx, from, q)
		if err != nil {
			return nil, err
		}
		return a.encode(), nil
	case methodConfirm:
		if len(body) < 8 {
			return nil, errMalformed
		}
		if n.freshness.serveConfirm(binary.BigEndian.Uint64(body), string(body[8:])) {
			return []byte{1}, nil
		}
		return []byte{0}, nil
	case methodWall:
		return binary.BigEndian.AppendUint64(nil, uint64(n.cfg.Wall().UnixMilli())), nil
	case methodStatus:
		if bytes.Equal(body, askWrite) {
			n.testWrite()
		}
		return json.Marshal(n.report())
	case methodJoin:
		return n.membership.serveJoin(ctx, from, body)
	case methodForm:
		return nil, n.formation.serveForm(from, body)
	case methodKeys:
		return n.keys.serveKeys(ctx, from, body)
	case methodApplied:
		return nil, n.serveApplied(ctx, body)
	case methodChange:
		return n.membership.serveChange(ctx, body)
	case methodDrain:
		return nil, n.membership.serveDrain()
	case methodVote:
		return nil, n.serveVote(body)
	case methodDamaged:
		return nil, n.membership.serveDamaged(from)
	case methodStopped:
		return nil, n.serveStopped(from, body)
	case methodEcho:
		return body, nil
	case methodLinks:
		return n.checkups.serveLinks(ctx, body)
	case methodVitals:
		return n.checkups.serveVitals(ctx, from, body)
	case methodQuery:
		topic, question, err := decodeQuery(body)
		if err != nil {
			return nil, err
		}
		return n.respondToQuery(ctx, topic, question)
	default:
		return nil, unknownMethod(method)
	}
}

// unknownMethod returns the error for a method that this release does not have. Never change
// its text: Query recognizes members of earlier releases by it.
func unknownMethod(method uint8) error { return fmt.Errorf("unknown method %d", method) }

func (fr *freshness) callWall(ctx context.Context, id string) (int64, error) {
	b, err := fr.call(ctx, id, methodWall, nil)
	if err != nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, errMalformed
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

func decodeReport(b []byte, id string) (report, error) {
	var r report
	if err := json.Unmarshal(b, &r); err != nil {
		return report{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	if r.ID != id {
		return report{}, fmt.Errorf("%w: %q responded in place of %s", errMalformed, r.ID, id)
	}
	return r, nil
}

// encodeResults encodes the number of results as a uvarint, then a response byte for each.
// A responseOK is followed by the index, the length of the reply (both uvarints) and the
// reply.
func encodeResults(results []commandResult) []byte {
	size := binary.MaxVarintLen32
	for _, a := range results {
		size += 2 + 2*binary.MaxVarintLen64 + len(a.reply)
	}
	b := binary.AppendUvarint(make([]byte, 0, size), uint64(len(results)))
	for _, a := range results {
		switch {
		case a.err == nil:
			b = append(b, responseOK)
			b = binary.AppendUvarint(b, a.index)
			b = binary.AppendUvarint(b, uint64(len(a.reply)))
			b = append(b, a.reply...)
		case errors.Is(a.err, errNotExecuted):
			b = append(b, responseNotLeader)
		default:
			b = append(b, responseUnknown)
		}
	}
	return b
}

func decodeResults(b []byte) ([]commandResult, error) {
	count, n := binary.Uvarint(b)
	if n <= 0 || count > uint64(len(b)-n) {
		return nil, errMalformed
	}
	b = b[n:]
	results := make([]commandResult, count)
	for i := range results {
		if len(b) == 0 {
			return nil, errMalformed
		}
		kind := b[0]
		b = b[1:]
		switch kind {
		case responseOK:
			index, n := binary.Uvarint(b)
			if n <= 0 {
				return nil, errMalformed
			}
			b = b[n:]
			size, n := binary.Uvarint(b)
			if n <= 0 || size > uint64(len(b)-n) {
				return nil, errMalformed
			}
			end := n + int(size)
			results[i] = commandResult{index: index, reply: b[n:end:end]}
			b = b[end:]
		case responseNotLeader:
			results[i].err = errNotExecuted
		case responseUnknown:
			results[i].err = errAttemptUnknown
		default:
			return nil, errMalformed
		}
	}
	if len(b) != 0 {
		return nil, errMalformed
	}
	return results, nil
}
