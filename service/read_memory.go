package service

import (
	"context"
	"runtime"

	"golang.org/x/sync/semaphore"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/session"
)

// Metered runs a read that calls session.Hold. Whenever the read must wait for memory, Metered drops its result, waits outside the
// table's lock, and runs the read again. So the read must change nothing before its last Hold.
func Metered[T any](ctx context.Context, read func() (T, error)) (result T, err error) {
	for {
		if result, err = read(); err != session.ErrMustWait {
			return result, err
		}
		result = *new(T)
		if err := session.AwaitMemory(ctx); err != nil {
			return result, err
		}
	}
}

// listedMachine limits concurrent list queries to GOMAXPROCS.
type listedMachine struct {
	*fsm.Machine
	listing *semaphore.Weighted
}

func newListedMachine(m *fsm.Machine) *listedMachine {
	return &listedMachine{m, semaphore.NewWeighted(int64(runtime.GOMAXPROCS(0)))}
}

// ViewQueued is View for one batch of a list. Only as many run at once as there are cores, because Go would make Raft and logins
// wait behind all of the others.
func (m *listedMachine) ViewQueued(ctx context.Context, fn func(*fsm.View) error) error {
	if !m.listing.TryAcquire(1) {
		if m.listing.Acquire(ctx, 1) != nil {
			return session.ErrOverloaded.With("more lists are waiting than this node can read in time: try again later")
		}
		runtime.Gosched() // Go would run one list after the other, ahead of the goroutines that the network has woken
	}
	defer m.listing.Release(1)
	return m.View(fn)
}

// viewBatch reads one batch of a list. The lists of requests that only read are queued, but those of logouts and upkeep never wait.
func viewBatch(ctx context.Context, table Reader, read func(*fsm.View) error) error {
	if ctx.Value(session.QueueListsKey{}) == true {
		return table.ViewQueued(ctx, read)
	}
	return table.View(read)
}
