package devcluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	ChaosRate    = 100
	maxChaosRate = 500 // every 12th request is a login, and a node accepts only 50 logins a second from one address
	// maxPendingSeconds is the time within which a node responds to every request. Chaos has enough clients to keep its rate
	// even if every response takes that long.
	maxPendingSeconds = 5
	chaosUsers        = 10

	ChaosEvery      = 10 * time.Second
	chaosRestart    = time.Second      // pause between the kill of a leader and its restart
	failoverTimeout = 30 * time.Second // how long to wait for the first acknowledged write after a kill
	chaosLine       = 5 * time.Second  // interval of the statistics if the output is not a terminal
	chaosRefresh    = 250 * time.Millisecond
)

// chaos kills the leader with SIGKILL at regular intervals, while clients send requests through the balancer. It ends
// when ctx ends or after --chaos-for. It returns an error if a request failed or a read was stale.
func (c *localCluster) chaos(ctx context.Context) error {
	if c.flags.ChaosFor > 0 {
		limited, cancel := context.WithTimeout(ctx, c.flags.ChaosFor)
		defer cancel()
		ctx = limited
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t := &tally{began: time.Now()}
	c.term.say("\nchaos: kill -9 of the leader every %s, under %d requests a second through the balancer", duration.Format(c.flags.ChaosEvery), c.flags.ChaosRate)
	var running sync.WaitGroup
	var loadErr error
	running.Go(func() {
		defer cancel()
		loadErr = c.sendRequests(ctx, t)
	})
	running.Go(func() { c.killLeaders(ctx, t) })
	running.Go(func() { c.showTally(ctx, t) })
	running.Wait()
	c.term.refresh("")
	for _, line := range t.summary(time.Now(), c.balancer.repeated.Load()) {
		c.term.say("%s", line)
	}
	if !t.spotless() {
		return errors.Join(loadErr, output.ErrReported)
	}
	return loadErr
}

// sendRequests sends requests to the balancer until ctx ends, and then waits for the remaining responses.
func (c *localCluster) sendRequests(ctx context.Context, t *tally) error {
	// Clients send their requests in pairs: a write and then a read. So ChaosRate/2 clients begin a pair every second, and
	// each of them may be busy for maxPendingSeconds.
	clients := (c.flags.ChaosRate*maxPendingSeconds + 1) / 2
	for ctx.Err() == nil {
		logins := make([]string, chaosUsers)
		for i := range logins {
			login, err := c.files.Login(fmt.Sprintf("chaos|%d", i+1), time.Now())
			if err != nil {
				return err
			}
			logins[i] = "Bearer " + login
		}
		// Do not pass ctx itself: if ctx ended, load.Run would abandon the pending requests. When Options.Stop is closed,
		// load.Run waits for their responses.
		result, err := load.Run(context.WithoutCancel(ctx), load.Options{
			Addrs: []string{loopback(c.flags.Port)}, Profile: load.Checked, Clients: clients, RatePerSecond: float64(c.flags.ChaosRate),
			Duration: load.MaxRun, Stop: ctx.Done(), Logins: logins, Responded: t.recordResponse,
		})
		if err != nil {
			return err
		}
		t.skip(result.Skipped)
	}
	return nil
}

func (c *localCluster) showTally(ctx context.Context, t *tally) {
	every := chaosLine
	if c.term.screen {
		every = chaosRefresh
	}
	for lifecycle.Pause(ctx, every) {
		line := t.line(time.Now())
		if c.term.screen {
			c.term.refresh(line)
		} else {
			c.term.say("%s", line)
		}
	}
}

// killLeaders kills the leader every --chaos-every. Before each kill it waits until all servers are ready, because a
// cluster of three survives the loss of only one.
func (c *localCluster) killLeaders(ctx context.Context, t *tally) {
	next := time.Now()
	for {
		next = next.Add(c.flags.ChaosEvery)
		if !lifecycle.Pause(ctx, time.Until(next)) {
			return
		}
		leader := c.awaitLeader(ctx)
		if leader == nil || !leader.kill(chaosRestart) {
			continue
		}
		c.awaitFailover(ctx, leader, t.leaderDied(time.Now()), t)
	}
}

// awaitLeader waits until all servers are ready and returns the leader, or nil if ctx ends first.
func (c *localCluster) awaitLeader(ctx context.Context) *server {
	for ctx.Err() == nil {
		if c.allReady(ctx) {
			for _, n := range c.nodes {
				if n.leads(ctx) {
					return n
				}
			}
		}
		lifecycle.Pause(ctx, 100*time.Millisecond)
	}
	return nil
}

// awaitFailover waits until a write succeeds after the leader was killed, and prints how long writes paused.
func (c *localCluster) awaitFailover(ctx context.Context, dead *server, resumed <-chan struct{}, t *tally) {
	limit := time.NewTimer(failoverTimeout)
	defer limit.Stop()
	select {
	case <-ctx.Done():
	case <-limit.C:
		c.term.say("killed %s, the leader: no write was acknowledged for %s", dead.id, duration.Format(failoverTimeout))
	case <-resumed:
		c.term.say("killed %s, the leader: writes paused for %s", dead.id, seconds(t.lastPause()))
	}
}

func (c *localCluster) allReady(ctx context.Context) bool {
	for _, n := range c.nodes {
		if !n.ready(ctx) {
			return false
		}
	}
	return true
}
