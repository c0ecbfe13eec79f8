package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// sim is a cluster of Nodes. They are connected by a network in memory and run in fake
// time.
type sim struct {
	t         *testing.T
	net       *simnet.Network
	ids       []string
	nodes     map[string]*simNode
	configure func(*Config)
	request   int
	peers     *memPeers // the live nodes that gossip reports to every node
}

type simNode struct {
	id      string
	stores  *raft.InmemStore
	disk    *disk
	dir     string
	offset  time.Duration // how far the node's wall clock is ahead
	node    *Node         // nil while the node is down
	machine *testMachine
}

// simulate starts a cluster of the given size, waits until it has a leader, and runs the
// test.
func simulate(t *testing.T, size int, configure func(*Config), test func(s *sim)) {
	t.Helper()
	bubble(t, size, configure, func(s *sim) {
		s.startAll()
		s.leader()
		test(s)
	})
}

// bubble creates the nodes and runs the test, which must start them.
func bubble(t *testing.T, size int, configure func(*Config), test func(s *sim)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newSim(t, size, configure)
		defer s.close()
		test(s)
	})
}

func newSim(t *testing.T, size int, configure func(*Config)) *sim {
	s := &sim{t: t, net: simnet.New(), nodes: make(map[string]*simNode), configure: configure, peers: new(memPeers)}
	for i := range size {
		s.add(fmt.Sprintf("n%d", i+1))
	}
	return s
}

func (s *sim) add(id string) *simNode {
	one := &simNode{id: id, stores: raft.NewInmemStore(), disk: new(disk), dir: s.t.TempDir()}
	s.ids = append(s.ids, id)
	s.nodes[id] = one
	s.peers.meet(id)
	return one
}

func (s *sim) config(one *simNode) Config {
	c := Config{
		NodeID: one.id, DataDir: one.dir, BootstrapExpect: len(s.ids),
		Network: s.net.Node(one.id), Peers: s.peers,
		Logs: one.stores, Stable: one.stores,
		Wall: func() time.Time { return time.Now().Add(one.offset) },
	}
	if os.Getenv("HOLDFAST_TEST_LOG") != "" {
		c.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", one.id)
	}
	if s.configure != nil {
		s.configure(&c)
	}
	return c
}

func (s *sim) start(id string) *Node {
	s.t.Helper()
	one := s.nodes[id]
	one.machine = openTestMachine(one.disk)
	n, err := Open(s.config(one), one.machine)
	if err != nil {
		s.t.Fatalf("open %s: %v", id, err)
	}
	one.node = n
	return n
}

func (s *sim) startAll() {
	for _, id := range s.ids {
		s.start(id)
	}
}

// kill stops a node like kill -9: changes that its state machine has not written to disk
// are lost.
func (s *sim) kill(id string) {
	one := s.nodes[id]
	if one.node == nil {
		return
	}
	n := one.node
	one.node = nil
	if err := n.Close(); err != nil {
		s.t.Errorf("close %s: %v", id, err)
	}
}

func (s *sim) wipe(id string) {
	one := s.nodes[id]
	one.stores, one.disk, one.dir = raft.NewInmemStore(), new(disk), s.t.TempDir()
}

func (s *sim) close() {
	s.net.HealAll()
	for _, id := range s.ids {
		s.kill(id)
	}
	// Wait until the library's own goroutines have ended.
	time.Sleep(5 * time.Second)
	synctest.Wait()
}

func (s *sim) eventually(limit time.Duration, what string, ok func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(limit); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("not within %s: %s", limit, what)
		}
	}
}

// leader waits until a node other than the given ones leads, and returns it.
func (s *sim) leader(but ...string) *simNode {
	s.t.Helper()
	var found *simNode
	s.eventually(20*time.Second, "a leader", func() bool {
		for _, id := range s.ids {
			one := s.nodes[id]
			if one.node != nil && !slices.Contains(but, id) && one.node.Leading() {
				found = one
				return true
			}
		}
		return false
	})
	return found
}

func (s *sim) others(id string) []*simNode {
	var rest []*simNode
	for _, other := range s.ids {
		if other != id && s.nodes[other].node != nil {
			rest = append(rest, s.nodes[other])
		}
	}
	return rest
}

