package traffic

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// counter is a transport that serves most requests, rejects some, leaves some without a response, and counts all.
type counter struct {
	asked   atomic.Int64
	respond func(ctx context.Context, node int, r Request) Response
}

func (c *counter) Nodes() int { return 3 }

func (c *counter) Do(ctx context.Context, node int, r Request) Response {
	n := c.asked.Add(1)
	time.Sleep(time.Millisecond)
	if c.respond != nil {
		return c.respond(ctx, node, r)
	}
	switch {
	case n%50 == 0:
		<-ctx.Done()
		return Response{Outcome: history.Unknown}
	case n%51 == 0:
		return Response{Outcome: history.Rejected}
	}
	id := fmt.Sprint(n)
	return Response{
		Outcome: history.OK, Token: id, ID: id, Version: 1, N: r.N, Index: "1122334455667788." + id,
		ExpiresAt: time.Now().Add(time.Hour), Remaining: 4 * time.Second,
	}
}

func TestRun_RecordsEveryRequestOnce(t *testing.T) {
	for _, p := range Profiles() {
		t.Run(string(p), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				door, to := new(counter), history.NewRecorder(time.Second, "n1", "n2", "n3")
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				began := time.Now()
				load := Load{Profile: p, Clients: 12, Rate: 300, Timeout: 2 * time.Second}
				New(door, to, 1).Run(ctx, load)
				if took := time.Since(began); took > 33*time.Second {
					t.Errorf("a load of 30 s ended after %v", took)
				}
				h := to.History()
				if n := door.asked.Load(); int64(len(h.Ops)) != n || n < 2000 {
					t.Errorf("%d requests were made, and %d written down", n, len(h.Ops))
				}
				look(t, h)
			})
		})
	}
}

// look checks that the numbers in a history are unique, and that requests with an unknown outcome have no end.
func look(t *testing.T, h *history.History) {
	written, unknown := make(map[uint64]uint32), 0 // by N: the Idempotency-Key of its write; MaxUint32 if it had none
	for i := range h.Ops {
		op := &h.Ops[i]
		if op.Kind.WritesN() {
			if op.N == 0 || written[op.N] != 0 && written[op.N] != op.Once {
				t.Errorf("n=%d was written before: %v", op.N, op)
			}
			written[op.N] = cmp.Or(op.Once, math.MaxUint32)
		}
		if op.Outcome == history.Unknown {
			unknown++
			if op.Kind.Writes() != (op.Return == history.Forever) {
				t.Errorf("a request without an answer ends when it should not: %v", op)
			}
		}
	}
	if unknown == 0 {
		t.Error("no request was cut off")
	}
}

func TestSettle_RetriesUntilEveryNodeResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		door, to := new(counter), history.NewRecorder(time.Second, "n1", "n2", "n3")
		all := New(door, to, 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		all.Run(ctx, Load{Profile: Logins, Clients: 4, Rate: 100, Timeout: time.Second})
		heals := time.Now().Add(5 * time.Second)
		door.respond = func(_ context.Context, node int, _ Request) Response {
			if node == 1 && time.Now().Before(heals) {
				return Response{Outcome: history.Rejected, Detail: "no_leader"}
			}
			return Response{Outcome: history.Dead}
		}
		short, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if err := all.Settle(short); err == nil || !strings.Contains(err.Error(), "node 1") || !strings.Contains(err.Error(), "no_leader") {
			t.Errorf("a node that answers nothing is told of as %v", err)
		}
		must.Do(t, all.Settle(t.Context()))
		through := make(map[[2]uint32]bool)
		h := to.History()
		for _, op := range h.Ops {
			if op.Call >= h.Settled && op.Outcome == history.Dead {
				through[[2]uint32{op.Session, uint32(op.Node)}] = true
			}
		}
		known := slices.DeleteFunc(all.sessions, func(s *session) bool { return s.tokenLost })
		if len(through) != 3*len(known) || len(known) == 0 {
			t.Errorf("%d sessions were read %d times", len(known), len(through))
		}
	})
}
