package simulate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/session"
)

// maxStaleness is how long a node that is cut off may still serve reads. It is as short as possible, so that short faults
// exceed it.
const maxStaleness = time.Second

// world is a cluster in fake time with its network, disks and records.
type world struct {
	size   int
	dir    string // directory for the files of all nodes
	record *history.Recorder
	net    *simnet.Network
	gossip simnet.Gossip
	nodes  []*node
	ledger *ledger
	policy session.Policy

	maxStaleness time.Duration
	// Small values of snapshotBytes and trailing make nodes catch up from a snapshot after a fault.
	snapshotBytes int64
	trailing      int
	// rewrites is how many sessions one log entry may change. With 1, logging a user out everywhere needs several entries for
	// most users.
	rewrites uint64

	archives atomic.Int64 // snapshots that nodes received

	ending sync.WaitGroup // goroutines of killed processes and of the simulated service managers

	mu    sync.Mutex
	rng   *rand.Rand // for random events that must not affect the choice of faults
	dirs  int
	wrong []string // errors of the cluster
}

func newWorld(dir string, size int, rng *rand.Rand) *world {
	w := &world{
		size: size, dir: dir, net: simnet.New(), ledger: newLedger(), rng: rng,
		policy: session.Policy{
			IdleTimeout: time.Minute, AbsoluteTimeout: time.Hour, TouchInterval: 500 * time.Millisecond, Writable: []string{"n"},
		},
		maxStaleness: maxStaleness, snapshotBytes: 1 << 20, trailing: 10_000, rewrites: 256,
	}
	for i := range size {
		n := &node{id: fmt.Sprintf("n%d", i+1), number: uint8(i), world: w, diskFault: new(diskFault), starting: make(chan struct{}, 1)}
		n.logTail, n.log, n.dir = &logTail{node: n}, newLogDisk(n.diskFault), w.newDir(n.id)
		w.nodes = append(w.nodes, n)
		w.gossip = append(w.gossip, n.id)
	}
	w.record = history.NewRecorder(maxStaleness, w.gossip...)
	return w
}

// close ends all processes and waits for their goroutines.
func (w *world) close() {
	w.net.HealAll()
	for _, n := range w.nodes {
		n.diskFault.heal()
		n.resume()
		n.end()
	}
	w.ending.Wait()
	time.Sleep(5 * time.Second) // goroutines of hashicorp/raft end a little later
}

// fail records an error of the cluster.
func (w *world) fail(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wrong = append(w.wrong, fmt.Sprintf("%.3f ", w.record.Now().Seconds())+fmt.Sprintf(format, args...))
}

// newDir returns a new directory for a node.
func (w *world) newDir(id string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dirs++
	return filepath.Join(w.dir, fmt.Sprintf("%s-%d", id, w.dirs))
}

// newRandom returns a separate random source, so that its users do not affect the choice of faults.
func (w *world) newRandom() *rand.Rand {
	w.mu.Lock()
	defer w.mu.Unlock()
	return rand.New(rand.NewPCG(w.rng.Uint64(), 0))
}

func (w *world) within(limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), limit)
}

// leader returns the leader, or nil. A leader that was cut off may not know yet that it was replaced. If several nodes claim
// to lead, leader returns the one with the latest term.
func (w *world) leader() *node {
	var found *node
	latest := uint64(0)
	for _, n := range w.nodes {
		l := n.running()
		if l == nil || !l.node.Leading() {
			continue
		}
		if _, term, _ := l.machine.Applied(); found == nil || term > latest {
			found, latest = n, term
		}
	}
	return found
}

// await waits until the condition holds. It reports whether that happened within the time limit.
func (w *world) await(limit time.Duration, ok func() bool) bool {
	for deadline := time.Now().Add(limit); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// diskDir returns a directory on a RAM disk if there is one, because a real fsync would take longer than the rest of a
// failover. The simulated disks alone decide what survives a power cut.
func diskDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "holdfast-simulate-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
