package fsm_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/holdfastdb/holdfast/fsm/fsmtest"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestAdmission_RejectsWritesThatWaitTooLongButNoLogout(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		leaver := m.Login("ada", "").Token
		m.ReopenOn(heldLog{m, func() { time.Sleep(3 * time.Second) }})
		var rejected atomic.Int64
		var logins sync.WaitGroup
		for range 2124 {
			logins.Go(func() {
				if _, err := m.Create(t.Context(), session.Create{Actor: Service()}); errors.Is(err, session.ErrOverloaded) {
					rejected.Add(1)
				}
			})
		}
		synctest.Wait()
		_, err := m.Revoke(t.Context(), session.Revoke{Actor: Holder(leaver)})
		logins.Wait()
		if created := m.Meta().Sessions; err != nil || created != 2048 || rejected.Load() != 76 {
			t.Errorf("%d logins succeeded, %d were rejected, and the logout returned %v", created, rejected.Load(), err)
		}
		m.Login("ada", "")
	})
}

// congest makes each commit take three seconds, and fills the member's 2 MiB of admitted writes. The result waits for those writes.
func congest(t *testing.T, m *Member) (wait func()) {
	m.ReopenOn(heldLog{m, func() { time.Sleep(3 * time.Second) }})
	var bulk sync.WaitGroup
	bulk.Go(func() {
		_, _ = m.PutItems(t.Context(), slices.Repeat([]session.PutItem{PutOf("bulk", strings.Repeat("x", 64<<10), time.Hour)}, 32))
	})
	synctest.Wait()
	return bulk.Wait
}

func TestAdmission_LimitsWaitingBytes(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		defer congest(t, m)()
		var rejected atomic.Int64
		var saves sync.WaitGroup
		for range 600 {
			saves.Go(func() {
				if _, err := m.PutItem(t.Context(), PutOf("k", strings.Repeat("x", 64<<10), time.Hour)); errors.Is(err, session.ErrOverloaded) {
					rejected.Add(1)
				}
			})
		}
		synctest.Wait()
		if waiting := 600 - rejected.Load(); waiting < 500 || waiting > 512 {
			t.Errorf("%d saves of 64 KiB are waiting, want 32 MiB", waiting)
		}
		saves.Wait()
	})
}

func TestAdmission_TimesOutAllButDeletes(t *testing.T) {
	change := func(kind session.ValueOpKind) func(context.Context, *Member) error {
		return func(ctx context.Context, m *Member) error {
			_, err := m.ChangeValues(ctx, session.ChangeValues{Namespace: "ns", Ops: []session.ValueOp{{Kind: kind, Key: "k"}}})
			return err
		}
	}
	for name, c := range map[string]struct {
		write func(context.Context, *Member) error
		took  time.Duration
		want  error
	}{
		"SET": {change(session.SetValue), 2 * time.Second, session.ErrOverloaded},
		"DEL": {change(session.DeleteValue), 3 * time.Second, nil},
		"several items": {func(ctx context.Context, m *Member) error {
			_, err := m.PutItems(ctx, []session.PutItem{PutOf("k", "v", time.Hour)})
			return err
		}, 2 * time.Second, session.ErrOverloaded},
		"a request that has waited before": {func(ctx context.Context, m *Member) error {
			_, err := m.PutItem(session.WithQueueTime(ctx, 1500*time.Millisecond), PutOf("k", "v", time.Hour))
			return err
		}, 500 * time.Millisecond, session.ErrOverloaded},
	} {
		t.Run(name, func(t *testing.T) {
			InBubble(t, 1, func(t *testing.T, l *Log) {
				m := l.Members[0]
				must.Do(t, change(session.SetValue)(t.Context(), m))
				defer congest(t, m)()
				began := time.Now()
				if err := c.write(t.Context(), m); !errors.Is(err, c.want) || time.Since(began) != c.took {
					t.Errorf("got %v after %v", err, time.Since(began))
				}
			})
		})
	}
}

