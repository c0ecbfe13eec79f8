// Package peers lets members ask each other questions, such as which backups they have. Except for Approve and Audit, questions need
// no leader and change nothing that is replicated.
//
// Topics and their JSON are a protocol between releases: never rename a topic or a field, or change its meaning.
package peers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/session"
)

// Topic is the subject of a question.
type Topic string

// All topics, with their requests and responses.
const (
	Archives    Topic = "archives"     // nothing; returns operator.ArchivingNode with its archives
	Archive     Topic = "archive"      // the name of an archive; returns operator.ArchiveContents
	ArchivePart Topic = "archive-part" // the name of an archive and an offset; returns the size of the file and some of its bytes
	ArchiveNow  Topic = "archive-now"  // nothing; returns nothing, once an archive has begun
	Keys        Topic = "keys"         // nothing; returns []operator.ListedKey, the keys in the keys file
	RedisPort   Topic = "redis-port"   // the Redis port of the node that asks; returns that of the member
	Figures     Topic = "figures"      // nothing; returns []figures.Point, the oldest first, or nothing without a console
	Approve     Topic = "approve"      // an operator's request that has no audit entry yet; returns nothing if its key is good
	Audit       Topic = "audit"        // the same request; returns nothing, once its audit entry is committed
)

// Nothing is a question or a response without content. Its only value is nil.
type Nothing *struct{}

// reply is the response to a question. It contains either a value or an error for the client that has caused the question.
type reply struct {
	Value  json.RawMessage `json:"value,omitempty"`
	Code   session.Code    `json:"code,omitempty"`
	Detail string          `json:"detail,omitempty"`
}

// Mux passes each question to the handler of its topic. The zero value has no handlers.
type Mux struct {
	handlers map[Topic]func(ctx context.Context, body []byte) (any, error)
	sealed   bool
}

// Handle registers the handler of a topic. If it returns a *session.Error, Ask returns the same error. Any other error counts as
// no response.
func Handle[Q, A any](m *Mux, topic Topic, handler func(context.Context, Q) (A, error)) {
	if m.sealed || m.handlers[topic] != nil {
		panic("peers: topic " + topic + " is registered twice, or after Seal")
	}
	if m.handlers == nil {
		m.handlers = make(map[Topic]func(context.Context, []byte) (any, error))
	}
	m.handlers[topic] = func(ctx context.Context, body []byte) (any, error) {
		var question Q
		if err := json.Unmarshal(body, &question); err != nil {
			return nil, err
		}
		return handler(ctx, question)
	}
}

// Seal ends the registration and returns the function for cluster.Config.OnQuery. Members may ask as soon as the cluster port is
// open, so a handler must not use parts of a node that are opened later.
func (m *Mux) Seal() func(ctx context.Context, topic string, body []byte) ([]byte, error) {
	m.sealed = true
	return m.respond
}

func (m *Mux) respond(ctx context.Context, topic string, body []byte) ([]byte, error) {
	handler, ok := m.handlers[Topic(topic)]
	if !ok {
		return nil, fmt.Errorf("unknown topic %q", topic)
	}
	value, err := handler(ctx, body)
	if known, ok := errors.AsType[*session.Error](err); ok {
		return json.Marshal(reply{Code: known.Code, Detail: known.Detail})
	}
	if err != nil {
		return nil, err
	}
	raw, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return json.Marshal(reply{Value: raw})
}

// Cluster delivers questions. *cluster.Node implements it.
type Cluster interface {
	MemberIDs() []string
	Query(ctx context.Context, member, topic string, body []byte) ([]byte, error)
}

// errSilent is the error of Ask if a member has not responded. Its text follows the member's id.
var errSilent = errors.New("does not respond")

// Ask asks a member a question and decodes the response.
func Ask[T any](ctx context.Context, c Cluster, member string, topic Topic, question any) (response T, err error) {
	body, err := json.Marshal(question)
	if err != nil {
		return response, err
	}
	raw, err := c.Query(ctx, member, string(topic), body)
	switch {
	case errors.Is(err, context.Canceled):
		return response, err
	case errors.Is(err, cluster.ErrUnknownMember):
		return response, session.ErrNotFound.With("the cluster has no member %q", member)
	case err != nil:
		return response, errSilent
	}
	var r reply
	if err := json.Unmarshal(raw, &r); err != nil {
		return response, fmt.Errorf("decode the response of %s: %w", member, err)
	}
	if r.Code != "" {
		return response, &session.Error{Code: r.Code, Detail: r.Detail}
	}
	if err := json.Unmarshal(r.Value, &response); err != nil {
		return response, fmt.Errorf("decode the response of %s: %w", member, err)
	}
	return response, nil
}

// Response is the result of Ask for one member.
type Response[T any] struct {
	Member string
	Value  T
	Err    error
}

// AskAll asks all members at once, including this node.
func AskAll[T any](ctx context.Context, c Cluster, topic Topic) []Response[T] {
	members := c.MemberIDs()
	responses := make([]Response[T], len(members))
	var asking sync.WaitGroup
	for i, member := range members {
		asking.Go(func() {
			value, err := Ask[T](ctx, c, member, topic, nil)
			responses[i] = Response[T]{member, value, err}
		})
	}
	asking.Wait()
	return responses
}

// ForClient returns the error of Ask for a client: silent if the member does not respond, and otherwise err.
func ForClient(err, silent error) error {
	if errors.Is(err, errSilent) {
		return silent
	}
	return err
}
