package redis_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/session"
)

func TestPipeline_RejectedCommandHasNoEffect(t *testing.T) {
	c := serve(t, nil).dial(t)
	for _, rejected := range []string{
		"SET " + strings.Repeat("k", 1025) + " v",
		"EVALSHA a08c9c69b7c07ae2485190873b90d128a23e502d 1 lock v 1.5", // Laravel's Cache::add
	} {
		c.wantPipeline("SET k v, "+rejected+", DEL k", "OK, (error) ERR, (integer) 1")
		for _, other := range []string{"DEL k", "GETDEL k"} {
			c.wantPipeline("SET k v, MULTI, "+rejected+", "+other+", EXEC", "OK, OK, QUEUED, QUEUED, [(error) ERR")
			c.want("(integer) 0", "DBSIZE")
		}
	}
}

// noGrowth is a store that fails every change that can grow a value.
type noGrowth struct {
	redis.Store
	err error
}

func (s noGrowth) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	if s.err != nil && session.ValuesGrow(c.Ops) {
		return nil, s.err
	}
	return s.Store.ChangeValues(ctx, c)
}

func TestPipeline_LogoutWorksOnAFullDisk(t *testing.T) {
	const unknown = "(error) ERR the write was sent"
	for err, replies := range map[error]string{
		session.ErrDiskLow:         "(integer) 1, (error) OOM, (integer) 1, (nil)",
		session.ErrPayloadTooLarge: "(integer) 1, (error) ERR, (integer) 1, (nil)",
		session.ErrInvalidRequest:  "(integer) 1, (error) ERR, (integer) 1, (nil)",
		session.ErrOutcomeUnknown:  strings.Repeat(unknown+", ", 3) + `"v"`, // nothing is sent twice
	} {
		var store noGrowth
		inFakeTime(t, func(c *redis.Config) { store.Store, c.Store = c.Store, &store }, func(t *testing.T, _ *served, p *pipes) {
			c := p.dial(t)
			c.want("OK", "MSET", "ada", "v", "eve", "v")
			store.err = err
			c.wantPipeline("DEL ada, SET bob v, EXPIRE eve 60, GET ada", replies)
			c.wantPipeline("MULTI, DEL eve, SET bob v, EXEC, GET eve", `OK, QUEUED, QUEUED, (error), "v"`)
		})
	}
}

func TestPipeline_FullDiskDoesNotHoldClientOnStaleNode(t *testing.T) {
	var began time.Time
	inFakeTime(t, func(c *redis.Config) {
		began, c.Store = time.Now(), noGrowth{c.Store, session.ErrDiskLow}
		c.Stale = func() bool { return time.Since(began) > 5*time.Second }
	}, func(t *testing.T, s *served, p *pipes) {
		s.store.Fail = func(string) error { return session.ErrNoLeader }
		p.dial(t).wantPipeline(strings.Repeat("DEL a, SET b v, ", 4)+"SET c v", strings.Repeat("(error), ", 8)+"(error)")
		if took := time.Since(began); took > 15*time.Second {
			t.Errorf("the replies took %v", took)
		}
	})
}
