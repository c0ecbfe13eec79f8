package simulate

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/features"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// node is one machine of the cluster. It has everything that outlives the processes on it, such as the disk.
type node struct {
	id        string
	number    uint8 // from 0
	world     *world
	diskFault *diskFault
	logTail   *logTail
	offset    atomic.Int64 // offset of the node's wall clock in nanoseconds
	skewed    atomic.Int64 // how often the node read its wall clock while the clock was wrong
	// paused is set while the process is paused. The channel is closed when the process continues.
	paused atomic.Pointer[chan struct{}]

	starting chan struct{} // holds a value while a process is being started

	mu           sync.Mutex
	noRestart    bool // do not restart the node automatically
	endedForGood bool // never start the node again
	log          *logDisk
	dir          string
	process      *process // the running process, or nil
	last         *process // the running process, or the last one that ran
}

// process is one process from its start to its end. It contains the parts of the server below the HTTP API.
type process struct {
	disk     *tableDisk
	table    *storage.Table
	machine  *fsm.Machine
	node     *cluster.Node
	sessions *service.Sessions
	features *features.All

	requests atomic.Int64 // in progress

	gone  chan struct{} // closed when the process is killed or stopped; from then on, clients get no response from it
	ended chan struct{} // closed when all goroutines have ended
}

// tableOptions returns options for a small memory map. With the default, 5 nodes would map 64 GiB.
func (n *node) tableOptions(d *tableDisk) storage.Options {
	return storage.Options{
		InitialMmapSize: 8 << 20, Logger: n.logTail.logger().With("component", "storage"), Step: d.step,
		Scattered: format.ScatteredKey, BufferBytes: 4 << 10,
		OnError: func(err error) {
			if !errors.Is(err, errPowerCut) {
				n.world.fail("%s: the table failed: %v", n.id, err)
			}
		},
	}
}

// start starts a process on this node. It does nothing if a process is already running. The goroutines of a killed process
// end some time after the kill, so start waits for them first.
func (n *node) start() {
	n.starting <- struct{}{}
	defer func() { <-n.starting }()
	n.mu.Lock()
	before, dir, log, up := n.last, n.dir, n.log, n.process != nil
	n.noRestart = false
	over := n.endedForGood
	n.mu.Unlock()
	if up || over {
		return
	}
	if before != nil {
		<-before.ended
	}
	l := &process{disk: newTableDisk(n.diskFault), gone: make(chan struct{}), ended: make(chan struct{})}
	if err := l.open(n, dir, log); err != nil {
		n.world.fail("start %s: %v", n.id, errors.Join(err, l.close()))
		return
	}
	n.logTail.add("started")
	n.mu.Lock()
	defer n.mu.Unlock()
	n.process, n.last = l, l
	n.world.ending.Go(func() { n.watch(l) })
}

// preventRestart prevents the automatic restart of a node that ends by itself.
func (n *node) preventRestart() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.noRestart = true
}

// end kills the node permanently, even if it is being started.
func (n *node) end() {
	n.mu.Lock()
	n.endedForGood, n.noRestart = true, true
	n.mu.Unlock()
	n.starting <- struct{}{}
	defer func() { <-n.starting }()
	n.kill()
}

// restartPause is the delay before the simulated service manager restarts a process.
const restartPause = 500 * time.Millisecond

// watch simulates the service manager for one process: it restarts a node that has ended by itself. The run fails, unless
// the node ended because it was removed from the cluster or had a disk error.
func (n *node) watch(l *process) {
	select {
	case <-l.gone:
		return
	case <-l.node.Done():
	}
	reason := l.node.Err()
	n.logTail.add("ended by itself: " + reason.Error())
	removed := errors.Is(reason, cluster.ErrRemoved)
	if !removed && !errors.Is(reason, cluster.ErrDisk) {
		n.world.fail("%s took itself out of service: %v", n.id, reason)
	}
	n.kill()
	time.Sleep(restartPause)
	n.mu.Lock()
	settled := n.noRestart || n.last != l // the node was already restarted, or a fault will restart it
	n.mu.Unlock()
	if settled {
		return
	}
	if removed {
		n.wipe()
	}
	n.start()
}

