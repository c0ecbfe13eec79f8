package released

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/features"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// node runs on an existing data directory. It has all parts of a server except the HTTP API.
type node struct {
	*service.Sessions
	features *features.All
	machine  *witness
	node     *cluster.Node
	table    *storage.Table
}

// witness wraps a state machine and records the state hash after each applied entry.
type witness struct {
	*fsm.Machine
	mu     sync.Mutex
	hashes map[uint64]uint64 // by index
}

func (w *witness) Apply(index, term uint64, stamp int64, commands [][]byte, awaited bool) [][]byte {
	defer w.see()
	return w.Machine.Apply(index, term, stamp, commands, awaited)
}

func (w *witness) Begin(index, term uint64, stamp int64, cluster uint64) {
	defer w.see()
	w.Machine.Begin(index, term, stamp, cluster)
}

func (w *witness) see() {
	w.mu.Lock()
	defer w.mu.Unlock()
	index, hash := w.Hash()
	w.hashes[index] = hash
}

func (w *witness) hash(index uint64) (hash uint64, applied bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	hash, applied = w.hashes[index]
	return hash, applied
}

// gossip is a fake membership list, which always contains all nodes.
type gossip []string

func (g gossip) Members() []string              { return slices.Clone(g) }
func (gossip) TriedAll() bool                   { return true }
func (gossip) SetKeys([][32]byte) error         { return nil }
func (gossip) Changed() <-chan struct{}         { return nil }
func (gossip) Address(string) (string, bool)    { return "", false }
func (gossip) Addresses(string) []string        { return nil }
func (gossip) Unreached() map[string]string     { return nil }
func (gossip) Duplicates() map[string][2]string { return nil }
func (gossip) Leave(context.Context)            {}
func (gossip) Close() error                     { return nil }

// onTheDay runs a test in fake time that begins at the given date.
func onTheDay(t *testing.T, day time.Time, f func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(day))
		f(t)
	})
}

// start starts the node with the given id, whose data directory is dir/id. The node is closed when the test ends.
func start(t *testing.T, dir, id string, network *simnet.Network, members gossip) *node {
	t.Helper()
	key, dir := filepath.Join(dir, "n1", "cluster.key"), filepath.Join(dir, id)
	must.Do(t, os.MkdirAll(dir, 0o700))
	n := new(node)
	t.Cleanup(func() {
		if err := n.close(); err != nil {
			t.Errorf("close %s: %v", id, err)
		}
		time.Sleep(5 * time.Second) // goroutines of hashicorp/raft end a little later
	})
	if err := n.open(dir, cluster.Config{
		NodeID: id, DataDir: dir, BootstrapExpect: len(members), KeyFile: key,
		Network: network.Node(id), Peers: members,
	}); err != nil {
		t.Fatalf("open %s: %v", id, err)
	}
	return n
}

func (n *node) open(dir string, c cluster.Config) (err error) {
	if n.table, err = storage.Open(filepath.Join(dir, "table.db"), storage.Options{}); err != nil {
		return err
	}
	machine, err := fsm.Open(n.table)
	if err != nil {
		return err
	}
	n.machine = &witness{Machine: machine, hashes: make(map[uint64]uint64)}
	if n.node, err = cluster.Open(c, n.machine); err != nil {
		return err
	}
	n.Sessions, err = service.Open(service.Config{
		Policy: session.DefaultPolicy(), LoginLifetime: time.Hour, Rand: rand.Reader,
		SealKeys: n.node.SealKeys,
		// The stored data has a pending FLUSHDB and revoke-all. A sweep would continue them, and change the counts.
		SweepInterval: 24 * time.Hour,
	}, n.node, machine)
	if err == nil {
		n.features = features.Open(features.Options{}, n.Sessions)
	}
	return err
}

// close closes everything that n.open has opened, in reverse order.
func (n *node) close() error {
	var faults []error
	if n.Sessions != nil {
		faults = append(faults, n.features.Close(), n.Sessions.Close())
	}
	if n.node != nil {
		faults = append(faults, n.node.Close())
	}
	if n.table != nil {
		faults = append(faults, n.table.Close())
	}
	return errors.Join(faults...)
}
