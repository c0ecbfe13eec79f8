package simulate

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// syncTime is the duration of an fsync on a healthy disk.
const syncTime = 200 * time.Microsecond

// diskFault simulates the faults of a node's disk. It outlives the node's processes.
type diskFault struct {
	mu      sync.Mutex
	slow    time.Duration // additional duration of each sync
	hold    chan struct{} // syncs wait until this channel is closed; nil if they do not hang
	delayed int           // number of syncs that were delayed
}

// sync sleeps for as long as an fsync takes on this disk. It returns early if the given channel is closed.
func (t *diskFault) sync(dead <-chan struct{}) {
	t.mu.Lock()
	hold, slow := t.hold, t.slow
	if hold != nil || slow > 0 {
		t.delayed++
	}
	t.mu.Unlock()
	if hold != nil {
		select {
		case <-hold:
		case <-dead:
			return
		}
	}
	timer := time.NewTimer(syncTime + slow)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-dead:
	}
}

// hang makes all syncs wait until heal is called.
func (t *diskFault) hang() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hold == nil {
		t.hold = make(chan struct{})
	}
}

func (t *diskFault) slowDown(by time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.slow = by
}

func (t *diskFault) heal() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.slow = 0
	if t.hold != nil {
		close(t.hold)
		t.hold = nil
	}
}

// delay returns how much longer than usual a sync takes.
func (t *diskFault) delay() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.slow
}

// delayedSyncs returns how many syncs were delayed or hung so far.
func (t *diskFault) delayedSyncs() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.delayed
}

var errPowerCut = errors.New("the power was cut")

// tableDisk simulates power cuts for table.db, the file with a node's sessions. The file is a real one. A commit that began
// before the power cut is completed, and no other commit begins.
type tableDisk struct {
	diskFault *diskFault
	dead      chan struct{} // closed by the power cut

	mu      sync.Mutex
	noDelay chan struct{} // closed while syncs must not be delayed
}

func newTableDisk(t *diskFault) *tableDisk {
	return &tableDisk{diskFault: t, dead: make(chan struct{}), noDelay: make(chan struct{})}
}

// step is called by the table between the steps of a flush or an import.
func (d *tableDisk) step(name string) error {
	if name == "frozen" {
		d.mu.Lock()
		urgent := d.noDelay
		d.mu.Unlock()
		d.diskFault.sync(urgent)
	}
	select {
	case <-d.dead:
		return errPowerCut
	default:
		return nil
	}
}

// skipDelays turns the simulated delays off until the returned function is called. An import needs this, because it waits
// for a flush while it holds a lock. If another goroutine waited for that lock, fake time would stand still, and a delayed
// flush would never end.
func (d *tableDisk) skipDelays() (over func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.noDelay:
	default:
		close(d.noDelay)
	}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		select {
		case <-d.dead: // the process has ended
		default:
			d.noDelay = make(chan struct{})
		}
	}
}

func (d *tableDisk) cutPower() {
	close(d.dead)
	d.skipDelays()
}

func TestTableDisk_ImportSkipsDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, began, flushed := newTableDisk(new(diskFault)), time.Now(), make(chan error)
		go func() { flushed <- d.step("frozen") }()
		synctest.Wait()
		over := d.skipDelays()
		if err := <-flushed; err != nil || time.Since(began) != 0 {
			t.Errorf("the flush took %v: %v", time.Since(began), err)
		}
		over()
	})
}
