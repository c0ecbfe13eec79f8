package simulate

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// recordingMachine wraps a node's state machine and records its state hash after each applied entry.
type recordingMachine struct {
	*fsm.Machine
	node *node
	disk *tableDisk
}

func (w recordingMachine) Apply(index, term uint64, stamp int64, commands [][]byte, awaited bool) [][]byte {
	defer w.recordState()
	return w.Machine.Apply(index, term, stamp, commands, awaited)
}

func (w recordingMachine) Begin(index, term uint64, stamp int64, cluster uint64) {
	defer w.recordState()
	w.Machine.Begin(index, term, stamp, cluster)
}

// Import waits for a running flush while it holds a lock. If another goroutine waited for that lock, fake time would stand
// still, and a delayed flush would never end. So Import skips the simulated delays.
func (w recordingMachine) Import(archive io.Reader) error {
	defer w.recordState()
	defer w.disk.skipDelays()()
	w.node.world.archives.Add(1)
	return w.Machine.Import(archive)
}

func (w recordingMachine) recordState() {
	index, hash := w.Hash()
	if _, term, _ := w.Applied(); w.node.world.ledger.applied(w.node.number, index, term) {
		w.node.world.record.State(history.State{Node: w.node.number, Index: index, Hash: hash})
	}
}

// ledger records the term of every entry, all leaders, and the acknowledged writes of each term.
type ledger struct {
	mu          sync.Mutex
	terms       map[uint64]uint64 // by index
	last        map[uint8]uint64  // the last applied index, by node
	leaderships []leadership
	served      map[uint64]int // acknowledged writes, by term
}

// leadership is a leader that has applied the first entry of its term.
type leadership struct {
	node *node
	term uint64
	at   time.Duration
}

func newLedger() *ledger {
	return &ledger{terms: make(map[uint64]uint64), last: make(map[uint8]uint64), served: make(map[uint64]int)}
}

// applied records that a node has applied an entry. It returns false if the previous call for this node was about the same
// entry. A restarted node applies some entries a second time; for these, applied returns true, so that the node's states are
// compared again.
func (l *ledger) applied(number uint8, index, term uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last[number] == index {
		return false
	}
	l.last[number] = index
	if l.terms[index] == 0 {
		l.terms[index] = term
	}
	return true
}

// acknowledged records that a client's write was acknowledged.
func (l *ledger) acknowledged(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.served[l.terms[index]]++
}

// serving returns the latest leader in whose term a client's write was acknowledged.
func (l *ledger) serving() (last leadership) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.leaderships {
		if r.term > last.term && l.served[r.term] > 0 {
			last = r
		}
	}
	return last
}

func (l *ledger) leads(n *node, term uint64) {
	at := n.world.record.Now()
	n.world.record.Leadership(history.Leadership{Node: n.number, Term: term, At: at})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leaderships = append(l.leaderships, leadership{node: n, term: term, at: at})
}

func (l *ledger) all() []leadership {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.leaderships)
}