func (l *process) open(n *node, dir string, log *logDisk) (err error) {
	if err = os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if l.table, err = storage.Open(filepath.Join(dir, "table.db"), n.tableOptions(l.disk)); err != nil {
		return err
	}
	if l.machine, err = fsm.Open(l.table); err != nil {
		return err
	}
	w := n.world
	l.machine.Limits.Rewrites = w.rewrites
	l.node, err = cluster.Open(cluster.Config{
		NodeID: n.id, DataDir: dir, BootstrapExpect: w.size, Network: w.net.Node(n.id), Peers: w.gossip,
		Logs: log, Stable: log, Wall: n.wall, Logger: n.logTail.logger(), MaxStaleness: w.maxStaleness,
		SnapshotBytes: w.snapshotBytes, TrailingEntries: w.trailing, SyncDisk: func() { n.diskFault.sync(l.disk.dead) },
	}, recordingMachine{Machine: l.machine, node: n, disk: l.disk})
	if err != nil {
		return err
	}
	l.sessions, err = service.Open(service.Config{
		Policy: w.policy, LoginLifetime: time.Hour, LogoutKept: time.Hour, Rand: rand.Reader, Logger: n.logTail.logger().With("component", "sessions"),
		SealKeys: func() [][]byte { return [][]byte{make([]byte, session.SealKeyLen)} },
	}, l.node, l.machine)
	if err == nil {
		l.features = features.Open(features.Options{}, l.sessions)
	}
	return err
}

// close closes everything that the method "open" has opened, in reverse order.
func (l *process) close() error {
	defer close(l.ended)
	var faults []error
	if l.sessions != nil {
		faults = append(faults, l.features.Close(), l.sessions.Close())
	}
	if l.node != nil {
		faults = append(faults, l.node.Close())
	}
	if l.table != nil {
		faults = append(faults, l.table.Close())
	}
	return errors.Join(faults...)
}

// kill simulates a power cut: clients get no more responses from the process, and data that were not synced are lost. The
// goroutines of the process end some time later, but they cannot reach other nodes.
func (n *node) kill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.process
	if l == nil {
		return
	}
	n.process = nil
	// Cut off the network first, so that other nodes receive nothing that is missing on this node's disk. Stop the table before
	// the log, so that the table contains no entry that is missing in the log.
	close(l.gone)
	n.world.net.Kill(n.id)
	l.disk.cutPower()
	n.log = n.log.cutPower(n.world.newRandom())
	n.logTail.add("killed")
	n.world.ending.Go(func() {
		// After a power cut, closing the table may return errPowerCut.
		if err := l.close(); err != nil && !errors.Is(err, errPowerCut) {
			n.world.fail("%s: close after the kill: %v", n.id, err)
		}
	})
}

// stop simulates SIGTERM: the process transfers its leadership and closes in order.
func (n *node) stop(limit time.Duration) {
	l := n.running()
	if l == nil {
		return
	}
	ctx, cancel := n.world.within(limit)
	defer cancel()
	if err := l.node.Drain(ctx); err != nil {
		n.logTail.add("drained: " + err.Error())
	}
	n.mu.Lock()
	if n.process != l {
		n.mu.Unlock()
		return
	}
	n.process = nil
	n.mu.Unlock()
	n.world.await(limit, func() bool { return l.requests.Load() == 0 })
	if err := l.sessions.FlushTouches(context.Background()); err != nil {
		n.logTail.add("flushed: " + err.Error())
	}
	if err := l.close(); err != nil {
		n.world.fail("%s: close: %v", n.id, err)
	}
	close(l.gone)
	n.logTail.add("stopped")
}

// resume ends a pause of the process.
func (n *node) resume() {
	if resumed := n.paused.Swap(nil); resumed != nil {
		close(*resumed)
	}
}

// wipe gives a stopped node an empty disk.
func (n *node) wipe() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.log, n.dir = newLogDisk(n.diskFault), n.world.newDir(n.id)
}

// running returns the running process, or nil.
func (n *node) running() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// leading reports whether the node is the leader and has applied the first entry of its term.
func (n *node) leading() bool {
	l := n.running()
	return l != nil && l.node.Leading()
}

// wall returns the time on the node's wall clock.
func (n *node) wall() time.Time {
	off := time.Duration(n.offset.Load())
	if off != 0 {
		n.skewed.Add(1)
	}
	return time.Now().Add(off)
}
