package load

import (
	"context"
	"slices"
	"sync"
	"time"
)

// openLoop sends the requests of profile Checked at a steady rate, however long the responses take. At regular intervals, one
// client sends a write and then the read that must show it. If all clients still wait for responses, both requests are
// skipped.
//
// The client that became idle last is the next to send. So a few clients do all the work while responses are fast, and each of
// them soon creates, patches and ends many sessions. The other clients are needed only during a failover.
func (r *run) openLoop(ctx context.Context, clients []*client) {
	defer func() {
		for _, c := range clients {
			c.connection.close()
		}
	}()
	var busy sync.WaitGroup
	defer busy.Wait()
	idle := idleClients{stack: slices.Clone(clients)}
	interval := max(time.Duration(2/r.options.RatePerSecond*float64(time.Second)), 1)
	for due := time.Duration(0); r.wait(ctx, due-r.now()); due += interval {
		c := idle.pop()
		if c == nil {
			r.skipped += 2
			continue
		}
		busy.Go(func() {
			c.pair(ctx)
			idle.push(c)
		})
	}
}

// idleClients holds the clients without a request in progress.
type idleClients struct {
	mu    sync.Mutex
	stack []*client
}

// pop returns the client that became idle last, or nil if there is none.
func (i *idleClients) pop() *client {
	i.mu.Lock()
	defer i.mu.Unlock()
	last := len(i.stack) - 1
	if last < 0 {
		return nil
	}
	c := i.stack[last]
	i.stack = i.stack[:last]
	return c
}

func (i *idleClients) push(c *client) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.stack = append(i.stack, c)
}
