package service

import (
	"context"
	"runtime"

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
	listing chan struct{} // holds a value for each ViewQueued that runs
}

func newListedMachine(m *fsm.Machine) *listedMachine {
	return &listedMachine{m, make(chan struct{}, runtime.GOMAXPROCS(0))}
}

// ViewQueued is View for one batch of a list. Only as many run at once as there are cores, because Go would make Raft and logins
// wait behind all of the others.
func (m *listedMachine) ViewQueued(ctx context.Context, fn func(*fsm.View) error) error {
	select {
	case m.listing <- struct{}{}:
	default:
		select {
		case m.listing <- struct{}{}:
		case <-ctx.Done():
			return session.ErrOverloaded.With("more lists are waiting than this node can read in time: try again later")
		}
		runtime.Gosched() // Go would run one list after the other, ahead of the goroutines that the network has woken
	}
	defer func() { <-m.listing }()
	return m.View(fn)
}

// viewBatch reads one batch of a list. The lists of requests that only read are queued, but those of logouts and upkeep never wait.
func viewBatch(ctx context.Context, table Reader, read func(*fsm.View) error) error {
	if ctx.Value(session.QueueListsKey{}) == true {
		return table.ViewQueued(ctx, read)
	}
	return table.View(read)
}
