package fsm

import (
	"context"

	"github.com/holdfastdb/holdfast/fsm/machine"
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

// viewBatch reads one batch of a list. The lists of requests that only read take turns, but those of logouts and upkeep never wait.
func viewBatch(ctx context.Context, table Reader, read func(*machine.View) error) error {
	if ctx.Value(session.MeterKey{}) == nil {
		return table.View(read)
	}
	return table.ViewInTurn(ctx, read)
}
