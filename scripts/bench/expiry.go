package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// measureExpiry creates many sessions that expire at the same time, and measures reads and writes of other sessions before and
// during the expiry.
func (b *bench) measureExpiry(ctx context.Context, c *cluster) error {
	// The sessions must expire after all of them were created and the undisturbed load was measured. So measure first how long it
	// takes to create a few, and allow 1.5 times as long for each.
	creates := c.options()
	creates.Tokens = nil
	began := time.Now()
	if _, _, err := load.Preload(ctx, creates, b.few); err != nil {
		return err
	}
	creates.ExpireAt = time.Now().Add(time.Since(began)*time.Duration(b.many/b.few)*3/2 + b.baseline + 10*time.Second)
	b.say("creating %d sessions that expire in %v", b.many, time.Until(creates.ExpireAt).Round(time.Second))
	if _, _, err := load.Preload(ctx, creates, b.many); err != nil {
		return err
	}
	before, err := b.undisturbed(ctx, c.options())
	if err != nil {
		return err
	}
	earlier, err := c.expired(ctx)
	if err != nil {
		return err
	}
	left := time.Until(creates.ExpireAt) - time.Second // the load begins a second before the event
	if left < 0 {
		return errors.New("the sessions expired before all of them were created and the load was measured")
	}
	if err := harness.Pause(ctx, left); err != nil {
		return err
	}
	var took time.Duration
	meanwhile, err := during(ctx, c.options(), func() error {
		return harness.Poll(ctx, 10*time.Minute, func() error {
			expired, err := c.expired(ctx)
			took = time.Since(creates.ExpireAt)
			if err != nil || expired >= earlier+b.many {
				return err
			}
			_ = harness.Pause(ctx, 100*time.Millisecond) // limits the load that the polling causes
			return fmt.Errorf("%d of %d sessions have expired", expired-earlier, b.many)
		})
	})
	if err != nil {
		return err
	}
	b.report("expiry", seconds(took), fmt.Sprintf("until %d sessions that expire at once are removed", b.many))
	b.reportEffect("expiry", before, meanwhile)
	return nil
}

// expired returns how many sessions have expired according to the first node.
func (c *cluster) expired(ctx context.Context) (int, error) {
	_, body, err := get(ctx, c.Nodes[0], "/api/stats/", "Bearer "+c.Service)
	if err != nil {
		return 0, err
	}
	var stats struct{ Expired int }
	err = json.Unmarshal(body, &stats)
	return stats.Expired, err
}
