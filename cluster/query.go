package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Limits of Query.
const (
	MaxQueryBytes = 1 << 20          // of a question and of a response
	maxQueryTime  = 10 * time.Minute // if the caller's context has no earlier deadline
	maxTopicBytes = 64
)

// query implements Node.Query.
func (n *Node) query(ctx context.Context, member, topic string, body []byte) ([]byte, error) {
	switch {
	case len(topic) > maxTopicBytes:
		return nil, fmt.Errorf("the topic has %d bytes, more than %d", len(topic), maxTopicBytes)
	case len(body) > MaxQueryBytes:
		return nil, fmt.Errorf("the question has %d bytes, more than %d", len(body), MaxQueryBytes)
	case member != n.cfg.NodeID && !n.configured(member):
		return nil, fmt.Errorf("%w: %q", ErrUnknownMember, member)
	}
	ctx, cancel := context.WithTimeout(ctx, maxQueryTime)
	defer cancel()
	if member == n.cfg.NodeID {
		return n.respondToQuery(ctx, topic, body)
	}
	return n.call(ctx, member, methodQuery, encodeQuery(topic, body))
}

// memberIDs implements Node.MemberIDs.
func (n *Node) memberIDs() []string {
	ids := append(n.configuredIDs(), n.cfg.NodeID)
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (n *Node) respondToQuery(ctx context.Context, topic string, body []byte) ([]byte, error) {
	if n.cfg.OnQuery == nil {
		return nil, unknownMethod(methodQuery)
	}
	response, err := n.cfg.OnQuery(ctx, topic, body)
	if err == nil && len(response) > MaxQueryBytes {
		return nil, fmt.Errorf("the response has %d bytes, more than %d", len(response), MaxQueryBytes)
	}
	return response, err
}

// encodeQuery encodes the length of the topic as one byte, the topic and the question.
func encodeQuery(topic string, body []byte) []byte {
	b := make([]byte, 0, 1+len(topic)+len(body))
	return append(append(append(b, byte(len(topic))), topic...), body...)
}

func decodeQuery(b []byte) (topic string, body []byte, err error) {
	if len(b) == 0 || len(b) < 1+int(b[0]) {
		return "", nil, errMalformed
	}
	end := 1 + int(b[0])
	return string(b[1:end]), b[end:], nil
}