// touches store a value of some size, and return a function that sets its time to live.
var touches = map[string]func(t *testing.T, m *Member, size int) func(time.Duration) error{
	"item": func(t *testing.T, m *Member, size int) func(time.Duration) error {
		put := PutOf("k", strings.Repeat("x", size), time.Hour)
		m.MustPut(put)
		return func(ttl time.Duration) error {
			_, err := m.TouchItem(t.Context(), session.TouchItem{WriteItem: put.WriteItem, TTL: ttl})
			return err
		}
	},
	"Redis value": func(t *testing.T, m *Member, size int) func(time.Duration) error {
		change := func(op session.ValueOp) error {
			_, err := m.ChangeValues(t.Context(), session.ChangeValues{Namespace: "ns", Ops: []session.ValueOp{op}})
			return err
		}
		must.Do(t, change(session.ValueOp{Kind: session.SetValue, Key: "k", Data: make([]byte, size)}))
		return func(ttl time.Duration) error {
			return change(session.ValueOp{Kind: session.ExpireValue, Key: "k", Expiry: session.ValueExpiry{Mode: session.ExpiresAfter, TTL: ttl}})
		}
	},
}

func TestAdmission_TouchWeighsAsMuchAsALargeItem(t *testing.T) {
	for name, store := range touches {
		for size, want := range map[int]int64{30_000: 100, 500_000: 4} {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				InBubble(t, 1, func(t *testing.T, l *Log) {
					m := l.Members[0]
					touch := store(t, m, size)
					m.ReopenOn(heldLog{m, func() { time.Sleep(3 * time.Second) }})
					var admitted atomic.Int64
					var all sync.WaitGroup
					for range 100 {
						all.Go(func() {
							if touch(time.Hour) == nil {
								admitted.Add(1)
							}
						})
					}
					if all.Wait(); admitted.Load() != want {
						t.Errorf("%d touches were admitted, want %d", admitted.Load(), want)
					}
				})
			})
		}
	}
}

func TestAdmission_ExpiryThatDeletesNeverWaits(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		expire := touches["Redis value"](t, m, 500_000)
		defer congest(t, m)()
		must.Do(t, expire(0))
	})
}

func TestAdmission_SaveThatLogsOut(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*session.PutItem)
		owner  string
		logout bool
	}{
		"logout":        {func(*session.PutItem) {}, "ada", true},
		"any version":   {func(p *session.PutItem) { p.If.Version = 0 }, "ada", true},
		"unconditional": {func(p *session.PutItem) { p.If = session.Condition{} }, "ada", false},
		"larger value":  {func(p *session.PutItem) { p.Value = []byte("longer") }, "ada", false},
		"larger type":   {func(p *session.PutItem) { p.ContentType = "text/plain" }, "ada", false},
		"same owner":    {func(p *session.PutItem) { p.Owner = "ada" }, "ada", false},
		"another owner": {func(p *session.PutItem) { p.Owner = "bob" }, "ada", false},
		"login":         {func(p *session.PutItem) { p.Login = &session.ItemLogin{UserID: "bob"} }, "ada", false},
		"guest":         {func(*session.PutItem) {}, "", false},
		"missing item":  {func(p *session.PutItem) { p.Name.Key = "other" }, "ada", false},
	} {
		for _, trouble := range []error{session.ErrDiskLow, session.ErrOverloaded} {
			t.Run(name+"/"+string(session.CodeOf(trouble)), func(t *testing.T) {
				var low atomic.Bool
				InBubble(t, 2, func(t *testing.T, l *Log) {
					m := l.Members[1]
					if trouble == session.ErrOverloaded {
						defer congest(t, m)()
					}
					l.Set(func() { m.Behind = true })
					put := PutOf("k", "value", time.Hour)
					put.Owner = c.owner
					put.If = session.Condition{Present: true, Version: l.Members[0].MustPut(put).Item.Version}
					put.Owner, put.Idempotency = "", Idem(1, 1)
					c.change(&put)
					low.Store(trouble == session.ErrDiskLow)
					want := trouble
					if c.logout {
						want = nil
					}
					if _, err := m.PutItem(t.Context(), put); !errors.Is(err, want) {
						t.Errorf("got %v, want %v", err, want)
					}
					l.Set(func() { m.CatchUp() })
					if _, err := m.PutItem(t.Context(), put); low.Load() && !errors.Is(err, want) {
						t.Errorf("the retry got %v, want %v", err, want)
					}
				}, func(c *Config) { c.DiskLow = low.Load })
			})
		}
	}
}
