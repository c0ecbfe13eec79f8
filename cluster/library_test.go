package cluster

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// slowNodes is the greatest RaftMultiplier that these tests use.
const slowNodes = 5

// herd is a cluster in which tests cause faults that the Raft library does not handle. Its
// nodes are either Raft nodes of the library alone, or complete Nodes with the workarounds.
// Each test runs on both kinds. Once the library alone passes a test, the workaround is no
// longer needed.
type herd struct {
	t    *testing.T
	net  *simnet.Network
	ids  []string
	raft func(id string) *raft.Raft
	// The function "entry" encodes a log entry that the nodes can apply. The function
	// "applied" reports whether a node has applied the entry with this name.
	entry   func(name string) []byte
	applied func(id, name string) bool
	away    []string // the ids of the isolated nodes
}

// onBoth runs a test twice: with a cluster that runs only the library, and with a cluster
// of Nodes. The given function causes a fault and reports whether the cluster recovers from
// it. It must return false for the library and true for the Nodes.
func onBoth(t *testing.T, size int, configure func(*Config), mended func(h *herd) bool) {
	for _, c := range []struct {
		name string
		run  func(*testing.T, int, func(*Config), func(*herd))
		want bool
	}{
		{"the library alone", runBare, false},
		{"with its guards", runGuarded, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.run(t, size, configure, func(h *herd) {
				if got := mended(h); got != c.want {
					t.Errorf("the cluster got over the fault: %v, want %v", got, c.want)
				}
			})
		})
	}
}

func runGuarded(t *testing.T, size int, configure func(*Config), test func(*herd)) {
	simulate(t, size, configure, func(s *sim) {
		test(&herd{
			t: t, net: s.net, ids: s.ids,
			raft: func(id string) *raft.Raft { return s.nodes[id].node.raft.Load() },
			entry: func(name string) []byte {
				return raftstore.EncodeBatch(0, [][]byte{fmt.Appendf(nil, "%s set %s x", name, name)})
			},
			applied: func(id, name string) bool { return s.nodes[id].machine.get(name) != "" },
		})
	})
}

func runBare(t *testing.T, size int, configure func(*Config), test func(*herd)) {
	synctest.Test(t, func(t *testing.T) {
		h := &herd{t: t, net: simnet.New(), entry: func(name string) []byte { return []byte(name) }}
		for i := range size {
			h.ids = append(h.ids, fmt.Sprintf("n%d", i+1))
		}
		nodes := make(map[string]*bareNode)
		for _, id := range h.ids {
			stores := raft.NewInmemStore()
			c := Config{NodeID: id, Logs: stores, Stable: stores}
			configure(&c)
			nodes[id] = startBare(t, h.net, c, bareTransport, nil, h.ids...)
		}
		defer func() {
			h.net.HealAll()
			for _, id := range h.ids {
				nodes[id].close()
			}
			time.Sleep(time.Minute) // wait until the library's own goroutines have ended
			synctest.Wait()
		}()
		h.raft = func(id string) *raft.Raft { return nodes[id].raft }
		h.applied = func(id, name string) bool { return nodes[id].fsm.has(name) }
		test(h)
	})
}

// leader waits up to the given time for a leader other than the given nodes. It returns the
// id of the leader, or an empty string if there is none.
func (h *herd) leader(limit time.Duration, but ...string) string {
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		for _, id := range h.ids {
			if !slices.Contains(but, id) && h.raft(id).State() == raft.Leader {
				return id
			}
		}
	}
	return ""
}

func (h *herd) isolate(id string) {
	h.net.Isolate(id)
	h.away = append(h.away, id)
}

// rejoin connects an isolated node with all nodes that are not isolated.
func (h *herd) rejoin(id string) {
	for _, other := range h.connected() {
		h.net.Heal(id, other)
	}
	h.away = slices.DeleteFunc(h.away, func(other string) bool { return other == id })
}

func (h *herd) connected() []string {
	return slices.DeleteFunc(slices.Clone(h.ids), func(id string) bool { return slices.Contains(h.away, id) })
}

// apply commits an entry through the leader with the given id.
func (h *herd) apply(id, name string) {
	h.t.Helper()
	if err := h.raft(id).Apply(h.entry(name), 0).Error(); err != nil {
		h.t.Fatalf("apply %s on %s: %v", name, id, err)
	}
}

// follows waits up to the given time until a node has applied an entry, and reports whether
// it has.
func (h *herd) follows(id, name string, limit time.Duration) bool {
	for deadline := time.Now().Add(limit); !h.applied(id, name); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// transfer hands the leadership from one node to another. It then waits until the calls of
// the old leader have timed out. Otherwise an append or a snapshot that the old leader has
// already begun to send could arrive later.
func (h *herd) transfer(from, to string) {
	h.t.Helper()
	must.Do(h.t, h.raft(from).LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error())
	if now := h.leader(10*time.Second, append(h.away, from)...); now != to {
		h.t.Fatalf("%q leads, want %s", now, to)
	}
	time.Sleep(2 * slowNodes * raftnet.CallTimeout)
}

// bareNode is a Raft node of the library alone. Only its connections are those of a Node.
type bareNode struct {
	raft      *raft.Raft
	fsm       *bareFSM
	transport raft.Transport
	stream    *raftnet.Connections
}

// transportOf creates the transport under test.
type transportOf func(*raftnet.Connections) raft.Transport

// bareTransport creates the library's own transport. It does not pipeline appends, because
// a follower that rejects a pipelined append gets no entries until the next election.
func bareTransport(s *raftnet.Connections) raft.Transport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: s, MaxPool: 3, Timeout: raftnet.CallTimeout, MaxRPCsInFlight: 1,
		Logger: newRaftLogger(Config{}.withDefaults().Logger), MsgpackUseNewTimeFormat: true,
	})
}

// startBare starts a bareNode in a cluster of the given voters. It has the same Raft
// configuration as a Node with the given Config.
func startBare(t *testing.T, n *simnet.Network, c Config, transport transportOf, notices chan<- bool, voters ...string) *bareNode {
	t.Helper()
	if c.Logs == nil {
		stores := raft.NewInmemStore()
		c.Logs, c.Stable = stores, stores
	}
	s := must.Get(raftnet.Listen(c.NodeID, n.Node(c.NodeID), func() uint64 { return 0 }, nil))(t)
	b := &bareNode{fsm: new(bareFSM), transport: transport(s), stream: s}
	config, snapshots := c.withDefaults().raftConfig(notices), raft.NewInmemSnapshotStore()
	must.Do(t, raft.BootstrapCluster(config, c.Logs, c.Stable, snapshots, b.transport, bootstrapConfiguration(voters)))
	b.raft = must.Get(raft.NewRaft(config, b.fsm, c.Logs, c.Stable, snapshots, b.transport))(t)
	if g, ok := b.transport.(*raftnet.Transport); ok {
		g.SetRaft(b.raft)
	}
	return b
}

func (b *bareNode) close() {
	_ = b.transport.(raft.WithClose).Close()
	_ = b.raft.Shutdown().Error()
	b.stream.Wait()
}

// bareFSM is a state machine that remembers the entries that it has applied.
type bareFSM struct {
	mu   sync.Mutex
	seen []string
}

func (f *bareFSM) has(name string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.seen, name)
}

func (f *bareFSM) Apply(l *raft.Log) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seen = append(f.seen, string(l.Data))
	return nil
}

func (f *bareFSM) Snapshot() (raft.FSMSnapshot, error) { return emptySnapshot{}, nil }
func (f *bareFSM) Restore(archive io.ReadCloser) error { return archive.Close() }
