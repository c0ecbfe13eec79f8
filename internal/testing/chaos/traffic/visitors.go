package traffic

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// visitorIdle is the idle timeout of the visitors' sessions. It's long enough that nodes record early activity in the
// background, and short enough that a run of a minute notices lost activity.
const visitorIdle = 24 * time.Second

// Way is a path on which visitors reach the cluster.
type Way struct {
	Name string
	// Do makes one call, and also returns the node that served it.
	Do func(context.Context, Request) (a Response, node int)
}

// Visit runs honest visitors until ctx ends. They browse, save, and rotate their tokens. A tenth of them do so all the time,
// and the others pause for up to a whole idle timeout.
func (t *Traffic) Visit(ctx context.Context, way Way, visitors int, touchInterval time.Duration) {
	var all sync.WaitGroup
	for i := range visitors {
		v := visitor{Traffic: t, way: way, lasts: visitorIdle - touchInterval}
		random := rand.New(rand.NewPCG(t.seed, uint64(t.clients.Add(1))))
		longest := v.lasts
		if i%10 == 0 {
			longest = time.Second
		}
		all.Go(func() {
			kinds := []history.Kind{history.Read, history.Read, history.Read, history.Patch, history.Patch, history.Rotate}
			for pause := time.Duration(random.Int64N(int64(time.Second))); harness.Pause(ctx, pause) == nil; {
				v.use(ctx, kinds[random.IntN(len(kinds))])
				pause = time.Duration(max(random.Float64(), random.Float64()) * float64(longest))
			}
		})
	}
	all.Wait()
}

type visitor struct {
	*Traffic
	way       Way
	lasts     time.Duration
	id, token string // empty while she is logged out
}

// use makes a call of the given kind, or logs in. It retries a rotation that got no response, as the manual demands.
func (v *visitor) use(ctx context.Context, kind history.Kind) {
	r := Request{Kind: kind, Token: v.token, N: v.n.Add(1), Idle: visitorIdle, Once: fmt.Sprint("visit-", v.onces.Add(1))}
	if v.token == "" {
		r.Kind = history.Create
	}
	for !v.call(ctx, r) && r.Kind == history.Rotate && harness.Pause(ctx, 200*time.Millisecond) == nil {
	}
}

// call makes and records one call, and reports whether the response says if the session is valid.
func (v *visitor) call(ctx context.Context, r Request) bool {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), 15*time.Second)
	defer cancel()
	began := v.to.Now()
	a, node := v.way.Do(limited, r)
	v.id, v.token = cmp.Or(v.id, a.ID), cmp.Or(a.Token, v.token)
	v.to.Visit(history.Visit{
		Way: v.way.Name, Session: v.id, Kind: r.Kind, Outcome: a.Outcome, Detail: a.Detail, Node: uint8(node),
		Call: began, Return: v.to.Now(), Lasts: v.lasts,
	})
	if a.Outcome == history.Dead {
		v.id, v.token = "", ""
	}
	return a.Outcome == history.OK || a.Outcome == history.Dead
}
