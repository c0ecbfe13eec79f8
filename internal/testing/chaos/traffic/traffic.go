package traffic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// Traffic holds all clients of one run. Several calls of Run may be in progress at the same time. Call Settle after all of
// them have returned.
type Traffic struct {
	transport Transport
	to        *history.Recorder
	seed      uint64

	n       atomic.Uint64 // the last number that was written into a session's data or into an item
	users   atomic.Uint32
	things  atomic.Uint32 // number of items
	onces   atomic.Uint32 // number of Idempotency-Keys
	clients atomic.Uint32

	// mu guards the fields below. It must not be held during a request: simulated time (testing/synctest) stands still while a
	// goroutine waits for a mutex.
	mu       sync.Mutex
	numbers  map[string]uint32 // numbers of the sessions, by public id
	last     uint32            // the greatest session number that was assigned
	sessions []*session
	items    []*item
}

// Load describes clients that all have the same profile.
type Load struct {
	Profile Profile
	Clients int
	// Rate is how many requests all these clients together send in a second, if the cluster is fast enough.
	Rate float64
	// Through lists the nodes that these clients use; empty means all. A client that waits for one node cannot test the
	// others, so a run should have separate clients for each node.
	Through []int
	// Timeout is how long a client waits for a response. The default of 10 s is longer than the nodes' own timeouts.
	Timeout time.Duration
}

// shortIdle is the idle timeout of sessions that should expire, and the time to live of such items. Nodes reject an idle
// timeout below twice their --touch-interval, so start the nodes with a short --touch-interval.
const shortIdle = 4 * time.Second

// New returns the clients of one run. The same seed leads to the same choices as long as the responses are the same.
func New(transport Transport, to *history.Recorder, seed uint64) *Traffic {
	return &Traffic{transport: transport, to: to, seed: seed, numbers: make(map[string]uint32)}
}

// groupSize is how many clients share a session, user or item.
const groupSize = 8

// Run sends requests until ctx ends. It returns when the last request has ended, at most load.Timeout later.
func (t *Traffic) Run(ctx context.Context, load Load) {
	if load.Timeout == 0 {
		load.Timeout = 10 * time.Second
	}
	var clients sync.WaitGroup
	var own *group
	for i := range load.Clients {
		if i%groupSize == 0 {
			own = new(group)
		}
		c := t.client(ctx, &load, own)
		clients.Go(func() {
			for !c.over() {
				plays[load.Profile](c)
			}
		})
	}
	clients.Wait()
}

const (
	settleClients = 16                     // number of clients that read everything once more at the end
	settlePause   = 100 * time.Millisecond // pause before a read is repeated
)

// Settle makes the final reads: every session and every item, with strong consistency, through every node. The caller must have
// stopped all writes. Settle repeats a read until the node responds. If the node has not responded when ctx ends, the error names it.
func (t *Traffic) Settle(ctx context.Context) error {
	t.to.Settle()
	load := Load{Timeout: 10 * time.Second}
	faults := make([]error, settleClients)
	var clients sync.WaitGroup
	for i := range settleClients {
		c := t.client(ctx, &load, nil)
		clients.Go(func() {
			for k := i; k < len(t.sessions) && faults[i] == nil; k += settleClients {
				if s := t.sessions[k]; !s.tokenLost {
					faults[i] = c.settle("session", s.number, func(node int) Response { return c.read(node, s, strong) })
				}
			}
			for k := i; k < len(t.items) && faults[i] == nil; k += settleClients {
				one := t.items[k]
				faults[i] = c.settle("item", one.number, func(node int) Response {
					return c.about(node, one, Request{Kind: history.Get, Strong: true}, 0)
				})
			}
		})
	}
	clients.Wait()
	return errors.Join(faults...)
}

// settle reads one session or item through every node.
func (c *client) settle(what string, number uint32, read func(node int) Response) error {
	for node := range c.transport.Nodes() {
		for {
			a := read(node)
			if a.Outcome == history.OK || a.Outcome == history.Dead {
				break
			}
			if !c.wait(settlePause) {
				return fmt.Errorf("final reads: node %d did not answer for %s %d: %v %s", node, what, number, a.Outcome, a.Detail)
			}
		}
	}
	return nil
}

// session holds what a client must know to use one session.
type session struct {
	number, user uint32
	token        string
	level        uint64 // how often the token has stepped up
	// noResponse is set if a request with the token got no response and may still reach a node. The token must then not be
	// rotated: the cluster would treat a late request with the old token as a theft, and end the session.
	noResponse atomic.Bool
	tokenLost  bool // a rotation of the token got no response, so the current token is unknown
}

// Number returns the number by which the history identifies the session with the given public id. An empty id always gets
// a new number.
func (t *Traffic) Number(id string) uint32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lookUp(id)
}

func (t *Traffic) lookUp(id string) uint32 {
	if known := t.numbers[id]; known != 0 {
		return known
	}
	t.last++
	if id != "" {
		t.numbers[id] = t.last
	}
	return t.last
}

// found returns the numbers of listed sessions. A list can contain a session before its create request returns. Such a
// session gets its number here.
func (t *Traffic) found(ids []string) []uint32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	numbers := make([]uint32, 0, len(ids))
	for _, id := range ids {
		numbers = append(numbers, t.lookUp(id))
	}
	slices.Sort(numbers)
	return numbers
}

func (t *Traffic) keep(s *session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sessions = append(t.sessions, s)
}