// set proposes a new value for a key through one node. Each call has its own request id,
// which stays the same when the proposal is repeated.
func (s *sim) set(one *simNode, key, value string, limit time.Duration) (uint64, error) {
	s.request++
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	reply, index, err := one.node.Propose(ctx, fmt.Appendf(nil, "r%d set %s %s", s.request, key, value))
	if err == nil && string(reply) != "ok "+value {
		s.t.Errorf("reply to %s=%s is %q", key, value, reply)
	}
	return index, err
}

func (s *sim) mustSet(one *simNode, key, value string) uint64 {
	s.t.Helper()
	index, err := s.set(one, key, value, 10*time.Second)
	if err != nil {
		s.t.Fatalf("set %s=%s through %s: %v", key, value, one.id, err)
	}
	return index
}

func (s *sim) read(one *simNode, key string, atLeast uint64, strong bool, limit time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if _, err := one.node.Read(ctx, atLeast, strong); err != nil {
		return "", err
	}
	return one.machine.get(key), nil
}

func (s *sim) mustRead(one *simNode, key, want string, atLeast uint64, strong bool) {
	s.t.Helper()
	got, err := s.read(one, key, atLeast, strong, 5*time.Second)
	if err != nil || got != want {
		s.t.Errorf("read %s on %s: %q, %v; want %q", key, one.id, got, err, want)
	}
}

// isolate cuts a node off from all others, in both directions.
func (s *sim) isolate(id string) {
	for _, other := range s.ids {
		if other != id {
			s.net.Cut(id, other)
		}
	}
}

// mustStop waits until a node stops by itself, and checks the reason.
func (s *sim) mustStop(one *simNode, reason error) {
	s.t.Helper()
	select {
	case <-one.node.Done():
	case <-time.After(30 * time.Second):
		s.t.Fatalf("%s goes on", one.id)
	}
	if !errors.Is(one.node.Err(), reason) {
		s.t.Errorf("%s stopped because of %v, want %v", one.id, one.node.Err(), reason)
	}
}

// converge waits until all running nodes have the same state. It then checks that every
// request took effect once.
func (s *sim) converge() {
	s.t.Helper()
	s.eventually(30*time.Second, "equal states", func() bool {
		var first *testState
		for _, id := range s.ids {
			one := s.nodes[id]
			if one.node == nil {
				continue
			}
			state := one.machine.snapshot()
			if first == nil {
				first = state
			}
			if state.HashIndex != first.HashIndex || state.Hash != first.Hash {
				return false
			}
		}
		return true
	})
	for _, id := range s.ids {
		one := s.nodes[id]
		if one.node == nil {
			continue
		}
		for request, times := range one.machine.snapshot().Times {
			if times != 1 {
				s.t.Errorf("%s: request %s took effect %d times", id, request, times)
			}
		}
	}
}

// memPeers is a fake of gossip that reports the same live nodes to every node.
type memPeers struct {
	mu  sync.Mutex
	ids []string
}

func (p *memPeers) Members() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.ids)
}

// lose removes a node from the live nodes.
func (p *memPeers) lose(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ids = slices.DeleteFunc(slices.Clone(p.ids), func(other string) bool { return other == id })
}

func (p *memPeers) meet(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ids = append(slices.Clone(p.ids), id)
}

func (p *memPeers) TriedAll() bool                   { return true }
func (p *memPeers) Unreached() map[string]string     { return nil }
func (p *memPeers) SetKeys([][32]byte) error         { return nil }
func (p *memPeers) Changed() <-chan struct{}         { return nil }
func (p *memPeers) Address(string) (string, bool)    { return "", false }
func (p *memPeers) Addresses(string) []string        { return nil }
func (p *memPeers) Duplicates() map[string][2]string { return nil }
func (p *memPeers) Leave(context.Context)            {}
func (p *memPeers) Close() error                     { return nil }

func closeAll(t *testing.T, nodes []*Node) {
	t.Helper()
	for _, n := range nodes {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}

func propose(t *testing.T, n *Node, command string) uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	_, index, err := n.Propose(ctx, []byte(command))
	if err != nil {
		t.Fatalf("propose %q: %v", command, err)
	}
	return index
}

func mustRead(t *testing.T, path string) []byte {
	t.Helper()
	return must.Get(os.ReadFile(path))(t)
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
